package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

const heartbeatKind = "heartbeat"

// channelKinds names the kinds of channel for people.
var channelKinds = map[string]string{
	"ntfy": "ntfy", "mail": "Mail", "telegram": "Telegram", "gotify": "Gotify", "slack": "Slack", "discord": "Discord",
	"teams": "Microsoft Teams", "webhook": "Webhook", "command": "Program", heartbeatKind: "Heartbeat for an outside monitor",
}

type shownAlerts struct {
	Channels   []shownChannel
	Snoozes    []control.Snooze
	IsHeard    bool // a channel receives messages
	HasReports bool // a channel gets reports
}

type shownChannel struct {
	control.AlertChannel
	Service string
	Tone    tone
}

func (s *Server) alerts(r *http.Request) (any, error) {
	alerts, err := s.API.Alerts(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	shown := shownAlerts{Snoozes: alerts.Snoozes, IsHeard: len(messageChannels(alerts.Channels)) > 0}
	for _, c := range alerts.Channels {
		shown.Channels = append(shown.Channels, shownChannel{c, cmp.Or(channelKinds[c.Kind], c.Kind), channelTone(c)})
		shown.HasReports = shown.HasReports || c.Report != ""
	}
	return shown, nil
}

// messageChannels omits the heartbeats, which tell nobody what is wrong.
func messageChannels(all []control.AlertChannel) []control.AlertChannel {
	return seq.Filter(all, func(c control.AlertChannel) bool { return c.Kind != heartbeatKind })
}

// channelTone is good only for a channel that has passed a test.
func channelTone(c control.AlertChannel) tone {
	switch {
	case c.Problem != "":
		return bad
	case c.TestedAt.IsZero():
		return idle
	}
	return good
}

func (s *Server) sendTestAlert(*http.Request) (*form.Form, error) {
	if s.TestAlerts == nil {
		return nil, problem.Usage("no alerts are configured.")
	}
	return &form.Form{
		Title: "Send a test alert", Button: "Send test alert",
		Intro: []phrase.Text{"Every channel receives a message, even during a snooze."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			channels, err := s.TestAlerts(ctx, control.None{})
			if err == nil {
				return form.Outcome{
					Notice: phrase.Sprintf("Sent a test alert by %s", strings.Join(channels, ", ")), Details: []phrase.Text{"Check that it arrived."},
				}, nil
			}
			alerts, listErr := s.API.Alerts(ctx, control.None{})
			if listErr == nil && slices.ContainsFunc(alerts.Channels, func(c control.AlertChannel) bool { return c.Problem != "" }) {
				return form.Outcome{Next: "/alerts"}, nil // it shows the result of each channel
			}
			return form.Outcome{}, err
		},
	}, nil
}
