package tasks

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// Retargeting is the change that the replacement of its target makes to a task.
type Retargeting struct {
	Task   string
	Pool   string // on the successor
	Revive bool   // its policy archived it, because the target had been removed
}

// Retarget makes tasks send to the successor of their lost target, all or none. They keep their names, settings and history.
// A share that stands in for the lost appliance then stands in for the successor.
func (svc *Service) Retarget(changes []Retargeting, successor certs.ID) error {
	defer svc.WakeUp()
	return svc.Store.Update(func(tx *state.Tx) error {
		table, err := shares.Read(tx)
		if err != nil {
			return err
		}
		for _, change := range changes {
			t, err := tx.NamedTask(change.Task)
			if err != nil {
				return err
			}
			if table.Of(t).Home == t.Target { // the base of any other task still shows which changes the lost appliance never had
				forgetRuns(&t)
				if err := shares.SetHome(tx, &t, successor); err != nil {
					return err
				}
			}
			if change.Revive {
				if _, err := svc.command(tx, &t, lifecycle.Enable); err != nil {
					return err
				}
			}
			ofPlace, err := tx.PlaceSettings(t.Place())
			if err != nil {
				return err
			}
			t.Target = successor
			t.TargetPool = change.Pool
			if err := AdoptPlaceSettings(tx, t.Place(), ofPlace); err != nil {
				return err
			}
			forgetFailures(&t)
			if err := putUnchanged(tx, t); err != nil {
				return err
			}
		}
		return nil
	})
}

// forgetRuns prepares t for a target that has none of its snapshots.
func forgetRuns(t *state.Task) {
	t.TargetDisk = btrfs.UUID{}
	t.Base = btrfs.UUID{}
	t.LastCommitted = ""
	t.CommittedAt = time.Time{}
	t.FreshAt = time.Time{}
}

// forgetFailures ends the warning and the retry delay of a task, after a command has removed their cause.
func forgetFailures(t *state.Task) {
	t.Failures = 0
	t.FailedRun = 0
	t.FailingSince = time.Time{}
	t.NextTry = time.Time{}
}
