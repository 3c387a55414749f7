package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/commands/restore"
	"btrmesh/mesh/internal/commands/revert"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// UndoFailover returns the work of ending a failover without a failback. The shares become read-only with whatever was
// written to them, and their home resumes its replication. No names mean all shares that stand in for home.
func (svc *Service) UndoFailover(home state.Peer, names []string) revert.Work {
	job := revert.NewJob("undo", names, home.ID)
	return svc.Reverts.NewWork(job, func(ctx context.Context, p restore.Progress, dry bool) (revert.Changes, error) {
		done, err := svc.Reverts.TakeTurn(ctx, p, dry)
		if err != nil {
			return revert.Changes{}, err
		}
		defer done()
		trees, err := svc.selectStandIns(ctx, home, names)
		if err != nil {
			return revert.Changes{}, err
		}
		p.Step("asking %s", home.Name)
		report, err := svc.Inventory.Ask(ctx, home.ID)
		if err != nil {
			return revert.Changes{}, svc.Contact.Explainer(home.ID, state.Task{}).Explain(err)
		}
		var result revert.Changes
		for _, tree := range trees {
			p.Step("%s: ending the failover", tree[0].name)
			change := revert.Change{Share: tree[0].name, Pool: tree[0].pool.Name, Nested: len(tree) - 1, Unchanged: tree[0].isUndone}
			if !change.Unchanged {
				change.Err = svc.undoTree(ctx, tree, home, report, &change, dry)
			}
			result.Shares = append(result.Shares, change)
		}
		return result, result.Failure()
	})
}

// standIn is a local subvolume that stands in for one on another appliance. It may have been deleted.
type standIn struct {
	name      string
	subvolume btrfs.UUID
	id        btrfs.UUID
	pool      pools.View
	replica   *inventory.Replica // that was promoted to it, or nil
	task      inventory.Task     // to its home; zero if it has none
	isUndone  bool
}

// selectStandIns returns the requested shares, each followed by its parts.
func (svc *Service) selectStandIns(ctx context.Context, home state.Peer, names []string) ([][]standIn, error) {
	all, err := svc.standInsFor(ctx, home.ID)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b standIn) int {
		return cmp.Or(cmp.Compare(a.name, b.name), seq.TrueFirst(b.isUndone, a.isUndone))
	})
	var trees [][]standIn
	for _, s := range all {
		i := slices.IndexFunc(trees, func(tree []standIn) bool {
			return tree[0].pool.UUID == s.pool.UUID && nesting.Contains(tree[0].name, s.name) && (s.isUndone || !tree[0].isUndone)
		})
		switch {
		case i < 0:
			trees = append(trees, []standIn{s})
		case !s.isUndone:
			trees[i] = append(trees[i], s)
		}
	}
	for _, name := range names {
		if !slices.ContainsFunc(trees, func(tree []standIn) bool { return tree[0].name == name }) {
			return nil, control.Errorf(control.CodeShareNotFound, "%s is not a whole share that stands in for %s.", name, home.Name).
				Hint("btrmesh status")
		}
	}
	if len(trees) == 0 {
		return nil, control.Errorf(control.CodeShareNotFound, "no share stands in for %s.", home.Name).Hint("btrmesh status")
	}
	return seq.Filter(trees, func(tree []standIn) bool { return len(names) == 0 || slices.Contains(names, tree[0].name) }), nil
}

// standInsFor includes the promoted subvolumes that have no task yet. It omits those that a failback has taken home.
func (svc *Service) standInsFor(ctx context.Context, home certs.ID) ([]standIn, error) {
	report, err := svc.Inventory.Ask(ctx, svc.Me)
	if err != nil {
		return nil, err
	}
	replicas, err := svc.Inventory.ListInPools(ctx)
	if err != nil {
		return nil, fmt.Errorf("list replicas: %w", err)
	}
	var all []standIn
	promoted := map[btrfs.UUID]*inventory.Replica{}
	for _, r := range seq.Filter(replicas.Items, func(r inventory.Replica) bool { return r.ID.Source == home && r.Promoted != nil }) {
		promoted[r.Promoted.UUID] = &r
		if !slices.ContainsFunc(report.Tasks, func(t inventory.Task) bool { return t.Share.Subvolume == r.Promoted.UUID }) {
			all = append(all, standIn{name: r.Promoted.Share, subvolume: r.Promoted.UUID, id: r.NewestEntry().ShareID(), pool: r.Pool, replica: &r})
		}
	}
	for _, t := range report.Tasks {
		replica := promoted[t.Share.Subvolume]
		hasReturned := t.Role == shares.HandedOver && replica == nil
		if t.StandIn && t.Target == home && !hasReturned {
			all = append(all, standIn{
				name: t.ShareName, subvolume: t.Share.Subvolume, id: t.ID, pool: svc.Pools.Of(t.Pool, t.PoolName),
				replica: replica, task: t, isUndone: t.Role == shares.Copy && replica == nil && !t.StillWritable,
			})
		}
	}
	return all, nil
}

// originalOf returns the task with which a report's appliance sent the share of s here, if it still has that share.
func (svc *Service) originalOf(s standIn, report inventory.Report) (inventory.Task, bool) {
	for _, t := range report.Tasks {
		isSame := t.ID == s.id || t.ShareName == s.name
		if s.replica != nil {
			isSame = t.Route() == s.replica.Route()
		}
		if t.Target == svc.Me && isSame && t.CanResume() {
			return t, true
		}
	}
	return inventory.Task{}, false
}

