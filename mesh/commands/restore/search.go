package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// FindCopiesOf asks the places that should have copies of the shares of some tasks, or of the subvolumes in them,
// and all others that are online.
func (svc *Service) FindCopiesOf(ctx context.Context, pool *pools.Pool, asked ...state.Task) (*Finder, error) {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return nil, err
	}
	f := svc.NewFinder(ctx)
	f.tasks = slices.Clone(asked)
	for _, other := range table.Tasks {
		isAsked := slices.ContainsFunc(asked, func(t state.Task) bool { return t.Name == other.Name })
		if !isAsked && other.Pool == asked[0].Pool && lifecycle.KindOf(other).OfShare() {
			f.tasks = append(f.tasks, other)
		}
	}
	if err := svc.ReadOwn(ctx, f, pool); err != nil {
		return nil, err
	}
	expected := map[certs.ID]bool{}
	wanted := sharetree.OfTasks(asked, asked[0].Pool)
	isInside := func(other state.Task) bool { return wanted.At(other.Share).IsCovered() }
	for _, member := range f.TasksWhere(isInside) {
		expected[member.Target] = true
		for _, c := range svc.Inventory.Current().CopiesOf(member.ShareUUID) {
			expected[c.ID.Holder] = true
		}
	}
	appliances := []certs.ID{svc.Me}
	for _, m := range svc.Peers.Others() {
		if expected[m.ID] || svc.Peers.Get(m.ID).IsAlive() {
			appliances = append(appliances, m.ID)
		}
	}
	hurried := svc.askPromptly(ctx, f, appliances)
	if err := svc.addPromoted(hurried, f, table); err != nil {
		return nil, err
	}
	// The tasks' own replicas are tried first.
	isOwn := func(s *Shelf) bool { return slices.ContainsFunc(asked, s.IsWrittenBy) }
	slices.SortStableFunc(f.Shelves, func(a, b *Shelf) int { return seq.TrueFirst(isOwn(a), isOwn(b)) })
	return f, nil
}

// addPromoted adds the local replicas that have the history of the shares of f from before their failover or failback.
func (svc *Service) addPromoted(ctx context.Context, f *Finder, table shares.Table) error {
	replicas, err := svc.Inventory.ListInPools(ctx)
	if err != nil {
		return fmt.Errorf("list replicas: %w", err)
	}
	for _, r := range seq.Filter(replicas.Items, func(r inventory.Replica) bool { return r.ID.Source != svc.Me }) {
		c := svc.Inventory.Describe(r, svc.Now())
		i := slices.IndexFunc(f.tasks, func(t state.Task) bool { return svc.Inventory.Task(t).Of(table.Of(t)).Continues(c) })
		if i >= 0 {
			svc.AddLocal(f, r, r).continuedBy = f.tasks[i].ShareUUID
		}
	}
	return nil
}

// SiblingsOf returns all tasks of the subvolume of t.
func (f *Finder) SiblingsOf(t state.Task) []state.Task {
	return f.TasksWhere(func(other state.Task) bool { return other.ShareUUID == t.ShareUUID })
}

// checkSearch fails if no snapshot of a task's share was found, or if a place that was not searched could change the
// choice for a time. Rotating disks are never all present, so a place that may be away causes only a notice.
func (o *Order) checkSearch(history []model.Snapshot, chosen model.Snapshot, found bool) error {
	f := o.Finder
	t := *o.Task
	gaps := o.gapsOfShare(f, f.SiblingsOf(t), func(btrfs.UUID) bool { return false })
	hiding := o.gapsHidingCloser(history, chosen, slices.DeleteFunc(f.SiblingsOf(t), state.Task.MayBeAway))
	listHint := hint.SnapshotList.For(t.Name)
	switch {
	case len(gaps) > 0 && !found:
		e := problem.Errorf(problem.CodePeerUnreachable, "%s of %s was not found, and not every place could be searched.",
			describeWanted(o.Snapshot), t.Share)
		return WithGaps(e, gaps).Hint(listHint)
	case len(hiding) > 0:
		e := problem.Errorf(problem.CodePeerUnreachable, "the snapshots on %s cannot be listed. Give a snapshot by name.", hiding[0].Appliance)
		return WithGaps(e, hiding).Fact("the closest that was found is %s", chosen.Name).Hint(listHint)
	case found:
		return nil
	case !o.Snapshot.Before.IsZero():
		e := fail.NoSnapshotBefore(o.Snapshot.Text)
		if len(history) > 0 {
			e = e.Fact("the oldest is %s", history[0].Name)
		}
		return e
	case t.LocalOnly:
		return problem.Errorf(problem.CodeRunFailed, "%s has no intact snapshot %s, and no target to fetch it from.",
			t.Name, phrase.Snapshot(cmp.Or(o.Snapshot.Text, t.LastCommitted))).Hint(listHint)
	default:
		return fail.SnapshotNotFound(t.Name, o.Snapshot.Text, newestNames(history))
	}
}

func describeWanted(which Selector) phrase.Text {
	if which.IsNewest() {
		return "a snapshot"
	}
	return phrase.Sprintf("snapshot %s", phrase.Snapshot(which.Text))
}

// maxNamedSnapshots limits the snapshot names in an error.
const maxNamedSnapshots = 40

func newestNames(history []model.Snapshot) []string {
	var names []string
	for _, s := range slices.Backward(history) {
		if s.IsUnmodified() && len(names) < maxNamedSnapshots {
			names = append(names, s.Name)
		}
	}
	return names
}

// gapsHidingCloser returns the unsearched places of some tasks that may have a snapshot between chosen and the time of the order.
func (o *Order) gapsHidingCloser(history []model.Snapshot, chosen model.Snapshot, tasks []state.Task) []model.Gap {
	if o.Snapshot.Before.IsZero() || followsBases(history, chosen, tasks) {
		return nil
	}
	return o.gapsOfShare(o.Finder, tasks, func(btrfs.UUID) bool { return false })
}

// followsBases reports whether no target has acknowledged a snapshot after s.
func followsBases(history []model.Snapshot, s model.Snapshot, tasks []state.Task) bool {
	position := func(origin btrfs.UUID) int {
		return slices.IndexFunc(history, func(other model.Snapshot) bool { return other.Origin == origin })
	}
	return !slices.ContainsFunc(tasks, func(t state.Task) bool {
		base := position(t.Base)
		return !t.Base.IsZero() && (base < 0 || base > position(s.Origin))
	})
}

// gapsOfShare returns the gaps in the places that have copies from the given tasks, except for the places
// whose newest snapshot isKnown accepts.
func (svc *Service) gapsOfShare(f *Finder, tasks []state.Task, isKnown func(origin btrfs.UUID) bool) []model.Gap {
	var gaps []model.Gap
	inv := svc.Inventory.Current()
	for _, t := range tasks {
		hasNothingElse := t.Base.IsZero() || (isKnown(t.Base) && (t.Begun.IsZero() || isKnown(t.Begun)))
		if !t.LocalOnly && !hasNothingElse {
			gaps = append(gaps, f.GapsAt(t.Target, t.TargetPool)...)
		}
		for _, c := range inv.CopiesOf(t.ShareUUID) {
			if c.ID.Source != svc.Me && !isKnown(c.Snapshot) {
				gaps = append(gaps, f.GapsAt(c.ID.Holder, c.PoolName)...)
			}
		}
	}
	return SortGaps(gaps)
}
