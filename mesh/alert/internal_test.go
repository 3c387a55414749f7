package alert

import (
	"net/url"
	"testing"
)

func TestMailServer_PortAndTLS(t *testing.T) {
	for text, want := range map[string]mailServer{
		"smtp://h":      {host: "h", port: 25},
		"h:587":         {host: "h", port: 587},
		"smtps://h:587": {host: "h", port: 587},
		"smtp://h:465":  {host: "h", port: 465, implicitTLS: true},
		"SMTPS://h":     {host: "h", port: 465, implicitTLS: true},
	} {
		if got, err := (Config{Server: text}).mailServer(); err != nil || got != want {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
}

func TestEncodeWebhook_RecognisesSlack(t *testing.T) {
	m := Message{Appliance: "nas-a", Over: true, Text: "<x"}
	p, err := encodeWebhook(&url.URL{Host: "hooks.slack.com", Path: "/services/a"}, m)
	if want := `{"text":"nas-a: resolved: \u0026lt;x","mrkdwn":false}`; err != nil || string(p.body) != want {
		t.Errorf("got %s, %v", p.body, err)
	}
}