// undoTree ends the failover of one share.
func (svc *Service) undoTree(
	ctx context.Context, tree []standIn, home state.Peer, report inventory.Report, change *revert.Change, dry bool,
) error {
	root := tree[0]
	if _, exists := svc.originalOf(root, report); !exists {
		return control.Errorf(control.CodeShareNotFound, "%s has lost or given up %s, so it would be live nowhere.", home.Name, root.name).
			Hint(shell.Command("to move it there: sudo btrmesh handover %s --to %s", root.name, home.Name))
	}
	pool, leave, err := svc.Pools.Writable(ctx, root.pool.UUID, root.pool.Name)
	if err != nil {
		return err
	}
	defer leave()
	live := make([]btrfs.Share, len(tree))
	for i, s := range tree {
		if live[i], err = idleSubvolume(ctx, pool, s.subvolume, s.task); err != nil {
			return err
		}
	}
	change.Path = live[0].Path
	change.Notices = append(unsentParts(live, home.Name), svc.FreezeNotices(live[0])...)
	if !dry {
		if err := svc.standDown(ctx, pool, tree, live); err != nil {
			return fmt.Errorf("end the failover of %s: %w", root.name, err)
		}
	}
	for i, s := range slices.Backward(tree) {
		notices, err := workLeftIn(ctx, pool, s, live[i])
		if err != nil {
			return err
		}
		change.Notices = append(change.Notices, notices...)
		original, _ := svc.originalOf(s, report)
		isOldRelease := original.ID.IsZero() && original.Phase == task.Retired
		switch {
		case i == 0 && original.Phase.InHandover():
			change.Notices = append(change.Notices, restore.Notice{Kind: restore.HomeHandedOver, Appliance: home.Name, Task: original.Name})
		case isOldRelease || original.Role == shares.Copy:
			change.Notices = append(change.Notices, restore.Notice{Kind: restore.HomeStopped, Appliance: home.Name, Task: original.Name})
		}
	}
	return nil
}

// idleSubvolume returns a subvolume, or zero if it is gone. It fails if the subvolume cannot be made read-only now. t is
// one of its tasks, or zero.
func idleSubvolume(ctx context.Context, pool *pools.Pool, uuid btrfs.UUID, t inventory.Task) (btrfs.Share, error) {
	if t.Drift == inventory.Reverting || t.Drift == inventory.RolledBack {
		return btrfs.Share{}, control.Errorf(control.CodeShareInUse, "%s is being restored.", t.ShareName).Hint("sudo btrmesh sync")
	}
	live, err := pool.ShareByUUID(ctx, uuid)
	if errors.Is(err, fs.ErrNotExist) {
		return btrfs.Share{}, nil
	}
	if err != nil {
		return btrfs.Share{}, fmt.Errorf("find subvolume %s: %w", uuid, err)
	}
	err = pool.CheckIdle(ctx, live)
	if busy, isBusy := errors.AsType[*btrfs.InUseError](err); isBusy {
		return btrfs.Share{}, revert.ExplainInUse(live.Name, busy)
	}
	return live, err
}

// standDown changes the role of a share first and makes it read-only last, like retire. live corresponds to tree.
func (svc *Service) standDown(ctx context.Context, pool *pools.Pool, tree []standIn, live []btrfs.Share) error {
	for i, s := range tree {
		var home certs.ID
		if !live[i].UUID.IsZero() {
			home = s.task.Target
		}
		if err := svc.Tasks.StandDown(s.subvolume, home); err != nil {
			return err
		}
	}
	for i, s := range slices.Backward(tree) {
		if !live[i].UUID.IsZero() {
			if err := pool.Freeze(ctx, live[i]); err != nil {
				return err
			}
		}
		if s.replica != nil {
			if err := pool.EndPromotion(ctx, s.replica.Replica); err != nil {
				return err
			}
		}
	}
	return nil
}

// workLeftIn returns a notice if a stand-in has, or may have had, files that its home lacks.
func workLeftIn(ctx context.Context, pool *pools.Pool, s standIn, live btrfs.Share) ([]restore.Notice, error) {
	if live.UUID.IsZero() {
		if s.task.Remnant == "" {
			return nil, nil
		}
		return []restore.Notice{{Kind: restore.RemnantLeft, Names: []string{s.name}, Task: s.task.Name, Snapshot: s.task.Remnant}}, nil
	}
	notice := restore.Notice{Kind: restore.WorkLeft, Names: []string{cmp.Or(live.Path, live.Name)}}
	if s.replica == nil {
		return []restore.Notice{notice}, nil
	}
	files, err := pool.PlanRevert(ctx, btrfs.RevertRequest{Share: live, To: s.replica.Newest().UUID, Keep: live.Nested})
	if errors.As(err, new(*btrfs.NestedConflictError)) {
		return []restore.Notice{notice}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("compare %s with its replica: %w", live.Name, err)
	}
	notice.Count = int(files.Replaced + files.Removed)
	if notice.Count == 0 {
		return nil, nil
	}
	return []restore.Notice{notice}, nil
}
