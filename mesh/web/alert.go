package web

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
)

func (s *Server) addChannel(*http.Request) (*form, error) {
	req := new(control.AddAlertChannel)
	kind := &field{Name: "kind", Label: "Service", Kind: selectField, read: into(&req.Kind, required)}
	for _, name := range alert.Kinds() {
		if name != "mail" {
			kind.Options = append(kind.Options, option{name, cmp.Or(channelKinds[name], name)})
		}
	}
	url := &field{
		Name: "url", Label: "URL", Kind: secretField, read: into(&req.URL, required),
		Help: "For ntfy, install its app, subscribe to a topic that nobody can guess, and give https://ntfy.sh/TOPIC. " +
			"For the others, paste the URL that the service gives you. The URL is never shown again.",
	}
	return s.channelForm("Add an alert channel", req, kind, url), nil
}

func (s *Server) addMailChannel(*http.Request) (*form, error) {
	req := &control.AddAlertChannel{Kind: "mail"}
	server := func(_, text string) (string, error) {
		if alert.HasPassword(text) {
			return "", problem.Usage("give the password in its own field.")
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
		Title: title, Button: "Add channel", Fields: append(fields, reportField(&req.Report, ""), name),
		submit: func(ctx context.Context) (outcome, error) {
			if req.Report == control.ReportOff { // the default of the form must not end the reports of an existing channel
				req.Report = ""
			}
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

func (s *Server) snooze(r *http.Request) (*form, error) {
	appliances, shares, err := s.snoozeSubjects(r.Context())
	if err != nil {
		return nil, err
	}
	var req control.SnoozeAlerts
	seconds := func(what, text string) (int64, error) {
		length, err := input.Duration(what, text)
		return int64(length.Seconds()), err
	}
	return &form{
		Title: "Snooze alerts", Button: "Snooze",
		Intro: []string{"The status does not change. Problems that still last are sent when the snooze ends."},
		Fields: []*field{
			{Name: "for", Label: "Duration", Default: "1 day", Help: "For example 2 hours or 1 week.", read: into(&req.Seconds, seconds)},
			{
				Name: "only-appliance", Label: "Only about this appliance", Kind: selectField, Options: appliances,
				read: into(&req.Appliance, trimmed), codes: []string{problem.CodeApplianceNotFound},
			},
			{
				Name: "only-share", Label: "Only about this share", Kind: selectField, Options: shares,
				Help: "Choose an appliance or a share, or neither to snooze all alerts.",
				read: into(&req.Share, verbatim), codes: []string{problem.CodeShareNotFound},
			},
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

// snoozeSubjects lists the appliances and shares that alerts can be about, each after an empty choice.
func (s *Server) snoozeSubjects(ctx context.Context) (appliances, shares []option, err error) {
	st, err := s.API.Status(ctx, control.StatusRequest{})
	if err != nil {
		return nil, nil, err
	}
	appliances = []option{{"", "Any appliance"}}
	for _, a := range st.Appliances {
		appliances = append(appliances, option{a.Name, a.Name})
	}
	names := map[string]bool{}
	for _, p := range st.Protection {
		names[p.Share] = true
	}
	for _, t := range st.Send {
		names[t.Share] = true
	}
	shares = []option{{"", "Any share"}}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		shares = append(shares, option{name, name})
	}
	return appliances, shares, nil
}

func (s *Server) endSnooze(r *http.Request) (*form, error) {
	req := control.SnoozeAlerts{Appliance: param(r, "only-appliance"), Share: param(r, "only-share"), End: true}
	return button("End the snooze", s.API.SnoozeAlerts, req), nil
}
