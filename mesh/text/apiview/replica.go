package apiview

import (
	"cmp"
	"fmt"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/internal/wallclock"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// Replica renders a local replica.
func (svc *Service) Replica(r inventory.Replica, tree *sharetree.Tree) control.Replica {
	newest, now := r.Newest(), svc.Now()
	c := svc.Inventory.Describe(r, now)
	writer, reported := tree.Writer(r.Route())
	if reported {
		c.Settings = writer.Settings
	}
	shown := control.Replica{
		Name: r.Name, Address: r.Address, Task: cmp.Or(r.Record.Task, newest.Task),
		Source: r.From, SourceID: r.ID.Source, Share: r.Share, ShareUUID: newest.ShareUUID,
		Pool: r.Pool.Name, Path: r.Path, Snapshots: new(int64(len(r.Snapshots))), PromotedAs: c.Promotion.Name,
		EverySeconds: c.Settings.EverySeconds, KeepTarget: c.Settings.KeepTarget, EstimatedBytes: r.Usage(),
		LastReceivedAt: newest.Received, VerifiedAt: r.Record.VerifiedAt, RestoredAt: r.Record.RestoredAt,
		MassChange: control.MassChange(r.MassChange), Relayed: writer.Kind == lifecycle.Relay,
		RoutineFiles: r.Routine.Limit(), Unverified: c.Unverified,
	}
	if r.ID.Source == svc.Me {
		shown.RoutineFiles = writer.Routine.Limit()
	}
	if r.Guard != (model.GuardSetting{}) {
		shown.Guard = Guard(r.Guard)
	}
	if live, running := svc.Runs.Get(runs.Key{Side: state.Receive, Peer: r.ID.Source, Task: shown.Task}); running {
		shown.Progress = new(svc.Run(live.Record()))
	}
	lag, known := plan.Lag(tree.AsOf(c), now)
	if known {
		shown.LagSeconds = new(lag.Seconds())
	}
	held := health.OfReplica(tree, c, now)
	shown.Health = svc.CopyHealth(held)
	if source, _ := tree.Member(r.ID.Source); held.Health.State == copystate.Late && svc.awaitsFirstReport(source.At, c) {
		shown.Health = control.CopyHealth{
			State: copystate.Unknown, Reason: copystate.ReasonNoReport, Text: phrase.Sprintf("%s has not reported yet", r.From),
		}
	}
	shown.State = replicaState(shown.Health, shown.Progress != nil)
	shown.Reason = shown.Health.Text
	if c.State == inventory.Modified {
		shown.Reason = phrase.Sprintf("made writable by hand: %s", newest.Problem)
	}
	if c.State == inventory.Promoted {
		shown.Reason = phrase.Sprintf("became the share %s on %s", r.Promoted.Share, r.Promoted.At.In(svc.Zone()).Format(time.DateOnly))
	}
	if shown.Reason == "" && cmp.Or(r.Label.Name, r.Share) != r.Share {
		shown.Reason = phrase.Sprintf("the share was renamed to %s", r.Label.Name)
	}
	return shown
}

// replicaState returns the word that scripts know for the state of a copy.
func replicaState(h control.CopyHealth, isReceiving bool) control.State {
	switch {
	case h.State == copystate.Promoted:
		return control.StatePromoted
	case h.Reason == copystate.ReasonModified:
		return control.StateRefused
	case isReceiving:
		return control.StateReceiving
	case h.State == copystate.Current:
		return control.StateOK
	case h.State == copystate.Damaged:
		return control.StateFailed
	case h.State == copystate.Paused, h.Reason == copystate.ReasonSourceRemoved:
		return control.StateDisabled
	case h.State == copystate.Copying, h.Reason == copystate.ReasonNoReport:
		return control.StateWaiting
	}
	return control.State(h.State)
}

// Guard renders the guard setting of a replica as it is typed.
func Guard(s model.GuardSetting) string {
	switch {
	case s.Off:
		return control.GuardOff
	case s.Rotating:
		return control.GuardRotating
	case s.Threshold > 0:
		return fmt.Sprintf("%d%%", s.Threshold)
	default:
		return control.GuardDefault
	}
}

// awaitsFirstReport reports whether the source of c last reported before the daemon started, and is not late yet.
// After a crash, only the source knows about recent checks.
func (svc *Service) awaitsFirstReport(reportedAt time.Time, c inventory.Copy) bool {
	now := svc.Now()
	started := wallclock.FromMonotonic(svc.Started, now)
	return reportedAt.Before(started) && health.Lateness(now.Sub(started), c.Settings) == health.OK
}
