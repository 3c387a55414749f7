package web

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/web/form"
)

func (s *Server) addChannel(*http.Request) (*form.Form, error) {
	req := new(control.AddAlertChannel)
	kind := &form.Field{Name: "kind", Label: "Service", Kind: form.SelectField, Read: form.Into(&req.Kind, form.Required)}
	for _, name := range alert.Kinds() {
		if name != "mail" {
			kind.Options = append(kind.Options, form.Option{Value: name, Label: cmp.Or(channelKinds[name], name)})
		}
	}
	url := &form.Field{
		Name: "url", Label: "URL", Kind: form.SecretField, Read: form.Into(&req.URL, form.Required), SurvivesError: true,
		Help: "For ntfy, install its app, subscribe to a topic that nobody can guess, and give https://ntfy.sh/TOPIC. " +
			"For the others, paste the URL that the service gives you. The URL is never shown again.",
	}
	return s.channelForm("Add an alert channel", req, kind, url), nil
}

func (s *Server) addMailChannel(*http.Request) (*form.Form, error) {
	req := &control.AddAlertChannel{Kind: "mail"}
	server := func(_, text string) (string, error) {
		if alert.HasPassword(text) {
			return "", problem.Usage("give the password in its own field.")
		}
		return form.Required("", text)
	}
	serverField := &form.Field{
		Name: "server", Label: "Mail server", Help: "Such as smtp://USER@mail.example.org:587", Read: form.Into(&req.Server, server),
	}
	serverField.Conceal = alert.HasPassword
	return s.channelForm("Add a mail channel", req,
		&form.Field{
			Name: "recipients", Label: "Recipients", Help: "Separate several addresses with commas.",
			Read: form.Into(&req.To, form.Required),
		},
		serverField,
		&form.Field{
			Name: "password", Label: "Password", Kind: form.SecretField, Help: "It is never shown again.",
			Read: form.Into(&req.Password, form.Verbatim), SurvivesError: true,
		},
		&form.Field{
			Name: "sender", Label: "Sender", Advanced: true, Help: "By default, the first recipient.",
			Read: form.Into(&req.From, form.Trimmed),
		},
	), nil
}

func (s *Server) channelForm(title string, req *control.AddAlertChannel, fields ...*form.Field) *form.Form {
	name := &form.Field{
		Name: "name", Label: "Name", Advanced: true, Help: "By default, the service and a number.",
		Read: form.Into(&req.Name, form.Trimmed),
	}
	return &form.Form{
		Title: title, Button: "Add channel", Fields: append(fields, reportField(&req.Report, ""), name),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			if req.Report == control.ReportOff { // the default of the form must not end the reports of an existing channel
				req.Report = ""
			}
			change, err := s.API.AddAlertChannel(ctx, *req)
			if err != nil {
				return form.Outcome{}, err
			}
			result := form.Done("Added the channel %s. Send a test alert to try it", change.Channel.Name)
			if change.Unchanged {
				result = form.Done("The channel %s already has these settings", change.Channel.Name)
			}
			if change.Channel.Kind == alert.HeartbeatChannel { // each appliance has its own
				return result, nil
			}
			return withOthers(ctx, result, change.Others), nil
		},
	}
}

func (s *Server) removeChannel(r *http.Request) (*form.Form, error) {
	req := control.RemoveAlertChannel{Name: param(r, "channel")}
	f := oneButtonEverywhere("Remove channel", phrase.Sprintf("Removed the channel %s", req.Name),
		s.API.RemoveAlertChannel, req, othersOfChannel)
	f.Intro = []phrase.Text{phrase.Sprintf("%s will receive no more alerts. To add it again, you need its URL or password.", req.Name)}
	f.Danger = true
	return f, nil
}

func (s *Server) snooze(r *http.Request) (*form.Form, error) {
	appliances, shares, err := s.snoozeSubjects(r.Context())
	if err != nil {
		return nil, err
	}
	var req control.SnoozeAlerts
	seconds := func(what, text string) (int64, error) {
		length, err := input.Duration(what, text)
		return int64(length.Seconds()), err
	}
	return &form.Form{
		Title: "Snooze alerts", Button: "Snooze",
		Intro: []phrase.Text{"The status does not change. Problems that still last are sent when the snooze ends."},
		Fields: []*form.Field{
			{Name: "for", Label: "Duration", Default: "1 day", Help: "For example 2 hours or 1 week.", Read: form.Into(&req.Seconds, seconds)},
			{
				Name: "only-appliance", Label: "Only about this appliance", Kind: form.SelectField, Options: appliances,
				Read: form.Into(&req.Appliance, form.Trimmed), Codes: []string{problem.CodeApplianceNotFound},
			},
			{
				Name: "only-share", Label: "Only about this share", Kind: form.SelectField, Options: shares,
				Help: "Choose an appliance or a share, or neither to snooze all alerts.",
				Read: form.Into(&req.Share, form.Verbatim), Codes: []string{problem.CodeShareNotFound},
			},
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := s.API.SnoozeAlerts(ctx, req)
			if err != nil {
				return form.Outcome{}, err
			}
			return withOthers(ctx, form.Done("Snoozed %s", change.Snoozes[0].Subject()), change.Others), nil
		},
	}, nil
}

// snoozeSubjects lists the appliances and shares that alerts can be about, each after an empty choice.
func (s *Server) snoozeSubjects(ctx context.Context) (appliances, shares []form.Option, err error) {
	st, err := s.API.Status(ctx, control.StatusRequest{})
	if err != nil {
		return nil, nil, err
	}
	appliances = []form.Option{{Value: "", Label: "Any appliance"}}
	for _, a := range st.Appliances {
		appliances = append(appliances, form.Option{Value: a.Name, Label: a.Name})
	}
	names := map[string]bool{}
	for _, p := range st.Protection {
		names[p.Share] = true
	}
	for _, t := range st.Send {
		names[t.Share] = true
	}
	shares = []form.Option{{Value: "", Label: "Any share"}}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		shares = append(shares, form.Option{Value: name, Label: name})
	}
	return appliances, shares, nil
}

func (s *Server) endSnooze(r *http.Request) (*form.Form, error) {
	req := control.SnoozeAlerts{Appliance: param(r, "only-appliance"), Share: param(r, "only-share"), End: true}
	return oneButtonEverywhere("End the snooze", "Ended the snooze", s.API.SnoozeAlerts, req, othersOfSnooze), nil
}
