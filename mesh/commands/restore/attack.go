package restore

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/finding"
)

const attackedPinDuration = 30 * 24 * time.Hour

// passOverAttack replaces the newest snapshot of each subvolume by its last readable one, while an alarm has evidence of an attack.
// The parts of an attacked share return to the same time, because they may have too few unreadable files for an alarm.
func (o *Order) passOverAttack(newest Choice) Choice {
	if newest.Named || o.Snapshot.IsLiteral || o.Purpose == ForTest || o.Purpose == ForRollback {
		return newest
	}
	c := newest
	attacked := map[string]model.Snapshot{}
	if good, until, found := o.Finder.lastReadable(newest.Root); found {
		attacked["."] = newest.Root
		c = o.completeUntil(Choice{Root: good, Named: true}, until)
	}
	for i, part := range c.Parts {
		if part.State != nesting.Found {
			continue
		}
		if good, _, found := o.Finder.lastReadable(part.Snapshot); found {
			attacked[part.Path] = part.Snapshot
			c.Parts[i].Snapshot = good
			c.Parts[i].Passed = ""
		}
	}
	c.attacked = attacked
	return c
}

// lastReadable returns the last intact snapshot before the latest open attack whose results s has. until is when the share was
// last known to be in that state.
func (f *Finder) lastReadable(s model.Snapshot) (good model.Snapshot, until time.Time, found bool) {
	history := f.HistoryOf(s.Share, f.TasksOf(s))
	attacks := seq.Filter(f.massChangesBefore(s, history), func(b Bound) bool { return b.HasEvidence() && f.isOpen(b, s) })
	if len(attacks) == 0 {
		return model.Snapshot{}, time.Time{}, false
	}
	last := slices.MaxFunc(attacks, func(a, b Bound) int { return a.Raised().Compare(b.Raised()) })
	pinned := firstPinned(history, seq.Filter(attacks, func(b Bound) bool { return last.Raised().Sub(b.Raised()) <= model.IncidentGap }))
	for i, candidate := range slices.Backward(history) {
		isUsable := candidate.IsIntact() && !candidate.Provenance.Unfinished
		if !isUsable || (candidate.Name != pinned && !isEarlierIn(history, candidate.Name, pinned)) {
			continue
		}
		if candidate.Name == pinned && i+1 < len(history) {
			until = history[i+1].Taken.Add(-time.Nanosecond)
		}
		return candidate, until, true
	}
	return model.Snapshot{}, time.Time{}, false
}

// isOpen reports whether the owner has neither accepted an alarm about the subvolume of s, nor brought its folder back.
func (f *Finder) isOpen(b Bound, s model.Snapshot) bool {
	var others []model.Alarm
	for _, c := range f.Reported().CopiesOf(s.Share) {
		if slices.ContainsFunc(c.Accepted, b.Overlaps) {
			return false
		}
		others = append(others, seq.Filter(c.Alarms, b.Overlaps)...)
	}
	for _, t := range f.Reported().TasksOf(f.me) {
		if slices.ContainsFunc(t.Settled, b.Overlaps) {
			return false
		}
		others = append(others, seq.Filter(t.Alarms, b.Overlaps)...)
	}
	return !b.IsUndone(append(others, b.Alarm))
}

// isDeliberate reports whether the snapshot of the subvolume at a path was chosen over any newer one.
func (c Choice) isDeliberate(at string) bool {
	_, isAttacked := c.attacked[at]
	return c.Named || isAttacked
}

// PinAttacked pins the newest snapshots that c passes over, if o replaces the share. They may have readable work. The next run could
// delete them, so the call belongs between fetching the share and publishing it. The share matters more, so a failure is only a notice.
func (o *Order) PinAttacked(ctx context.Context, c Choice) (results []finding.Notice) {
	if o.Purpose == ForCopy && !o.takesOwnName() {
		return nil
	}
	now := o.Now()
	pin := model.Pin{
		Kind: model.PinManual, Note: "newest state after an attack", CreatedAt: now, Until: now.Add(attackedPinDuration), Local: true,
	}
	for _, part := range c.Subvolumes() {
		newest, isAttacked := c.attacked[part.Path]
		if !isAttacked {
			continue
		}
		result := finding.Of(finding.AttackedStatePinned{Snapshot: newest.Name, Until: pin.Until})
		if err := o.pinWithParts(ctx, newest, pin); err != nil {
			result = finding.Of(finding.AttackedStateNotPinned{Snapshot: newest.Name, Problem: Reason(err)})
		}
		result.Part = PartName(part.Path)
		results = append(results, result)
	}
	return results
}
