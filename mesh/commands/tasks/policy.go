package tasks

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Placement is a copy that a policy or a drain needs.
type Placement struct {
	Pool     *pools.Pool // closed; only its name and UUID are used
	Share    btrfs.Share
	Original btrfs.UUID // the subvolume that Share was restored from, if any

	Target     certs.ID // zero for local snapshots
	TargetPool string
	Unplugged  bool // the target pool is not mounted
	Settings   effective.Settings

	// See state.Task.
	Policy     string
	Set        btrfs.UUID
	Replaces   certs.ID
	Scope      task.Scope
	Exclusions task.Exclusions
}

// Place adds the task for a placement, or revives an archived one for the same copy.
//
// Place, Regroup and Revise are steps of a batch, which the caller ends with Store.FlushMirror.
func (svc *Service) Place(ctx context.Context, batch *Batch, p Placement) error {
	all, err := svc.storedTasks(batch)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	for _, t := range all {
		if t.Phase != task.Archived || !lifecycle.KindOf(t).OfShare() || t.Target != p.Target || t.TargetPool != p.TargetPool {
			continue
		}
		isSame, err := state.Read(svc.Store, func(tx *state.Tx) (bool, error) { return p.continues(tx, t) })
		if err != nil {
			return err
		}
		if isSame {
			return svc.revive(ctx, t, p)
		}
	}
	_, err = svc.Add(ctx, Request{Pool: p.TargetPool, LocalOnly: p.Target.IsZero()}, Ends{
		Pool: p.Pool, Share: p.Share, Origin: p.Share.UUID, Settings: p.Settings.Settings, Adjust: p.adopt, Offline: p.Unplugged, Batch: batch,
		Target: state.Peer{ID: p.Target, Name: svc.Peers.NameOf(p.Target)},
	}, false)
	return err
}

// continues reports whether the share of p is that of an archived task.
func (p Placement) continues(tx *state.Tx, t state.Task) (bool, error) {
	if t.ShareUUID == p.Share.UUID || IsRestoredInPlace(t, p.Share, p.Original) {
		return true, nil
	}
	then, err := shares.Of(tx, t)
	if err != nil || then.Name != p.Share.Name || !shares.HasMoved(then.Role) {
		return false, err
	}
	now, _, err := tx.Share(p.Share.UUID) // a failback may have recreated it
	return now.ID == then.ID, err
}

// IsRestoredInPlace reports whether share, which was restored from original, has taken the place of the share of t.
func IsRestoredInPlace(t state.Task, share btrfs.Share, original btrfs.UUID) bool {
	return !original.IsZero() && t.ShareUUID == original && (t.Share == share.Name || t.Replica() == share.Name)
}

func (p Placement) adopt(t *state.Task) {
	earlier := *t
	t.Policy = p.Policy
	t.Set = p.Set
	t.Replaces = p.Replaces
	t.Scope = p.Scope
	t.Exclusions = p.Exclusions
	impose(t, p.Settings, earlier)
}

func (svc *Service) revive(ctx context.Context, archived state.Task, p Placement) error {
	if err := svc.claimPool(ctx, archived); err != nil {
		return err
	}
	name := archived.Name
	err := svc.Store.Update(func(tx *state.Tx) error {
		tx.DeferMirror()
		t, err := tx.NamedTask(name)
		if err != nil {
			return err
		}
		if t.ShareUUID != p.Share.UUID {
			if t, err = shares.Bind(tx, name, shares.Successor(p.Share)); err != nil {
				return err
			}
		}
		p.adopt(&t)
		if err := svc.checkNotReplaced(tx, t); err != nil {
			return err
		}
		if _, err := svc.command(tx, &t, lifecycle.Enable); err != nil {
			return err
		}
		return tx.PutTask(t)
	})
	if err != nil {
		return err
	}
	event.TaskSwitched(name, true).Publish(svc.Log)
	svc.WakeUp()
	return nil
}

// Regroup moves a task to another set; see state.Task.Set.
func (svc *Service) Regroup(name string, set btrfs.UUID) error {
	return svc.Store.Update(func(tx *state.Tx) error {
		tx.DeferMirror()
		return tx.ChangeTask(name, func(t *state.Task) { t.Set = set })
	})
}

// Settle records that a task no longer replaces a drained copy.
func (svc *Service) Settle(name string) error {
	return svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(name, func(t *state.Task) { t.Replaces = certs.ID{} })
	})
}
