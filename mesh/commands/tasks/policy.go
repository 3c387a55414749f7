package tasks

import (
	"cmp"
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/core/setting"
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

	Target     certs.ID
	TargetPool string
	Unplugged  bool // the target pool is not mounted
	Settings   task.Settings
	Overridden []string // see state.Overrides

	// See state.Task.
	Policy   string
	Set      btrfs.UUID
	Replaces certs.ID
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
		if t.Phase != task.Archived || lifecycle.KindOf(t) != lifecycle.Replicate || t.Target != p.Target || t.TargetPool != p.TargetPool {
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
	added, err := svc.Add(ctx, Request{Pool: p.TargetPool}, Ends{
		Pool: p.Pool, Share: p.Share, Origin: p.Share.UUID, Settings: p.Settings, Adjust: p.adopt, Offline: p.Unplugged, Batch: batch,
		Target: state.Peer{ID: p.Target, Name: svc.Peers.NameOf(p.Target)},
	}, false)
	if err != nil {
		return err
	}
	return svc.Store.Update(func(tx *state.Tx) error {
		tx.DeferMirror()
		return tx.SetOverridden(added.Task.Name, p.Overridden)
	})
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
	t.Policy = p.Policy
	t.Set = p.Set
	t.Replaces = p.Replaces
	impose(t, p.Settings)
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
		err = changeOverrides(tx, t, func(e effective.Settings) effective.Settings { return e.Revived(p.Overridden) })
		if err != nil {
			return err
		}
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

// Revision is what the edit or removal of a policy, or the edit of a relay, does to one of the tasks that it maintains.
type Revision struct {
	Task     state.Task // as it was planned with
	Commands []lifecycle.Event
	Changed  []setting.Setting // take their values from Settings
	Settings task.Settings
	Release  bool   // the task leaves the policy
	Joins    string // the policy that maintains the task from now on, if that is another

	// Takes sets these two.
	Effective *effective.Settings
	Kept      []setting.Setting
	// Extends means that the owner has asked for no shorter history, so a longer one that the copy turns out to have stays.
	Extends bool
}

// Takes makes r give its task some settings. kept lists those that do not follow the policy.
func (r *Revision) Takes(after effective.Settings, kept []setting.Setting) {
	r.Effective = &after
	r.Settings = after.Settings
	r.Changed = setting.Changed(r.Task.Settings, after.Settings)
	r.Kept = seq.Filter(kept, func(s setting.Setting) bool { return !s.Equal(after.Settings, after.Policy) })
}

// SettingsOf returns the settings that t has after the revision.
func (r Revision) SettingsOf(t state.Task) task.Settings {
	for _, s := range r.Changed {
		s.Copy(&t.Settings, r.Settings)
	}
	return t.Settings
}

// Revise applies all revisions or none, and returns the revised tasks. It cancels the runs of those that it archives.
func (svc *Service) Revise(revisions []Revision, dry bool) ([]state.Task, error) {
	revised := make([]state.Task, len(revisions))
	err := svc.Store.Change(dry, func(tx *state.Tx) error {
		tx.DeferMirror()
		for i, r := range revisions {
			t, err := tx.NamedTask(r.Task.Name)
			if err != nil {
				return err
			}
			if err := svc.revise(tx, &t, r); err != nil {
				return err
			}
			if err := tx.PutTask(t); err != nil {
				return err
			}
			revised[i] = t
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if dry {
		return revised, nil
	}
	for _, t := range revised {
		if t.Phase == task.Archived {
			svc.cancelRun(t.Name)
		}
	}
	svc.WakeUp()
	return revised, nil
}

func (svc *Service) revise(tx *state.Tx, t *state.Task, r Revision) error {
	for _, command := range r.Commands {
		if _, err := svc.command(tx, t, command); err != nil {
			return err
		}
	}
	if err := r.storeOverrides(tx); err != nil {
		return err
	}
	t.Policy = cmp.Or(r.Joins, t.Policy)
	if r.Release {
		t.Policy = ""
	}
	wasSettled := t.KeepTarget == t.SettledKeep
	svc.setSettings(t, r.SettingsOf(*t))
	if r.Extends && wasSettled {
		lifecycle.Propose(t, t.KeepTarget)
	}
	return setting.Check(&t.Settings)
}

func (r Revision) storeOverrides(tx *state.Tx) error {
	switch {
	case r.Release:
		return tx.SetOverridden(r.Task.Name, nil)
	case r.Effective != nil:
		return tx.SetOverridden(r.Task.Name, r.Effective.Overridden)
	}
	return nil
}

// cancelRun cancels the run of a task, if it has one.
func (svc *Service) cancelRun(name string) {
	if live, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: name}); running {
		live.Cancel(runs.ErrCancelled)
	}
}

// Edits returns the settings that revisions give their tasks.
func Edits(revisions []Revision) []snapshots.Edit {
	edits := make([]snapshots.Edit, len(revisions))
	for i, r := range revisions {
		edits[i] = snapshots.Edit{Task: r.Task, After: r.SettingsOf(r.Task), Kept: r.Kept}
		if r.Effective != nil {
			edits[i].Wanted = r.Effective.Policy
		}
	}
	return edits
}
