package apiview

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/space"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/sharecount"
)

// PoolSpace converts the use of a pool.
func (svc *Service) PoolSpace(p space.Pool, now time.Time) control.PoolSpace {
	shown := control.PoolSpace{
		Appliance: p.Appliance, Self: p.Appliance == svc.Name(), Pool: p.Name, SizeBytes: int64(p.Total), FreeBytes: int64(p.Free),
		MarginBytes: int64(p.Margin), OtherBytes: int64(p.Other), Trend: string(p.Forecast.Trend),
		GrowthBytesPerDay: p.Forecast.BytesPerDay, MissingBytes: int64(p.Relief.Missing), Uses: []control.SpaceUse{},
	}
	shown.FullAt = p.Forecast.FullAt(now)
	for _, step := range p.Relief.Steps {
		shown.Relief = append(shown.Relief, svc.spaceOption(step.Subject, step.Option))
	}
	for _, h := range p.Holdings {
		shown.Uses = append(shown.Uses, svc.SpaceUse(h))
	}
	ArrangeUses(shown)
	return shown
}

// SpaceUse converts a holding.
func (svc *Service) SpaceUse(h space.Holding) control.SpaceUse {
	use := control.SpaceUse{
		Name: h.Name, Kind: string(h.Kind), Snapshots: int64(h.Snapshots), UsedBytes: int64(h.Bytes), SharedBytes: int64(h.Shared),
		HeldBy: []control.SpaceHold{}, Options: []control.SpaceOption{}, ExpiresAt: h.Expires,
	}
	for _, held := range h.Held {
		use.HeldBy = append(use.HeldBy, control.SpaceHold{Reason: string(held.Reason), Bytes: int64(held.Bytes)})
	}
	for _, option := range h.Options {
		if converted := svc.spaceOption(h.Name, option); !converted.Command.IsZero() { // a later release may have more actions
			use.Options = append(use.Options, converted)
		}
	}
	return use
}

func (svc *Service) spaceOption(subject string, o space.Option) control.SpaceOption {
	shown := control.SpaceOption{Action: string(o.Action), Snapshot: o.Snapshot, Snapshots: int64(o.Snapshots), FreesBytes: int64(o.Frees)}
	shown.Subject = subject
	shown.TakenAt = o.Taken
	shown.Unsent = int64(o.Unsent)
	taken := o.Taken.In(svc.Zone()).Format("2006-01-02 15:04")
	switch o.Action {
	case space.DeleteOld:
		shown.Text = fmt.Sprintf("%s of %s before %s", quantity.Count(shown.Snapshots, "snapshot"), subject, taken)
		if o.Unsent > 0 {
			shown.Text += fmt.Sprintf(", %d of them unsent", o.Unsent)
		}
		if o.DeletedFiles {
			shown.Text += ", and the files that were deleted by then"
		}
		shown.Command = deleteBefore(subject, o.Snapshot)
	case space.DeletePinned:
		shown.Text = fmt.Sprintf("the pinned snapshot of %s from %s", subject, taken)
		shown.Command = hint.SnapshotUnpin.For(subject, o.Snapshot).Then(hint.SnapshotDelete.For(subject, o.Snapshot))
	case space.DeleteReplica:
		shown.Text = "the whole replica " + subject + ", if it is no longer needed"
		shown.Command = hint.ReplicaDelete.For(subject)
	case space.DeleteShare:
		shown.Text = "the read-only share " + subject + " and its snapshots; see \"Clean up\" in the manual's page on failover"
		shown.Command = hint.SnapshotList.For(subject)
	}
	return shown
}

func deleteBefore(subject, snapshot string) hint.Hint {
	return hint.SnapshotDelete.For(subject).With("--before", snapshot)
}

// maxReliefHints limits the deletions in a warning. btrmesh space lists them all.
const maxReliefHints = 3

// ReliefHints returns the hints for a pool that lacks space, least destructive first. One hint has all deletions, because
// only together do they free enough.
func ReliefHints(r space.Relief) hint.List {
	inspect := hint.Space
	switch {
	case r.Missing == 0:
		return hint.List{inspect}
	case len(r.Steps) == 0:
		return hint.List{inspect.Remark(quantity.Size(r.Missing) + " are missing, and deleting old snapshots is not enough")}
	case len(r.Steps) > maxReliefHints:
		return hint.List{inspect.Remark(fmt.Sprintf("lists all %d deletions that are needed", len(r.Steps)))}
	}
	var deletions hint.List
	for _, step := range r.Steps {
		deletions = append(deletions, deleteBefore(step.Subject, step.Snapshot))
	}
	return hint.List{inspect, hint.All(deletions...).Remark("frees about " + quantity.Size(r.Frees()))}
}

// ArrangeUses sets PartOf in the uses of a pool, and puts the largest first.
func ArrangeUses(pool control.PoolSpace) {
	sharetree.MarkParts(pool.Uses, func(use *control.SpaceUse) (string, string, *string) {
		s := sharecount.OfUse(pool.Pool, *use)
		return s.Pool, s.Name, &use.PartOf
	})
	slices.SortStableFunc(pool.Uses, func(a, b control.SpaceUse) int { return cmp.Compare(b.UsedBytes, a.UsedBytes) })
}
