package web

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

func reportField(to *string, current string) *form.Field {
	return &form.Field{
		Name: "report", Label: "Report", Kind: form.SelectField, Value: current, Read: form.Into(to, form.Trimmed),
		Options: []form.Option{
			{Value: control.ReportOff, Label: "None"},
			{Value: control.ReportWeekly, Label: "Weekly, on Monday at 8:00"},
			{Value: control.ReportDaily, Label: "Daily, at 8:00"},
		},
		Help: "A summary of all places and open problems, sent also when all is well.",
	}
}

func (s *Server) setReport(r *http.Request) (*form.Form, error) {
	req := control.SetAlertReport{Name: param(r, "channel")}
	alerts, err := s.API.Alerts(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(alerts.Channels, func(c control.AlertChannel) bool { return c.Name == req.Name })
	if i < 0 {
		return nil, problem.Fail(problem.CodeChannelNotFound)
	}
	return &form.Form{
		Title: "Reports to " + req.Name, Button: "Save", Edits: true,
		Fields: []*form.Field{reportField(&req.Report, alerts.Channels[i].Report)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := s.API.SetAlertReport(ctx, req)
			if err != nil {
				return form.Outcome{}, err
			}
			result := form.Done("%s gets a %s report", req.Name, change.Channel.Report)
			if change.Channel.Report == "" {
				result = form.Done("%s gets no reports", req.Name)
			}
			return withOthers(ctx, result, change.Others), nil
		},
	}, nil
}

func (s *Server) sendReport(*http.Request) (*form.Form, error) {
	return &form.Form{
		Title: "Send a report", Button: "Send report now", Intro: []phrase.Text{"Every channel that gets reports receives an extra one."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			channels, err := s.API.SendAlertReport(ctx, control.None{})
			return form.Done("Sent a report by %s", strings.Join(channels, ", ")), err
		},
	}, nil
}
