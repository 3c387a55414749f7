package alert

import (
	"fmt"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// reports returns the channels that have opted in to reports.
func (t *Teller) reports() ([]state.AlertReport, error) {
	if t.Store == nil {
		return nil, nil
	}
	me, err := state.Read(t.Store, (*state.Tx).Appliance)
	if err != nil {
		return nil, fmt.Errorf("read reports: %w", err)
	}
	return me.AlertReports, nil
}

// periodOf returns how often a channel gets a report, or "" for never.
func periodOf(reports []state.AlertReport, channel string) string {
	for _, r := range reports {
		if r.Channel == channel {
			return r.Period
		}
	}
	return ""
}

// CheckReport returns an error unless a kind of channel can get reports with that period, which may be control.ReportOff.
func CheckReport(kind, period string) error {
	switch {
	case period == control.ReportOff:
		return nil
	case period != control.ReportDaily && period != control.ReportWeekly:
		return problem.Usage("a report is daily, weekly or off.")
	case kind == HeartbeatChannel:
		return problem.Usage("a heartbeat carries no message, so it cannot get a report.")
	}
	return nil
}

// SetReport changes how often a channel gets a report. The first is that of the next period.
func (t *Teller) SetReport(req control.SetAlertReport) (_ control.AlertChannel, hasChanged bool, _ error) {
	c, err := t.channelNamed(req.Name)
	if err != nil {
		return c, false, err
	}
	if err := CheckReport(c.Kind, req.Report); err != nil {
		return c, false, err
	}
	err = t.Store.Change(req.DryRun, func(tx *state.Tx) (err error) {
		hasChanged, err = t.subscribe(tx, &c, req.Report)
		return err
	})
	return c, hasChanged, err
}

// subscribe stores the period of a channel's reports, and sets it in c.
func (t *Teller) subscribe(tx *state.Tx, c *control.AlertChannel, period string) (hasChanged bool, _ error) {
	me, err := tx.Appliance()
	if err != nil {
		return false, fmt.Errorf("read reports: %w", err)
	}
	c.Report = period
	if period == control.ReportOff {
		c.Report = ""
	}
	if periodOf(me.AlertReports, c.Name) == c.Report {
		return false, nil
	}
	me.AlertReports = slices.DeleteFunc(me.AlertReports, func(r state.AlertReport) bool { return r.Channel == c.Name })
	if c.Report != "" {
		sent := []string{periodAt(period, t.localNow())}
		me.AlertReports = append(me.AlertReports, state.AlertReport{Channel: c.Name, Period: period, Sent: sent})
	}
	return true, tx.PutAppliance(me)
}
