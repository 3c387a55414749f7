package tasks

import (
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/step"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// StoreRecovered stores a task that a recovery has planned, without starting it. former has the ID, Elsewhere,
// Home and Routine of its share.
func StoreRecovered(tx *state.Tx, t *state.Task, former state.Share) error {
	all, err := tx.Tasks()
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	if err := shares.Attach(tx, t, btrfs.Share{UUID: t.ShareUUID, Name: t.Share, Elsewhere: former.Elsewhere}, former.ID, all); err != nil {
		return err
	}
	if !former.Home.IsZero() {
		if err := shares.SetHome(tx, t, former.Home); err != nil {
			return err
		}
	}
	if former.Routine > 0 {
		if err := shares.SetRoutine(tx, *t, model.Routine(former.Routine)); err != nil {
			return err
		}
	}
	lifecycle.Propose(t, t.KeepTarget)
	return tx.PutTask(*t)
}

// StartRecovered ends the recovery of a task, and enables it if it was enabled. An unconfirmed task waits for the
// owner's trust instead. full means that it has no parent for its first run. The task keeps its settings, and follows its
// policy and place wherever they agree.
func (svc *Service) StartRecovered(tx *state.Tx, name string, wasEnabled, full bool) error {
	recovered, err := tx.NamedTask(name)
	if err != nil {
		return err
	}
	_, hasPolicy, err := tx.Policy(recovered.Policy)
	if err != nil {
		return err
	}
	settings, err := effective.Read(tx, recovered)
	if err != nil {
		return err
	}
	return tx.ChangeTask(name, func(t *state.Task) {
		if hasPolicy {
			settings.Choose(task.AllKeys, t.Settings).AssignTo(t)
		}
		t.Recovering = false
		t.FullRequested = full
		t.FullByRestore = full
		t.ResumeOnTrust = wasEnabled && t.Unconfirmed
		if wasEnabled && !t.Unconfirmed {
			lifecycle.Record(t, lifecycle.Enable, svc.Now())
		}
	})
}

// StoreRecoveredPolicy adds a policy, or replaces an earlier version of it. No existing copy gets other settings.
func StoreRecoveredPolicy(tx *state.Tx, p state.Policy) error {
	all, err := tx.Tasks()
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	if err := tx.PutPolicy(p); err != nil {
		return err
	}
	for _, t := range all {
		if t.Policy != p.Name {
			continue
		}
		if err := putUnchanged(tx, t); err != nil {
			return err
		}
	}
	return nil
}

// RequestFull makes the next run of a task send all of a restored share.
func (svc *Service) RequestFull(name string) error {
	return svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(name, func(t *state.Task) {
			t.FullRequested = t.Enabled
			t.FullByRestore = true
		})
	})
}

// PassRelays makes the tasks that relay r follow it to the successor of its source.
func PassRelays(tx *state.Tx, r inventory.Replica, successor certs.ID) error {
	tasks, err := tx.Tasks()
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	for _, t := range tasks {
		if t.ReceivedFrom == r.ID.Source && t.Pool == r.ID.Pool && t.Received() == r.Share {
			t.ReceivedFrom = successor
			if err := tx.PutTask(t); err != nil {
				return err
			}
		}
	}
	return nil
}

// inherits reports whether c is the replica that a lost appliance made of the share of the new task.
func (nt *newTask) inherits(c inventory.Copy) bool {
	return !nt.id.IsZero() && c.ShareID == nt.id && c.AwaitsRecovery()
}

// checkNoRecoveryPending makes a policy leave an inherited replica to the recovery, which restores the settings of its task
// and fetches a parent for its first run. all are the stored tasks.
func (nt *newTask) checkNoRecoveryPending(all []state.Task) error {
	if nt.Task.Policy == "" {
		return nil
	}
	for _, c := range nt.replicas {
		writesIt := func(t state.Task) bool {
			return t.Target == c.ID.Holder && t.TargetPool == c.PoolName && t.Replica() == string(c.ID.Key)
		}
		if nt.inherits(c) && !slices.ContainsFunc(all, writesIt) {
			return problem.Errorf(problem.CodeTaskExists, "%s has its copy from before the recovery, which no task continues yet.",
				phrase.Place(nt.target.Name, c.PoolName)).
				Hint(step.Recover())
		}
	}
	return nil
}
