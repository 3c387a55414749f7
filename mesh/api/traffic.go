package api

import (
	"context"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/traffic"
)

// Totals sums up the local runs by hour, day or month, in the time zone of the appliance.
func (a *API) Totals(_ context.Context, req control.TotalsRequest) ([]control.Total, error) {
	now := a.Now().In(a.Zone())
	var bounds []time.Time
	switch req.Range {
	case control.RangeDay, "":
		bounds = traffic.LastHours(now, 24)
	case control.RangeMonth:
		bounds = traffic.LastDays(now, 30)
	case control.RangeYear:
		bounds = traffic.LastMonths(now, 12)
	default:
		return nil, problem.Usage("the range must be day, month or year, not %q.", shell.Plain(string(req.Range)))
	}
	totals, err := a.svc.Traffic.Totals(bounds)
	if err != nil {
		return nil, err
	}
	list := make([]control.Total, len(totals))
	for i, t := range totals {
		list[i] = control.Total{
			StartAt: t.Start.UTC(), SentBytes: t.SentBytes, ReceivedBytes: t.ReceivedBytes, Succeeded: t.Succeeded, Failed: t.Failed,
		}
	}
	return list, nil
}
