package apiview

import (
	"cmp"
	"fmt"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/wallclock"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
)

// Replica renders a local replica.
func (svc *Service) Replica(r inventory.Replica, inv *inventory.Inventory) control.Replica {
	newest, now := r.Newest(), svc.Now()
	c := svc.Inventory.Describe(r, now)
	writer, reported := inv.Writer(r.Route())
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
	lag, known := plan.Lag(inv.AsOf(c), now)
	if known {
		shown.LagSeconds = new(lag.Seconds())
	}
	late := c.Settings.EverySeconds > 0 && health.Lateness(lag, c.Settings) != health.OK
	source, _ := inv.Member(r.ID.Source)
	removal, removed := svc.Members.Removed(r.ID.Source)

	switch {
	case c.State == inventory.Promoted:
		day := r.Promoted.At.In(svc.Zone()).Format(time.DateOnly)
		shown.State, shown.Reason = control.StatePromoted, "became the share "+r.Promoted.Share+" on "+day
	case c.State == inventory.Modified:
		shown.State, shown.Reason = control.StateRefused, "made writable by hand: "+newest.Problem
	case shown.Progress != nil:
		shown.State = control.StateReceiving
	case c.State == inventory.Damaged && c.Repairable:
		shown.State, shown.Reason = control.StateFailed, hint.ReplicaRepair.For(r.Address).Intro("it is damaged").String()
	case c.State == inventory.Damaged:
		shown.State, shown.Reason = control.StateFailed, hint.ReplicaVerify.For(r.Address).Switch("--deep").Intro("it is damaged").String()
	case removed:
		shown.State, shown.Reason = control.StateDisabled, r.From+" was "+removal
	case reported && !writer.Phase.Runs():
		shown.State, shown.Reason = control.StateDisabled, "its task is disabled on "+r.From
	case late && svc.awaitsFirstReport(source.At, c):
		// After a crash, only the source knows about recent checks.
		shown.State, shown.Reason = control.StateWaiting, "for "+r.From+" to report after the restart"
	case late && c.Settings.MayBeAway() && !health.IsOverdue(lag, c.Settings):
		shown.State, shown.Reason = control.StateWaiting, "for "+r.From+" to bring the disk up to date"
	case late:
		shown.State, shown.Reason = control.StateLate, "no recent run from "+r.From
	default:
		shown.State = control.StateOK
	}
	if shown.Reason == "" && cmp.Or(r.Label.Name, r.Share) != r.Share {
		shown.Reason = "the share was renamed to " + r.Label.Name
	}
	return shown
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
func (svc *Service) awaitsFirstReport(reportedAt time.Time, c inventory.Copy) bool {
	now := svc.Now()
	started := wallclock.FromMonotonic(svc.Started, now)
	return reportedAt.Before(started) && health.Lateness(now.Sub(started), c.Settings) == health.OK
}
