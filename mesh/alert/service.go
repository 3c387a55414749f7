package alert

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// service is a destination that receives each message as one HTTP POST.
type service struct {
	name   string // also its key in the configuration
	url    string
	encode func(*url.URL, Message) (payload, error)
	valid  func(*url.URL) bool // nil accepts every URL
	form   string              // describes a valid URL
}

func (c Config) services() []service {
	return []service{
		{name: webhookChannel, url: c.Webhook, encode: encodeWebhook},
		{name: "slack", url: c.Slack, encode: encodeSlack},
		{name: "discord", url: c.Discord, encode: encodeDiscord},
		{name: "teams", url: c.Teams, encode: encodeTeams},
		{name: "ntfy", url: c.Ntfy, encode: encodeNtfy, valid: isNtfyURL, form: "https://HOST/TOPIC"},
		{name: "gotify", url: c.Gotify, encode: encodeGotify, valid: isGotifyURL, form: "https://HOST/message?token=TOKEN"},
		{
			name: "telegram", url: c.Telegram, encode: encodeTelegram, valid: isTelegramURL,
			form: "https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT",
		},
	}
}

func (c Config) serviceChannels() []channel {
	var channels []channel
	for _, s := range c.services() {
		if s.url != "" {
			channels = append(channels, c.serviceChannel(s))
		}
	}
	return channels
}

func (c Config) serviceChannel(s service) channel {
	u, invalid := parseURL(s.name, s.url)
	if invalid == nil && s.valid != nil && !s.valid(u) {
		invalid = fmt.Errorf("alerts.%s must have the form %s", s.name, s.form)
	}
	send := func(ctx context.Context, m Message) error {
		p, err := s.encode(u, m)
		if err != nil {
			return fmt.Errorf("encode message: %w", err)
		}
		_, err = c.request(ctx, http.MethodPost, u, p)
		return err
	}
	return channel{name: s.name, kind: s.name, check: func() error { return invalid }, send: send, destination: []string{s.url}}
}

func isNtfyURL(u *url.URL) bool { return strings.Trim(u.Path, "/") != "" }

func isGotifyURL(u *url.URL) bool {
	return strings.HasSuffix(u.Path, "/message") && u.Query().Get("token") != ""
}

func isTelegramURL(u *url.URL) bool {
	return strings.HasSuffix(u.Path, "/sendMessage") && u.Query().Get("chat_id") != ""
}
