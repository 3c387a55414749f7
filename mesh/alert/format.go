package alert

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
)

// maxChatBytes keeps a message within the smallest limit of any service, Discord's 2,000 characters.
const maxChatBytes = 2000

// chatText returns the body of m as valid UTF-8 of at most maxChatBytes.
func (m Message) chatText() string {
	return m.fit(func(title string) string { return title }, func(line string) string { return "  " + line })
}

// fit formats the title, details, hints and link as valid UTF-8 of at most maxChatBytes. It omits the lines that
// do not fit, because a part of a command is not safe to paste.
func (m Message) fit(formatTitle, formatHint func(string) string) string {
	const omitted = "\n…"
	valid := func(text string) string { return strings.ToValidUTF8(strings.TrimSpace(text), "\uFFFD") }
	room := maxChatBytes - len(omitted) - len(m.linkText())
	text := truncate(formatTitle(valid(m.withoutStaleAdvice().Title())), room)
	var lines []string
	for _, detail := range m.Details {
		lines = append(lines, formatTitle(valid(detail)))
	}
	for _, line := range m.Hints {
		lines = append(lines, formatHint(valid(line)))
	}
	separator := "\n\n"
	for _, line := range lines {
		longer := text + separator + line
		if len(longer) > room {
			return text + omitted + m.linkText()
		}
		text, separator = longer, "\n"
	}
	return text + m.linkText()
}

// heading returns the short title of a push notification.
func (m Message) heading() string { return "btrmesh on " + m.Appliance }

func jsonPayload[T any](value T) (payload, error) {
	body, err := json.Marshal(value)
	return payload{header: http.Header{"Content-Type": {"application/json"}}, body: body}, err
}

// encodeWebhook adds the chat text to m, in the fields that Discord and Gotify display. Slack
// displays only "text", where other receivers expect the bare condition, so it gets its own format.
func encodeWebhook(u *url.URL, m Message) (payload, error) {
	if strings.EqualFold(u.Hostname(), "hooks.slack.com") && strings.HasPrefix(u.Path, "/services/") {
		return encodeSlack(u, m)
	}
	body := struct {
		Message
		discordMessage
		FullText string `json:"message"`
	}{m, discordMessage{Content: m.chatText()}, m.chatText()}
	if isDiscord(u) {
		body.Content = m.discordText()
		return discordPayload(body)
	}
	return jsonPayload(body)
}

func encodeNtfy(_ *url.URL, m Message) (payload, error) {
	priority := "default"
	if m.hasHighPriority() {
		priority = "high"
	}
	header := http.Header{"Content-Type": {"text/plain; charset=utf-8"}, "Title": {m.heading()}, "Priority": {priority}}
	if m.Link != "" {
		header.Set("Click", m.Link)
	}
	return payload{header: header, body: []byte(m.chatText())}, nil
}

func encodeGotify(_ *url.URL, m Message) (payload, error) {
	const normal, high = 5, 8
	priority := normal
	if m.hasHighPriority() {
		priority = high
	}
	return jsonPayload(struct {
		Title    string `json:"title"`
		Message  string `json:"message"`
		Priority int    `json:"priority"`
	}{m.heading(), m.chatText(), priority})
}

// encodeSlack disables markup, which would alter hints and let a share name mention a whole channel.
func encodeSlack(_ *url.URL, m Message) (payload, error) {
	escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
	return jsonPayload(struct {
		Text     string `json:"text"`
		Markdown bool   `json:"mrkdwn"`
	}{Text: escape.Replace(m.chatText())})
}

type discordMessage struct {
	Content  string `json:"content"`
	Mentions struct {
		Parse [0]string `json:"parse"` // the empty list disables mentions such as @everyone
	} `json:"allowed_mentions"`
}

func encodeDiscord(_ *url.URL, m Message) (payload, error) {
	return discordPayload(discordMessage{Content: m.discordText()})
}

func encodeTelegram(u *url.URL, m Message) (payload, error) {
	return jsonPayload(struct {
		Chat string `json:"chat_id"`
		Text string `json:"text"`
	}{u.Query().Get("chat_id"), m.chatText()})
}

// encodeTeams returns an Adaptive Card, which Teams workflows require, with one block per line. Unlike a
// TextBlock, a TextRun is not read as Markdown.
func encodeTeams(_ *url.URL, m Message) (payload, error) {
	type run struct {
		Type string `json:"type"`
		Text string `json:"text"`
	}
	type block struct {
		Type    string `json:"type"`
		Inlines []run  `json:"inlines"`
	}
	type card struct {
		Type    string  `json:"type"`
		Version string  `json:"version"`
		Body    []block `json:"body"`
	}
	type attachment struct {
		ContentType string `json:"contentType"`
		Content     card   `json:"content"`
	}
	content := card{Type: "AdaptiveCard", Version: "1.2"}
	for line := range strings.Lines(m.chatText()) {
		if text := strings.TrimSpace(line); text != "" {
			content.Body = append(content.Body, block{"RichTextBlock", []run{{"TextRun", text}}})
		}
	}
	return jsonPayload(struct {
		Type        string       `json:"type"`
		Attachments []attachment `json:"attachments"`
	}{"message", []attachment{{"application/vnd.microsoft.card.adaptive", content}}})
}
