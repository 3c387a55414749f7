package alert

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"
)

func TestDiscord_KeepsTextLiteral(t *testing.T) {
	m := Message{Appliance: "nas", Text: "_a_ and *b*\n- c", Hints: []string{`rm '*_x_*' \*`, "echo '```'"}}
	markdown := "nas: \\_a\\_ and \\*b\\*\n\\- c\n\n```\nrm '*_x_*' \\*\n```\necho '\\`\\`\\`'"
	for _, c := range []struct {
		encode     func(*url.URL, Message) (payload, error)
		host, want string
	}{
		{encodeDiscord, "proxy.example.org", markdown},
		{encodeWebhook, "discord.com", markdown},
		{encodeWebhook, "notdiscord.com", strings.TrimSpace(m.Body())},
	} {
		p, err := c.encode(&url.URL{Host: c.host}, m)
		if err != nil {
			t.Fatal(err)
		}
		if waits := p.query.Get("wait") == "true"; waits != (c.want == markdown) {
			t.Errorf("%s: got the parameters %v", c.host, p.query)
		}
		var got discordMessage
		if err := json.Unmarshal(p.body, &got); err != nil || got.Content != c.want {
			t.Errorf("%s: got %q, %v; want %q", c.host, got.Content, err, c.want)
		}
	}
}

func TestChat_NeverCutsHint(t *testing.T) {
	const hint = "rm -r /tank/photos/tmp"
	for length := maxChatBytes - 100; length < maxChatBytes+10; length++ {
		m := Message{Text: strings.Repeat("x", length), Hints: []string{hint, hint}}
		for _, text := range []string{m.chatText(), m.discordText()} {
			whole := strings.Count(text, "rm") == strings.Count(text, hint) && strings.Count(text, "```")%2 == 0
			if !whole || len(text) > maxChatBytes {
				t.Fatalf("%d bytes that end in %q", len(text), text[len(text)-80:])
			}
		}
	}
}
