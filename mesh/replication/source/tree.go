package source

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// A share is snapshotted together with the subvolumes nested in it that have a task to the same place. The
// snapshots have one name, join the backlog of each task, and are recorded as each other's parts.
//
// In a set that a policy made, any member starts this for all of them. A task made by hand starts it only
// for the subvolumes inside its share, so that a frequent inner task does not change the outer schedule.

// member is one subvolume of a tree, with the tasks that get its snapshot.
type member struct {
	share btrfs.Share
	tasks []state.Task
}

// tree is the subvolumes that are snapshotted together, outermost first. It is never empty.
type tree []member

// index returns the position of a subvolume, or -1.
func (tr tree) index(share btrfs.UUID) int {
	return slices.IndexFunc(tr, func(m member) bool { return m.share.UUID == share })
}

func (tr tree) shares() []btrfs.Share {
	shares := make([]btrfs.Share, len(tr))
	for i, m := range tr {
		shares[i] = m.share
	}
	return shares
}

// isInPolicySet reports whether a policy makes t take its snapshots together with other shares.
func isInPolicySet(t state.Task) bool { return !t.Set.IsZero() && lifecycle.PhaseOf(t) == task.Active }

// takesTogether reports whether a snapshot for t is also one for other. isPart says that the share of other is inside that of t.
func takesTogether(t, other state.Task, isPart bool) bool {
	isActive := func(t state.Task) bool { return lifecycle.PhaseOf(t) == task.Active && lifecycle.KindOf(t).OfShare() }
	if !isActive(t) || !isActive(other) || other.Pool != t.Pool {
		return false
	}
	samePolicySet := !t.Set.IsZero() && other.Set == t.Set && other.Policy == t.Policy
	samePlace := other.Target == t.Target && other.TargetPool == t.TargetPool
	return samePolicySet || (samePlace && isPart)
}

// companionsOf returns those of all that get a snapshot together with t, whose share has or had the given names. A task
// learns of a rename only at its next run.
func companionsOf(all []state.Task, t state.Task, names ...string) []state.Task {
	own := sharetree.OfNames(names)
	return seq.Filter(all, func(other state.Task) bool { return takesTogether(t, other, own.At(other.Share).Parent() != nil) })
}

// treeOf returns the tree that t snapshots, given its share. It omits the subvolumes that are gone, whose own
// runs report that.
func (svc *Service) treeOf(ctx context.Context, pool *pools.Pool, t state.Task, share btrfs.Share) (tree, error) {
	tr := tree{{share: share, tasks: []state.Task{t}}}
	if !mayHaveTree(t, share) {
		return tr, nil
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	record, err := shares.Get(svc.Store, t)
	if err != nil {
		return nil, err
	}
	live := sharetree.OfSubvolumes([]btrfs.Share{share})
	for _, other := range companionsOf(tasks, t, share.Name, record.Renamed.From) {
		if other.Name == t.Name {
			continue
		}
		found, err := svc.Catalog.In(pool).Find(ctx, other)
		if err != nil || !found.IsFollowedBy(other) {
			continue
		}
		isInside := live.At(found.Subvolume.Name).Parent() != nil
		if !isInside && (t.Set.IsZero() || other.Set != t.Set) {
			continue // it was moved out
		}
		if other, err = svc.Bind(other, found); err != nil {
			return nil, err
		}
		i := tr.index(found.Subvolume.UUID)
		if i < 0 {
			i = len(tr)
			tr = append(tr, member{share: found.Subvolume})
		}
		tr[i].tasks = append(tr[i].tasks, other)
	}
	slices.SortFunc(tr, func(a, b member) int { return cmp.Compare(a.share.Name, b.share.Name) })
	return tr, nil
}

// widestTreeOf is like treeOf, unless the requested run of an enclosing share is about to snapshot this one too. It
// then returns the tree of that share, so that the order of the two runs does not matter.
func (svc *Service) widestTreeOf(ctx context.Context, pool *pools.Pool, t state.Task, share btrfs.Share) (tree, error) {
	if isInPolicySet(t) || sharetree.IsAtTop(share) {
		return svc.treeOf(ctx, pool, t, share)
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	enclosing := seq.Filter(sharetree.OfTasks(tasks, t.Pool).At(t.Share).Around(), func(outer state.Task) bool {
		return !outer.RunRequested.IsZero() && outer.Failures == 0 && outer.Window == t.Window && takesTogether(outer, t, true)
	})
	for _, outer := range enclosing {
		found, err := svc.Catalog.In(pool).Find(ctx, outer)
		if err != nil || !found.IsBoundTo(outer) { // its own run deals with that
			continue
		}
		tr, err := svc.treeOf(ctx, pool, outer, found.Subvolume)
		if err != nil {
			return nil, err
		}
		isDue, err := tr.needsSnapshot(ctx, pool)
		if err != nil || (isDue && tr.index(share.UUID) >= 0) {
			return tr, err
		}
	}
	return svc.treeOf(ctx, pool, t, share)
}

// needsSnapshot reports whether a run of the outermost member would take snapshots: it has changed, or a member has none yet.
func (tr tree) needsSnapshot(ctx context.Context, pool *pools.Pool) (bool, error) {
	for i, m := range tr {
		taken, err := pool.SnapshotsOf(ctx, m.share.UUID)
		if err != nil {
			return false, err
		}
		if len(taken) == 0 {
			return true, nil
		}
		if i == 0 && !isUnchanged(ctx, pool, []*btrfs.SnapshotJob{{Share: m.share, Snapshot: taken[len(taken)-1]}}) {
			return true, nil
		}
	}
	return false, nil
}

// mayHaveTree reports false if t certainly snapshots only its own subvolume.
func mayHaveTree(t state.Task, share btrfs.Share) bool {
	return isInPolicySet(t) || len(share.Nested) > 0
}

// takeTurns keeps others from snapshotting the shares, or running their hooks, until done is called.
func (svc *Service) takeTurns(ctx context.Context, shares ...btrfs.Share) (done func(), err error) {
	var taken []func()
	done = func() {
		for _, end := range taken {
			end()
		}
	}
	slices.SortFunc(shares, func(a, b btrfs.Share) int { return bytes.Compare(a.UUID[:], b.UUID[:]) }) // trees overlap
	for _, share := range slices.CompactFunc(shares, func(a, b btrfs.Share) bool { return a.UUID == b.UUID }) {
		end, err := svc.shareTurns.Take(ctx, share.UUID)
		if err != nil {
			done()
			return nil, err
		}
		taken = append(taken, end)
	}
	return done, nil
}

// startFollowers requests the runs that relay the parts of a snapshot, before newer ones arrive.
func (s *sending) startFollowers() error {
	if !s.task.RelaysParts || s.task.Failures > 0 {
		return nil
	}
	defer s.svc.WakeUp()
	return s.svc.Store.Update(func(tx *state.Tx) error {
		tasks, err := tx.Tasks()
		if err != nil {
			return fmt.Errorf("read tasks: %w", err)
		}
		for _, t := range tasks {
			if !lifecycle.Follows(s.task, t) || !t.Enabled || t.Failures > 0 || !t.RunRequested.IsZero() {
				continue
			}
			t.RunRequested = s.run.Stored().Started
			if err := tx.PutTask(t); err != nil {
				return fmt.Errorf("request a run of %s: %w", t.Name, err)
			}
		}
		return nil
	})
}
