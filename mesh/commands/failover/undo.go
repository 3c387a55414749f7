package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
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
		p.Step("asking %s", home.Name)
		_, unreachable := svc.Inventory.Ask(ctx, home.ID)
		trees, err := svc.selectStandIns(ctx, home, names)
		if err != nil {
			return revert.Changes{}, err
		}
		if unreachable != nil {
			return revert.Changes{}, svc.Contact.Explainer(home.ID, state.Task{}).Explain(unreachable)
		}
		var result revert.Changes
		for _, tree := range trees {
			whole := tree[0].share
			p.Step("%s: ending the failover", whole.Name)
			change := revert.Change{Share: whole.Name, Pool: whole.PoolName, Nested: len(tree) - 1, Unchanged: whole.IsUndone()}
			if !change.Unchanged {
				change.Err = svc.undoTree(ctx, tree, home, &change, dry)
			}
			result.Shares = append(result.Shares, change)
		}
		return result, result.Failure()
	})
}

// standIn is a local subvolume that stands in for one on another appliance. It may have been deleted.
type standIn struct {
	share     *sharetree.Share
	subvolume btrfs.UUID         // of share, or a promoted one that it has replaced
	replica   *inventory.Replica // that was promoted to it, or nil
	task      inventory.Task     // to its home; zero if it has none
}

// selectStandIns returns the subvolumes of each requested share, outermost first.
func (svc *Service) selectStandIns(ctx context.Context, home state.Peer, names []string) ([][]standIn, error) {
	tree, err := svc.rescan(ctx, home)
	if err != nil {
		return nil, err
	}
	groups, err := toUndo(tree, svc.Me, home, names)
	if err != nil {
		return nil, err
	}
	replicas, err := svc.Inventory.ListInPools(ctx)
	if err != nil {
		return nil, fmt.Errorf("list replicas: %w", err)
	}
	promoted := map[btrfs.UUID]*inventory.Replica{}
	for _, r := range seq.Filter(replicas.Items, func(r inventory.Replica) bool { return r.Promoted != nil }) {
		promoted[r.Promoted.UUID] = &r
	}
	all := make([][]standIn, len(groups))
	for i, group := range groups {
		for _, s := range group {
			var back inventory.Task
			if homeward := preferring(s.TasksTo(home.ID), func(t inventory.Task) bool { return t.Phase != task.Archived }); len(homeward) > 0 {
				back = homeward[0]
			}
			all[i] = append(all[i], standIn{s, s.Subvolume, promoted[s.Subvolume], back})
			for _, former := range seq.Filter(back.Former, func(former btrfs.UUID) bool { return promoted[former] != nil }) {
				all[i] = append(all[i], standIn{share: s, subvolume: former, replica: promoted[former]})
			}
		}
	}
	return all, nil
}

// undoTree ends the failover of one share.
func (svc *Service) undoTree(
	ctx context.Context, tree []standIn, home state.Peer, change *revert.Change, dry bool,
) error {
	root := tree[0].share
	if _, exists := root.Original(); !exists {
		return problem.Errorf(problem.CodeShareNotFound, "%s has lost or given up %s, so it would be live nowhere.", home.Name, root.Name).
			Hint(svc.adviser().HandOver([]*sharetree.Share{root}, home.ID, false).Intro("to move it there"))
	}
	pool, leave, err := svc.Pools.Writable(ctx, root.Pool, root.PoolName)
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
	unsent := unsentParts(live, home.Name)
	hasWork := len(unsent) > 0
	change.Notices = unsent
	change.StaysWritable = live[0].StaysWritable()
	if !dry {
		if err := svc.standDown(ctx, pool, tree, live); err != nil {
			return fmt.Errorf("end the failover of %s: %w", root.Name, err)
		}
	}
	for i, s := range slices.Backward(tree) {
		notices, err := workLeftIn(ctx, pool, s, live[i])
		if err != nil {
			return err
		}
		hasWork = hasWork || slices.ContainsFunc(notices, finding.Is[finding.WorkLeft])
		change.Notices = append(change.Notices, notices...)
		original, _ := s.share.Original()
		switch {
		case i == 0 && original.IsInHandover():
			change.Notices = append(change.Notices, finding.Of(finding.HomeHandedOver{
				Appliance: home.Name, Operand: original.From.Operand(),
			}))
		case original.IsStopped():
			change.Notices = append(change.Notices, finding.Of(finding.HomeStopped{Appliance: home.Name, Task: original.Name}))
		}
	}
	if dry || hasWork {
		return nil
	}
	return svc.noteWorkLeft(root, time.Time{})
}

// noteWorkLeft stores the time at which a share stood down with work of its own, or zero. One without a task has no record.
func (svc *Service) noteWorkLeft(whole *sharetree.Share, at time.Time) error {
	if len(whole.Tasks) == 0 {
		return nil
	}
	if err := svc.Tasks.NoteWorkLeft(whole.Tasks[0].Name, at); err != nil {
		return fmt.Errorf("record the work in %s: %w", whole.Name, err)
	}
	return nil
}

// idleSubvolume returns a subvolume, or zero if it is gone. It fails if the subvolume cannot be made read-only now. t is
// one of its tasks, or zero.
func idleSubvolume(ctx context.Context, pool *pools.Pool, uuid btrfs.UUID, t inventory.Task) (btrfs.Share, error) {
	if t.Drift == inventory.Reverting || t.Drift == inventory.RolledBack {
		return btrfs.Share{}, problem.Errorf(problem.CodeShareInUse, "%s is being restored.", t.ShareName).Hint(hint.Sync)
	}
	live, err := pool.ShareByUUID(ctx, uuid)
	if errors.Is(err, fs.ErrNotExist) {
		return btrfs.Share{}, nil
	}
	if err != nil {
		return btrfs.Share{}, fmt.Errorf("find subvolume %s: %w", uuid, err)
	}
	err = revert.CheckIdle(ctx, pool, live, "")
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
	if err := svc.noteWorkLeft(tree[0].share, svc.Now()); err != nil { // until the comparison shows that there is none
		return err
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
func workLeftIn(ctx context.Context, pool *pools.Pool, s standIn, live btrfs.Share) ([]finding.Notice, error) {
	if live.UUID.IsZero() {
		if s.task.Remnant == "" {
			return nil, nil
		}
		return []finding.Notice{{Finding: finding.RemnantLeft{Name: s.share.Name, Task: s.task.Name, Snapshot: s.task.Remnant}}}, nil
	}
	left := finding.WorkLeft{Path: cmp.Or(live.Path, live.Name)}
	if s.replica == nil {
		return []finding.Notice{{Finding: left}}, nil
	}
	files, err := pool.PlanRevert(ctx, inplace.RevertRequest{Share: live, To: s.replica.Newest().UUID, Keep: live.Nested})
	if errors.As(err, new(*inplace.NestedConflictError)) {
		return []finding.Notice{{Finding: left}}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("compare %s with its replica: %w", live.Name, err)
	}
	left.Count = int(files.Replaced + files.Removed)
	if left.Count == 0 {
		return nil, nil
	}
	return []finding.Notice{{Finding: left}}, nil
}
