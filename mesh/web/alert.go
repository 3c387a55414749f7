package web

import (
	"context"
	"net/http"

	"btrmesh/internal/input"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/control"
)

func (s *Server) alerts(r *http.Request) (any, error) {
	return s.API.Alerts(r.Context(), control.None{})
}

func (s *Server) addChannel(*http.Request) (*form, error) {
	req := new(control.AddAlertChannel)
	kind := &field{Name: "kind", Label: "Service", Kind: selectField, read: into(&req.Kind, required)}
	for _, name := range alert.Kinds() {
		if name != "mail" {
			kind.Options = append(kind.Options, option{name, name})
		}
	}
	url := &field{
		Name: "url", Label: "URL", Kind: secretField, read: into(&req.URL, required),
		Help: "For ntfy: https://ntfy.sh/TOPIC, with a topic that nobody can guess. The URL is never shown again.",
	}
	return s.channelForm("Add an alert channel", req, kind, url), nil
}

func (s *Server) addMailChannel(*http.Request) (*form, error) {
	req := &control.AddAlertChannel{Kind: "mail"}
	server := func(_, text string) (string, error) {
		if alert.HasPassword(text) {
			return "", control.Usage("give the password in its own field.")
		}
		return required("", text)
	}
	serverField := &field{Name: "server", Label: "Mail server", Help: "Such as smtp://USER@mail.example.org:587", read: into(&req.Server, server)}
	serverField.conceal = alert.HasPassword
	return s.channelForm("Add a mail channel", req,
		&field{Name: "recipients", Label: "Recipients", Help: "Separate several addresses with commas.", read: into(&req.To, required)},
		serverField,
		&field{Name: "password", Label: "Password", Kind: secretField, Help: "It is never shown again.", read: into(&req.Password, verbatim)},
		&field{Name: "sender", Label: "Sender", Advanced: true, Help: "By default, the first recipient.", read: into(&req.From, trimmed)},
	), nil
}

func (s *Server) channelForm(title string, req *control.AddAlertChannel, fields ...*field) *form {
	name := &field{Name: "name", Label: "Name", Advanced: true, Help: "By default, the service and a number.", read: into(&req.Name, trimmed)}
	return &form{
		Title: title, Button: "Add channel", Fields: append(fields, name),
		submit: func(ctx context.Context) (outcome, error) {
			change, err := s.API.AddAlertChannel(ctx, *req)
			if change.Unchanged {
				return done("The channel %s already has these settings", change.Channel.Name), err
			}
			return done("Added the channel %s. Send a test alert to try it", change.Channel.Name), err
		},
	}
}

func (s *Server) removeChannel(r *http.Request) (*form, error) {
	req := control.RemoveAlertChannel{Name: param(r, "channel")}
	f := button("Remove channel", s.API.RemoveAlertChannel, req)
	f.Intro = []string{req.Name + " will receive no more alerts. To add it again, you need its URL or password."}
	f.Danger = true
	return f, nil
}

func (s *Server) snooze(*http.Request) (*form, error) {
	var req control.SnoozeAlerts
	seconds := func(what, text string) (int64, error) {
		length, err := input.Duration(what, text)
		return int64(length.Seconds()), err
	}
	return &form{
		Title: "Snooze alerts", Button: "Snooze",
		Intro: []string{"The status does not change. Problems that still last are sent when the snooze ends."},
		Fields: []*field{
			{Name: "for", Label: "Duration", Default: "1d", read: into(&req.Seconds, seconds)},
			{
				Name: "only-appliance", Label: "Only about this appliance", Help: "Leave this and the share empty to snooze all alerts.",
				read: into(&req.Appliance, trimmed), codes: []string{control.CodeApplianceNotFound},
			},
			{Name: "only-share", Label: "Only about this share", read: into(&req.Share, verbatim), codes: []string{control.CodeShareNotFound}},
		},
		submit: func(ctx context.Context) (outcome, error) {
			change, err := s.API.SnoozeAlerts(ctx, req)
			if err != nil {
				return outcome{}, err
			}
			return done("Snoozed %s", change.Snoozes[0].Subject()), nil
		},
	}, nil
}

func (s *Server) endSnooze(r *http.Request) (*form, error) {
	req := control.SnoozeAlerts{Appliance: param(r, "only-appliance"), Share: param(r, "only-share"), End: true}
	return button("End the snooze", s.API.SnoozeAlerts, req), nil
}
