package warning

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// conditions says what is not as it should be on this appliance, apart from its tasks.
func (svc *Service) conditions(ctx context.Context, appliances []control.Appliance) ([]control.Condition, error) {
	list := slices.Concat(svc.storeConditions(), svc.Peers.ListenConditions(), svc.Limitations, svc.rejections(), svc.restoreTests())
	on, err := svc.Store.ServiceOn()
	if !on {
		list = append(list, apiview.Condition(warncode.ServiceOff, "", hint.List{hint.ServiceOn},
			"the replication service is off on %s.", svc.Name()))
	}
	disks, more := svc.poolConditions(ctx)
	list = slices.Concat(list, disks, svc.vaultConditions(), svc.guestConditions(ctx), svc.conversionConditions())
	for _, d := range svc.View.Duplicates() {
		list = append(list, d.Condition())
	}
	for _, h := range svc.View.HeldRemovals() {
		list = append(list, h.Condition())
	}
	for _, p := range appliances {
		list = append(list, applianceConditions(p, svc.Now(), svc.Zone())...)
	}
	list = append(list, svc.Noted()...)
	return list, errors.Join(err, more)
}

// WorstFirst sorts conditions by level, in place.
func WorstFirst(list []control.Condition) []control.Condition {
	levels := []string{control.Critical, control.Degraded, control.Note}
	slices.SortStableFunc(list, func(a, b control.Condition) int { return slices.Index(levels, a.Level) - slices.Index(levels, b.Level) })
	return list
}

// storeConditions reports a full state disk, and damaged database files that were moved aside
// and not yet deleted.
func (svc *Service) storeConditions() (list []control.Condition) {
	if full, ok := errors.AsType[*state.FullError](svc.Store.Writable()); ok {
		e := runs.StateFull(full)
		list = append(list, apiview.Condition(warncode.StateFull, "", e.Hints, "%s", e.Msg))
	}
	if svc.StateDir == "" {
		return list
	}
	aside, err := state.Aside(svc.StateDir)
	if err != nil {
		svc.Log.Error("damaged files of the state not found", "err", err)
	}
	for _, path := range aside {
		list = append(list, apiview.Condition(warncode.StateDamaged, phrase.Of(path),
			hint.List{hint.Shell("sudo rm -r %s", path).Intro("when you no longer need them")},
			"the state of %s was damaged. Tasks and grants were restored, but some history is lost. The damaged files are in %s.",
			svc.Name(), path))
	}
	return list
}

// rejectionGrace is how long a member may fail to recognise this appliance. News of a join takes a
// few seconds to spread.
const rejectionGrace = time.Minute

// rejections reports the members that reject this appliance, unless it knows that it was
// removed.
func (svc *Service) rejections() (list []control.Condition) {
	if !svc.Members.Has(svc.Me) {
		return nil
	}
	for _, m := range svc.Peers.Others() {
		v := svc.Peers.Get(m.ID)
		switch {
		case v.Rejected.IsZero():
		case v.Rejection != "":
			// The hint uses the ID, because the name may have been reused.
			fix := hint.ApplianceKeep.For(svc.Me.Short()).On(m.Name)
			list = append(list, apiview.Condition(warncode.ApplianceRejects, phrase.Of(m.Name), hint.List{fix},
				"%s no longer accepts %s as a member: %.500q.", m.Name, svc.Name(), v.Rejection))
		case time.Since(v.Rejected) > rejectionGrace:
			hints := hint.List{hint.PairInvite, hint.PairJoin.ForBlank("CODE").WithBlank("--at", "HOST").On(m.Name)}
			list = append(list, apiview.Condition(warncode.ApplianceRejects, phrase.Of(m.Name), hints,
				"%s does not know %s as a member: it may have lost its state.", m.Name, svc.Name()))
		}
	}
	return list
}

// restoreTestFailed reports the test restore that a copy failed, if there is one.
func restoreTestFailed(test state.RestoreTest) []control.Condition {
	if test.Path == "" {
		return nil
	}
	return []control.Condition{apiview.Condition(warncode.RestoreTestFailed, "", hint.List{hint.FileTest},
		"the copy on %s failed the test restore of %s. Repair that copy there, and repeat the test.", test.Location, shell.Plain(test.Path))}
}

// restoreTests reports a failed test restore.
func (svc *Service) restoreTests() []control.Condition {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		svc.Log.Error("appliance not read", "err", err)
	}
	return restoreTestFailed(me.FailedRestoreTest)
}

// maxClockOffset is the clock difference that causes a warning, because it shifts task windows
// and confuses histories.
const maxClockOffset = time.Minute

// minReinstallTime is how long a target is offline before its warning offers to replace it.
const minReinstallTime = time.Hour

// applianceConditions reports that an appliance is removed, incompatible or offline, or that
// its clock differs.
func applianceConditions(p control.Appliance, now time.Time, zone *time.Location) (list []control.Condition) {
	if p.Self && p.Removal != nil && !p.Removal.Kept {
		list = append(list, apiview.Condition(warncode.ApplianceRemoved, phrase.Of(p.Name),
			hint.List{hint.PairInvite.On(p.Removal.By)},
			"%s was removed from the mesh by %s on %s. "+
				"To rejoin, it needs a new identity (stop btrmesh, remove its state directory) and a new invite.",
			p.Name, p.Removal.By, p.Removal.At.In(zone).Format(time.DateOnly)))
	}
	if p.State == control.Incompatible {
		list = append(list, apiview.IncompatibleCondition(p))
	}
	if p.State == control.Offline && !p.Away {
		away := apiview.Condition(warncode.ApplianceOffline, phrase.Of(p.Name), apiview.SilentHints(p.Name),
			"%s is offline and was never seen.", p.Name)
		if !p.LastSeenAt.IsZero() {
			away.Text = phrase.Sprintf("%s has been offline for %s.", p.Name, quantity.Duration(now.Sub(p.LastSeenAt).Round(time.Second)))
		}
		if p.Receives > 0 && !p.LastSeenAt.IsZero() && now.Sub(p.LastSeenAt) >= minReinstallTime {
			away.Hints = append(away.Hints, step.InviteSuccessor(p.Name).Intro("if it is lost or was reinstalled"))
		}
		list = append(list, away)
	}
	if p.ClockOffsetSeconds != nil && math.Abs(*p.ClockOffsetSeconds) >= maxClockOffset.Seconds() {
		how := map[bool]string{true: "ahead of", false: "behind"}[*p.ClockOffsetSeconds > 0]
		by := quantity.Duration(quantity.Seconds(math.Abs(*p.ClockOffsetSeconds)).Round(time.Second))
		list = append(list, apiview.Condition(warncode.ClockDiffers, phrase.Of(p.Name),
			hint.List{hint.Shell("timedatectl"), hint.Shell("timedatectl").On(p.Name)},
			"The clock of %s is %s %s this appliance's clock.", p.Name, by, how))
	}
	return list
}
