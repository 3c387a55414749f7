package web

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func reportField(to *string, current string) *field {
	return &field{
		Name: "report", Label: "Report", Kind: selectField, Value: current, read: into(to, trimmed),
		Options: []option{{control.ReportOff, "None"}, {control.ReportWeekly, "Weekly, on Monday at 8:00"}, {control.ReportDaily, "Daily, at 8:00"}},
		Help:    "A summary of all places and open problems, sent also when all is well.",
	}
}

func (s *Server) setReport(r *http.Request) (*form, error) {
	req := control.SetAlertReport{Name: param(r, "channel")}
	alerts, err := s.API.Alerts(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(alerts.Channels, func(c control.AlertChannel) bool { return c.Name == req.Name })
	if i < 0 {
		return nil, problem.Fail(problem.CodeChannelNotFound)
	}
	return &form{
		Title: "Reports to " + req.Name, Button: "Save", Fields: []*field{reportField(&req.Report, alerts.Channels[i].Report)},
		submit: func(ctx context.Context) (outcome, error) {
			change, err := s.API.SetAlertReport(ctx, req)
			if change.Channel.Report == "" {
				return done("%s gets no reports", req.Name), err
			}
			return done("%s gets a %s report", req.Name, change.Channel.Report), err
		},
	}, nil
}

func (s *Server) sendReport(*http.Request) (*form, error) {
	return &form{
		Title: "Send a report", Button: "Send report now", Intro: []string{"Every channel that gets reports receives an extra one."},
		submit: func(ctx context.Context) (outcome, error) {
			channels, err := s.API.SendAlertReport(ctx, control.None{})
			return done("Sent a report by %s", strings.Join(channels, ", ")), err
		},
	}, nil
}
