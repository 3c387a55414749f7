package failover

import (
	"context"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/source"
	"btrmesh/state"
)

// Leave returns the work of ending a failover for good, on the appliance that had the shares first. They become
// read-only and their tasks stop. No shares mean all that the target has taken over.
func (svc *Service) Leave(req HandoverRequest) revert.Work {
	job := revert.NewJob("leave", revert.NamesOf(req.Shares), req.Target.ID)
	return svc.Reverts.NewWork(job, func(ctx context.Context, p restore.Progress, dry bool) (revert.Changes, error) {
		done, err := svc.Reverts.TakeTurn(ctx, p, dry)
		if err != nil {
			return revert.Changes{}, err
		}
		defer done()
		p.Step("asking %s", req.Target.Name)
		trees, err := svc.selectTakenOver(ctx, req)
		if err != nil {
			return revert.Changes{}, err
		}
		var result revert.Changes
		for _, tree := range trees {
			p.Step("%s: ending the failover", tree[0].ShareName)
			change := revert.Change{Share: tree[0].ShareName, Pool: tree[0].PoolName, Nested: len(tree) - 1}
			change.Err = svc.leaveTree(ctx, tree, &change, dry)
			result.Shares = append(result.Shares, change)
		}
		return result, result.Failure()
	})
}

// selectTakenOver returns the links to the target of the requested shares, each followed by those of its parts.
func (svc *Service) selectTakenOver(ctx context.Context, req HandoverRequest) ([][]sharetree.Link, error) {
	for _, id := range []certs.ID{svc.Me, req.Target.ID} {
		if _, err := svc.Inventory.Ask(ctx, id); err != nil {
			return nil, svc.Contact.Explainer(id, state.Task{}).Explain(err)
		}
	}
	return toLeave(svc.treeWith(req.Target), svc.Me, req)
}

func errNotTakenOver(target, share string) error {
	return problem.Errorf(problem.CodeShareNotFound, "%s has not taken over %s.", target, share).
		Fact("%s follows a failover", phrase.Option("--for-good", "leaving for good")).Hint(hint.Status)
}

// leaveTree ends the failover of one share.
func (svc *Service) leaveTree(ctx context.Context, tree []sharetree.Link, change *revert.Change, dry bool) error {
	if err := svc.checkStandInHasCopy(tree[0]); err != nil {
		return err
	}
	pool, leave, err := svc.Pools.Writable(ctx, tree[0].Pool, tree[0].PoolName)
	if err != nil {
		return err
	}
	defer leave()
	members := make([]source.Subvolume, len(tree))
	for i, t := range tree {
		members[i].Task, err = state.Read(svc.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(t.Name) })
		if err != nil {
			return err
		}
		if members[i].Share, err = idleSubvolume(ctx, pool, t.Share.Subvolume, t.Task); err != nil {
			return err
		}
	}
	change.Path = members[0].Share.Path
	change.StaysWritable = members[0].Share.StaysWritable()
	change.Unchanged = tree[0].HasStoodDown() && members[0].Share.IsFrozen()
	switch {
	case change.Unchanged:
	case !dry:
		if err := svc.retire(ctx, pool, members); err != nil {
			return err
		}
	case svc.mayHaveUnsentWork(ctx, members):
		change.Notices = []finding.Notice{{Finding: finding.UnsentWorkLeft{Appliance: svc.Peers.NameOf(tree[0].Target)}}}
	}
	left, err := svc.leftBehind(ctx, pool, members)
	change.Notices = append(change.Notices, left...)
	return err
}

// retire changes the role of a share first and makes it read-only last. In between, status warns that it is still writable.
func (svc *Service) retire(ctx context.Context, pool *pools.Pool, members []source.Subvolume) error {
	for _, m := range members {
		if err := svc.Tasks.StandDown(m.Share.UUID, m.Task.Target); err != nil {
			return err
		}
	}
	if err := svc.pinUnsentWork(ctx, pool, members); err != nil {
		return err
	}
	for _, m := range slices.Backward(members) {
		if err := pool.Freeze(ctx, m.Share); err != nil {
			return fmt.Errorf("make %s read-only: %w", m.Share.Name, err)
		}
	}
	return svc.pinUnsentWork(ctx, pool, members) // clients may have written meanwhile
}

// checkStandInHasCopy fails if the share that took over from that of t has no copy, so that its loss would leave no live one.
func (svc *Service) checkStandInHasCopy(t sharetree.Link) error {
	if l, _ := sharetree.Of(svc.Inventory.Current()).LinkOf(t.Task); l.From != nil && l.HeirHasCopy() { // any member may have it
		return nil
	}
	standIn := svc.Peers.NameOf(t.Target)
	return problem.Errorf(problem.CodeReplicaNotFound, "%s on %s has no copy yet.", t.ShareName, standIn).
		Hint(hint.PoolAllow.For(t.PoolName, standIn)).Hint(hint.Sync.On(standIn))
}

func (svc *Service) mayHaveUnsentWork(ctx context.Context, members []source.Subvolume) bool {
	return slices.ContainsFunc(members, func(m source.Subvolume) bool {
		conflicts, err := svc.Tasks.Conflicts(ctx, m.Task)
		return err != nil || conflicts.Count > 0 // there may be no base to compare with
	})
}

// pinUnsentWork pins a share if it may have changes that its target lacks. It makes the pinned snapshots the Base of the
// tasks in members, so that another call looks only for later changes.
func (svc *Service) pinUnsentWork(ctx context.Context, pool *pools.Pool, members []source.Subvolume) error {
	if !svc.mayHaveUnsentWork(ctx, members) {
		return nil
	}
	pin := model.Pin{Kind: model.PinManual, Note: model.NoteSavedState + "end of the failover", CreatedAt: svc.Now()}
	err := svc.Source.Save(ctx, pool, members, pin, func(taken []btrfs.Snapshot) error {
		for i, snap := range taken {
			members[i].Task.Base = snap.Origin
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("pin the unsent changes: %w", err)
	}
	return nil
}

// leftBehind names the data of a share that only this appliance may have: its saved states, and the parts that were not sent.
func (svc *Service) leftBehind(ctx context.Context, pool *pools.Pool, members []source.Subvolume) ([]finding.Notice, error) {
	root := members[0]
	standIn := svc.Peers.NameOf(root.Task.Target)
	taken, err := svc.Catalog.In(pool).TakenOf(ctx, root.Share.UUID)
	if err != nil {
		return nil, fmt.Errorf("list the snapshots of %s: %w", root.Share.Name, err)
	}
	var notices []finding.Notice
	for _, e := range slices.Backward(taken) {
		if slices.ContainsFunc(e.Pins, model.Pin.SavesState) {
			notices = append(notices, finding.Of(finding.UnsentWorkLeft{Task: root.Task.Name, Snapshot: e.Name, Appliance: standIn}))
		}
	}
	var sent []btrfs.Share
	for _, m := range members {
		sent = append(sent, m.Share)
	}
	return append(notices, unsentParts(sent, standIn)...), nil
}

// unsentParts returns a notice if the first of some subvolumes has parts besides the others.
func unsentParts(sent []btrfs.Share, heir string) []finding.Notice {
	var unsent []string
	for _, rel := range sent[0].Nested {
		name := path.Join(sent[0].Name, rel)
		if !slices.ContainsFunc(sent, func(s btrfs.Share) bool { return s.Name == name }) {
			unsent = append(unsent, name)
		}
	}
	if len(unsent) == 0 {
		return nil
	}
	return []finding.Notice{{Finding: finding.UnsentPartsLeft{Parts: unsent, Appliance: heir}}}
}
