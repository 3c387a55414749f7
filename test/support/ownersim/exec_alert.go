package ownersim

import (
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// manageAlerts adds a channel, snoozes all alerts and undoes both. The status must keep reporting every problem.
// The snooze also keeps the daemon from contacting the channel.
func (s *sim) manageAlerts() bool {
	ctx := s.t.Context()
	s.note(s.at, "snooze all alerts, add a channel, and undo both")
	s.must(errorOf(call(ctx, s.at, control.RouteAlertSnooze, "", control.SnoozeAlerts{Seconds: 3600})))
	added, err := call(ctx, s.at, control.RouteAlertAdd, "", control.AddAlertChannel{Kind: "ntfy", URL: "http://127.0.0.1:1/topic"})
	s.must(err)

	st := s.status(s.at)
	if atRisk := st.Verdict.Level == control.Degraded || st.Verdict.Level == control.Critical; atRisk && st.Exit() == problem.ExitOK {
		s.fail("a snooze hides a problem: %s", describe(st))
	}
	for _, w := range st.Warnings {
		isAsBad := func(c control.Cause) bool { return c.Level == w.Level || c.Level == control.Critical }
		if w.Level != control.Note && !slices.ContainsFunc(st.Causes, isAsBad) {
			s.fail("no cause stands for the warning %s: %s", w.Code, describe(st))
		}
	}
	for _, c := range st.Causes {
		if c.Level != control.Note && c.SnoozedUntil.IsZero() {
			s.fail("%s is not snoozed", c.Code)
		}
	}

	s.must(errorOf(call(ctx, s.at, control.RouteAlertRemove, "", control.RemoveAlertChannel{Name: added.Channel.Name})))
	s.must(errorOf(call(ctx, s.at, control.RouteAlertSnooze, "", control.SnoozeAlerts{End: true})))
	return true
}
