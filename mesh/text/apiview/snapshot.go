package apiview

import (
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/verify"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/catalog"
)

// Snapshots renders a list of snapshots.
func (svc *Service) Snapshots(list []snapshots.Snapshot) []control.Snapshot {
	shown := make([]control.Snapshot, len(list))
	for i, s := range list {
		shown[i] = control.Snapshot{Name: s.Name, UUID: s.Origin, TakenAt: s.Taken, Changes: (*control.Changes)(s.Changes)}
		for _, c := range s.Copies {
			shown[i].Copies = append(shown[i].Copies, svc.snapshotCopy(c))
		}
	}
	return shown
}

func (svc *Service) snapshotCopy(c snapshots.Copy) control.SnapshotCopy {
	shown := control.SnapshotCopy{
		Appliance: svc.Peers.NameOf(c.Holder), Self: c.Holder == svc.Me, Pool: c.Pool, Replica: c.Replica,
		KeptBy: c.KeptBy, Problem: phrase.Of(c.Problem), Alarm: string(c.Alarm), MissingParts: c.MissingParts,
	}
	switch c.Condition {
	case model.Damaged:
		shown.Problem = "damaged"
	case model.Suspect:
		shown.Problem = "may be damaged"
	default:
	}
	for _, p := range c.Pins {
		shown.Pins = append(shown.Pins, pin(p))
	}
	return shown
}

func pin(p model.Pin) control.Pin {
	return control.Pin{
		Kind: control.PinKind(p.Kind), Note: p.Note, CreatedAt: p.CreatedAt, Until: p.Until, Files: p.Files, Lost: p.Lost, Alarm: p.Alarm,
		Routine: p.Routine,
	}
}

// SnapshotChange renders the result of a command on the snapshots of a share or replica.
func (svc *Service) SnapshotChange(subject string, c snapshots.Change) control.SnapshotChange {
	shown := control.SnapshotChange{
		Share: subject, Appliance: svc.Name(), Snapshots: append([]string{}, c.Snapshots...), Unchanged: c.Unchanged,
		History: svc.History(c.Loss),
	}
	if c.Pin != nil {
		shown.Pin = new(pin(*c.Pin))
	}
	if !c.DeletedUntil.IsZero() {
		shown.Warnings = append(shown.Warnings,
			phrase.Sprintf("this includes the files that were deleted from the share up to %s", c.DeletedUntil.Format(time.DateOnly)))
	}
	for _, o := range c.Objections {
		warning := fmt.Sprintf("%s is kept: %s", o.Snapshot, o.Reason)
		switch {
		case o.Overruled && o.Reason == catalog.Guarded:
			warning = o.Snapshot + " precedes a mass change; its copies in other places stay"
		case o.Overruled:
			warning = o.Snapshot + " may be the last copy of its share"
		}
		shown.Warnings = append(shown.Warnings, phrase.Of(warning))
	}
	return shown
}

// PinChange renders a new pin, with the commands that extend it to the copies that it does not reach.
func (svc *Service) PinChange(subject string, c snapshots.Change, terms control.PinTerms) control.SnapshotChange {
	shown := svc.SnapshotChange(subject, c)
	for _, t := range c.Reached {
		shown.PinnedIn = append(shown.PinnedIn, svc.Peers.NameOf(t.Target)+":"+t.TargetPool)
	}
	for _, held := range c.Copies {
		shown.Hints = append(shown.Hints, svc.On(held.Holder, pinCommand(held.Replica, c.Snapshots[0], terms)))
	}
	for _, gap := range c.Gaps {
		shown.Warnings = append(shown.Warnings, phrase.Sprintf("the pin does not cover %s: %s", phrase.Place(gap.Appliance, gap.Pool), gap.Reason))
	}
	return shown
}

// UnpinChange renders the removal of a pin, with the commands that remove those that the places have set themselves.
func (svc *Service) UnpinChange(subject string, c snapshots.Change) control.SnapshotChange {
	shown := svc.SnapshotChange(subject, c)
	for _, pin := range c.Removed {
		switch {
		case pin.Kind == model.PinSource:
			shown.Warnings = append(shown.Warnings, "if the snapshot is still pinned on its source, the next run pins it here again")
		case pin.Travels() && len(c.Copies) > 0:
			shown.Warnings = append(shown.Warnings,
				phrase.Sprintf("its copies stay pinned for up to %d more days", catalog.PinGrace/(24*time.Hour)))
		}
	}
	for _, held := range c.Copies {
		if slices.ContainsFunc(held.Pins, func(p model.Pin) bool { return p.Kind == model.PinManual }) {
			shown.Warnings = append(shown.Warnings,
				phrase.Sprintf("its copy in %s has a pin of its own", phrase.Place(svc.Peers.NameOf(held.Holder), held.Pool)))
			shown.Hints = append(shown.Hints, svc.On(held.Holder, hint.SnapshotUnpin.For(held.Replica, c.Snapshots[0])))
		}
	}
	return shown
}

func pinCommand(address, snapshot string, terms control.PinTerms) hint.Hint {
	command := hint.SnapshotPin.For(address, snapshot)
	if terms.ForSeconds > 0 {
		command = command.With("--for", input.SecondsText(terms.ForSeconds))
	}
	return command.With("--note", terms.Note)
}

// DeletionPlan renders the dry run of a deletion.
func DeletionPlan(c control.SnapshotChange) *control.Plan {
	count := quantity.Count(int64(len(c.Snapshots)), "snapshot")
	p := &control.Plan{Would: phrase.Sprintf("delete %s of %s on %s", count, c.Share, c.Appliance)}
	for _, name := range c.Snapshots {
		p.Actions = append(p.Actions, control.Action{Do: control.ActionDelete, Kind: "snapshot", Subject: name})
	}
	for _, warning := range c.Warnings {
		p.Facts = append(p.Facts, control.Fact{Name: "warning", Text: warning})
	}
	return p
}

// Verification renders the result of a verification.
func Verification(r verify.Result) *control.Verification {
	shown := &control.Verification{Snapshots: r.Unmodified, Compared: r.Compared, ReadBytes: r.ReadBytes, Repair: control.Repair(r.Repair)}
	shown.Tested = r.Tested
	for _, inner := range r.Nested {
		shown.Nested = append(shown.Nested, control.NestedVerification{
			Replica: inner.Replica, Compared: inner.Compared, Repair: control.Repair(inner.Repair),
		})
	}
	for _, name := range r.Damaged {
		shown.Altered = append(shown.Altered, Condition(warncode.ReplicaSnapshotAltered, phrase.Of(name), nil,
			"the older snapshot %s keeps its unreadable files, and restores avoid it. The newest is intact.", phrase.Snapshot(name)))
	}
	for _, s := range r.Modified {
		shown.Altered = append(shown.Altered, Condition(warncode.ReplicaSnapshotAltered, phrase.Of(s.Name),
			hint.List{hint.Shell("sudo btrfs subvolume delete %s", s.Path).Intro("when you no longer need it")},
			"the older snapshot %s changed after it was received: %s. The newest is intact.", phrase.Snapshot(s.Name), s.Problem))
	}
	return shown
}
