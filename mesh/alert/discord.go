package alert

import (
	"net/url"
	"regexp"
	"strings"
)

// Discord reads every message as Markdown.
var (
	discordHost    = regexp.MustCompile(`(?i)(^|\.)discord(app)?\.com$`)
	markdownSymbol = regexp.MustCompile("[\\\\*_~|`<\\[]")
	markdownBlock  = regexp.MustCompile(`(?m)^( *)([>#-])`)
)

func isDiscord(u *url.URL) bool { return discordHost.MatchString(u.Hostname()) }

// discordPayload is like jsonPayload, and asks Discord to answer only after it has saved the message. Otherwise it reports no failure.
func discordPayload[T any](value T) (payload, error) {
	p, err := jsonPayload(value)
	p.query = url.Values{"wait": {"true"}}
	return p, err
}

// discordText is like chatText, in Markdown that displays the title and the hints unchanged.
func (m Message) discordText() string { return m.fit(escapeMarkdown, codeBlock) }

func escapeMarkdown(text string) string {
	return markdownBlock.ReplaceAllString(markdownSymbol.ReplaceAllString(text, `\$0`), `$1\$2`)
}

// codeBlock returns text as a code block. Discord has no way to put a fence inside one, so such text
// is escaped instead.
func codeBlock(text string) string {
	const fence = "```"
	if strings.Contains(text, fence) {
		return escapeMarkdown(text)
	}
	return fence + "\n" + text + "\n" + fence
}
