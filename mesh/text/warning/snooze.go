package warning

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// Limits of snoozes.
const (
	maxSnoozes = 64
	MaxSnooze  = 365 * 24 * time.Hour
)

// Snoozes returns the snoozes that have not ended.
func (svc *Service) Snoozes() ([]control.Snooze, error) {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return nil, fmt.Errorf("read snoozes: %w", err)
	}
	return svc.showSnoozes(svc.lasting(me.Snoozes)), nil
}

func (svc *Service) lasting(snoozes []state.Snooze) []state.Snooze {
	return seq.Filter(snoozes, func(s state.Snooze) bool { return s.Until.After(svc.Now()) })
}

func (svc *Service) showSnoozes(snoozes []state.Snooze) []control.Snooze {
	shown := []control.Snooze{}
	for _, s := range snoozes {
		one := control.Snooze{Share: s.Share, Until: s.Until}
		if !s.Appliance.IsZero() {
			one.Appliance = svc.Peers.NameOf(s.Appliance)
		}
		shown = append(shown, one)
	}
	return shown
}

// Snooze stores s in place of any snooze with the same subject, and returns it.
func (svc *Service) Snooze(s state.Snooze, dry bool) ([]control.Snooze, error) {
	err := svc.Store.Change(dry, func(tx *state.Tx) error {
		me, err := tx.Appliance()
		if err != nil {
			return err
		}
		others := slices.DeleteFunc(svc.lasting(me.Snoozes), s.HasSameSubject)
		if len(others) >= maxSnoozes {
			return problem.Usage("at most %d snoozes can be active.", maxSnoozes).Hint(hint.AlertList)
		}
		me.Snoozes = slices.Concat(others, []state.Snooze{s})
		return tx.PutAppliance(me)
	})
	return svc.showSnoozes([]state.Snooze{s}), err
}

// EndSnoozes ends the snoozes that match and returns them.
func (svc *Service) EndSnoozes(match func(control.Snooze) bool, dry bool) ([]control.Snooze, error) {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return nil, fmt.Errorf("read snoozes: %w", err)
	}
	ending := seq.Filter(svc.lasting(me.Snoozes), func(s state.Snooze) bool { return match(svc.showSnoozes([]state.Snooze{s})[0]) })
	err = svc.Store.Change(dry, func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			me.Snoozes = slices.DeleteFunc(svc.lasting(me.Snoozes), func(s state.Snooze) bool {
				return slices.ContainsFunc(ending, s.HasSameSubject)
			})
		})
	})
	return svc.showSnoozes(ending), err
}

// SnoozeNotices returns a notice for each snooze.
func (svc *Service) SnoozeNotices(snoozes []control.Snooze) []control.Condition {
	var notices []control.Condition
	for _, s := range snoozes {
		end := hint.AlertSnooze.For("off").With("--appliance", s.Appliance).With("--share", s.Share)
		notices = append(notices, apiview.Condition(warncode.AlertSnoozed, phrase.Of(cmp.Or(s.Appliance, s.Share)), hint.List{end},
			"%s are snoozed until %s.", s.Subject(), s.Until.In(svc.Zone()).Format("2006-01-02 15:04")))
	}
	return notices
}

// Causes groups conditions and marks the causes that snoozes silence.
func (svc *Service) Causes(conditions []control.Condition, snoozes []control.Snooze) []control.Cause {
	causes := Group(conditions)
	for i, c := range causes {
		if c.NeedsAttention() {
			causes[i].SnoozedUntil = snoozedUntil(c, snoozes, svc.Name())
		}
	}
	return causes
}

// snoozedUntil returns when the first of the main warnings of c is no longer snoozed. It is zero if one is
// not snoozed now.
func snoozedUntil(c control.Cause, snoozes []control.Snooze, self string) time.Time {
	var ends []time.Time
	for _, w := range mainWarnings(c.ID, c.Warnings) {
		var end time.Time
		for _, s := range snoozes {
			if silences(s, w, self) && s.Until.After(end) {
				end = s.Until
			}
		}
		ends = append(ends, end)
	}
	return slices.MinFunc(ends, time.Time.Compare)
}

// silences reports whether s applies to w. The snooze of a share does not hide a fault of an appliance or a
// pool, even if that affects only this share.
func silences(s control.Snooze, w control.Condition, self string) bool {
	switch {
	case s.Appliance != "":
		return slices.Contains(w.Scope.Appliances, s.Appliance) || len(w.Scope.Appliances) == 0 && s.Appliance == self
	case s.Share != "":
		snoozed := sharetree.OfNames(w.Scope.Shares).At(s.Share).All()
		isAboutShares := w.CauseID() != w.ID() && len(w.Scope.Shares) > 0
		return isAboutShares && len(snoozed) == len(w.Scope.Shares)
	}
	return true
}

// Problems returns the causes of the last check under the identities of their alerts, and whether all alerts are snoozed.
func (svc *Service) Problems() (causes []control.Cause, allSnoozed bool) {
	snoozes, err := svc.Snoozes()
	if err != nil {
		svc.Log.Error("alerts are sent despite any snooze", "err", err)
	}
	isForAll := func(s control.Snooze) bool { return s.Appliance == "" && s.Share == "" }
	causes = svc.Causes(svc.alertingOnHooks(svc.Conditions()), snoozes)
	for i, c := range causes {
		causes[i].ID = cmp.Or(c.Warnings[0].Scope.Alert, c.ID)
	}
	return causes, slices.ContainsFunc(snoozes, isForAll)
}
