package recovery

import (
	"context"
	"fmt"
	"path"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// recoverShare stores the tasks of s, disabled, restores the share, and gives each task a parent.
func (r *recovering) recoverShare(ctx context.Context, s *lostShare) error {
	if disk, isReplaced := r.replacementOf(ctx, s.pool); isReplaced {
		return fmt.Errorf("the disk at %s becomes pool %s only with your consent", disk.Path, disk.Name)
	}
	view, err := r.Pools.Claim(ctx, s.pool, false)
	if err != nil {
		return err
	}
	pool, leave, err := r.Pools.Writable(ctx, view.UUID, view.Name)
	if err != nil {
		return err
	}
	defer leave()
	members := []*lostShare{s}
	for _, inner := range r.plan.shares {
		if inner.outer == s {
			members = append(members, inner)
		}
	}
	for _, member := range members {
		if err := r.storeTasks(member, view); err != nil {
			return err
		}
	}
	if s.isFolder {
		return nil
	}
	if s.present.IsZero() {
		if err := r.restore(ctx, pool, members); err != nil {
			return err
		}
	}
	for i := range s.tasks {
		if t := &s.tasks[i]; t.Recovering && !t.LocalOnly {
			if err := r.provideParent(ctx, pool, s, t); err != nil {
				return err
			}
		}
	}
	return nil
}

// restore brings back the first of members with its parts, which include the others.
func (r *recovering) restore(ctx context.Context, pool *pools.Pool, members []*lostShare) error {
	s := members[0]
	o, err := r.orderOf(ctx, r.plan, s, pool, r.progress)
	if err != nil {
		return err
	}
	defer func() { r.plan.finder.Own = nil }()
	o.Keepers = map[btrfs.UUID]string{}
	for _, member := range seq.Filter(members, func(m *lostShare) bool { return len(m.tasks) > 0 && m.tasks[0].Recovering }) {
		for _, snap := range member.history {
			o.Keepers[snap.Origin] = member.tasks[0].Name
		}
	}
	result, err := r.carryOutOrder(ctx, o, members)
	if err != nil {
		return restore.WithoutOtherName(err, hint.Hint{})
	}
	for _, one := range result.Placed {
		if member := memberAt(members, one); member != nil {
			member.present = one.UUID
			member.salvaged = one.MadeFrom.IsZero()
		}
	}
	r.notices = append(r.notices, restore.RenamedNotices(s.name, s.localName())...)
	r.notices = append(r.notices, s.ownNotices(result.Planned)...)
	s.planned = result.Planned
	r.skipped.Add(result.Skipped.Below(s.name))
	return nil
}

func (r *recovering) carryOutOrder(ctx context.Context, o *restore.Order, members []*lostShare) (restore.Built, error) {
	if members[0].vacant {
		result, err := r.Reverts.Fill(ctx, o)
		if err != nil {
			return restore.Built{}, err
		}
		return result, r.bind(members, result.Placed)
	}
	p, err := o.PrepareNew(ctx)
	if err != nil {
		return restore.Built{}, err
	}
	if o.Task != nil {
		return o.CreateForTask(ctx, p)
	}
	return o.Assemble(ctx, p, func(a *restore.Assembling) error {
		if err := r.bind(members, a.Placed); err != nil {
			return err
		}
		return a.Publish(ctx)
	})
}

// memberAt returns the share that a subvolume of the first of members is, or nil.
func memberAt(members []*lostShare, one restore.Placed) *lostShare {
	for _, s := range members {
		if s.name == path.Join(members[0].name, one.Path) {
			return s
		}
	}
	return nil
}

// bind records the new subvolumes with their unfinished tasks, so that a repeated recovery recognises them.
func (r *recovering) bind(members []*lostShare, subvolumes []restore.Placed) error {
	return r.Store.Update(func(tx *state.Tx) error {
		for _, one := range subvolumes {
			member := memberAt(members, one)
			if member == nil {
				continue
			}
			for i := range member.tasks {
				t := &member.tasks[i]
				if !t.Recovering {
					continue
				}
				var err error
				if t.Task, err = shares.Bind(tx, t.Name, shares.Successor(btrfs.Share{UUID: one.UUID, Name: member.localName()})); err != nil {
					return fmt.Errorf("update task %s: %w", t.Name, err)
				}
			}
		}
		return nil
	})
}

// provideParent makes t hold a snapshot that its target has. Without one, the first run of t has to be full.
func (r *recovering) provideParent(ctx context.Context, pool *pools.Pool, s *lostShare, t *recoveredTask) error {
	if t.shelf.Copy.State == inventory.Promoted { // the run builds on the snapshots of the stand-in
		return nil
	}
	if !s.salvaged {
		hasParent, err := r.Restores.NewFetcher(r.plan.finder, pool, r.progress).HoldParent(ctx, t.shelf, t.Name)
		if err != nil || hasParent {
			return err
		}
	}
	if model.IsVault(t.TargetPool) && s.chosen.IsFiltered() { // its download is no parent, but the run uploads nothing twice
		return nil
	}
	t.FullRequested = true
	r.notices = append(r.notices, finding.Of(finding.NoCommonSnapshot{Task: t.Name}))
	return nil
}
