package tasks

import (
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// Continuation moves a task to a subvolume that the owner has declared to be a copy of its share.
type Continuation struct {
	Task         state.Task
	Subvolume    btrfs.Share
	Lineage      btrfs.UUID // of its replica, or zero if it has none
	NeedsFullRun bool
}

// Continue moves all tasks at once, so that the first snapshot of a share has its nested subvolumes. It requests their runs.
func (svc *Service) Continue(all []Continuation) error {
	err := svc.Store.Update(func(tx *state.Tx) error {
		for _, c := range all {
			if err := svc.continueTask(tx, c); err != nil {
				return fmt.Errorf("update task %s: %w", c.Task.Name, err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, c := range all {
		event.TaskRebound(c.Task.Name, c.Task.ShareUUID, c.Subvolume.UUID).Publish(svc.Log)
	}
	svc.WakeUp()
	return nil
}

func (svc *Service) continueTask(tx *state.Tx, c Continuation) error {
	t, err := shares.Bind(tx, c.Task.Name, shares.Successor(c.Subvolume))
	if err != nil {
		return err
	}
	if !c.Lineage.IsZero() { // a run may have taken a copy by btrfs send for another share
		shares.SetLineage(&t, c.Lineage)
	}
	if c.NeedsFullRun {
		expectFullRun(&t)
	}
	forgetFailures(&t)
	if t.Enabled {
		t.RunRequested = svc.Now()
	}
	return tx.PutTask(t)
}

// ForgetBase notes that a stopped task has lost its local snapshots. If it is ever enabled again, it sends everything.
func (svc *Service) ForgetBase(name string) error {
	return svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(name, func(t *state.Task) {
			t.Base = btrfs.UUID{}
			expectFullRun(t)
		})
	})
}

// expectFullRun lets the next run of t send everything, without accepting an unrelated share.
func expectFullRun(t *state.Task) {
	if !t.FullRequested && !t.LocalOnly {
		t.FullRequested = true
		t.FullByRestore = true
	}
}
