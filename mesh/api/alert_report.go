package api

import (
	"context"
	"errors"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func (a *API) setLocalReport(req control.SetAlertReport) (control.AlertChannelChange, error) {
	channel, hasChanged, err := a.teller().SetReport(req)
	switch {
	case err != nil:
		return control.AlertChannelChange{}, err
	case !hasChanged:
		return control.AlertChannelChange{Channel: channel, Unchanged: true}, nil
	case channel.Report == "":
		return control.AlertChannelChange{Channel: channel, Plan: req.Would("stop the reports to %s", channel.Name)}, nil
	}
	return control.AlertChannelChange{Channel: channel, Plan: req.Would("send a %s report to %s", channel.Report, channel.Name)}, nil
}

// SendAlertReport sends a report now, and returns the channels that accepted it.
func (a *API) SendAlertReport(ctx context.Context, _ control.None) ([]string, error) {
	delivered, err := a.teller().ReportNow(ctx)
	if errors.Is(err, alert.ErrNoReports) {
		return nil, problem.Usage("%v.", err).Hint(hint.AlertReport.ForBlank("NAME").For("weekly")).Hint(hint.AlertList)
	}
	if err == nil {
		return delivered, nil
	}
	failure := problem.Errorf(problem.CodeInternal, "the report failed: %v.", err).Hint(hint.AlertList)
	if len(delivered) > 0 {
		failure = failure.Fact("it was sent by %s", strings.Join(delivered, ", "))
	}
	return nil, failure
}

// ReportSummary renders the status as the content of a report. It sends no request to a vault.
func (a *API) ReportSummary(ctx context.Context) (alert.Summary, error) {
	st, err := a.PassiveStatus(ctx, control.StatusRequest{})
	if err != nil {
		return alert.Summary{}, err
	}

	headline, lines := say.Style{Zone: a.Zone(), Self: a.Name()}.Report(st, a.Now())
	return alert.Summary{Headline: headline, Lines: phrase.Strings(lines)}, nil
}
