package source

import (
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
)

// RequestRun requests a run of a task, unless one has committed since the target had the snapshot base.
func (svc *Service) RequestRun(name string, base btrfs.UUID) error {
	defer svc.WakeUp()
	return svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(name, func(t *state.Task) {
			if t.Base == base {
				t.RunRequested = svc.Now()
			}
		})
	})
}

// RequestWithParts requests runs of tasks, and of those that copy the given parts of a snapshot to the same places.
func (svc *Service) RequestWithParts(tasks []state.Task, parts []catalog.Entry) error {
	defer svc.WakeUp()
	return svc.Store.Update(func(tx *state.Tx) error {
		all, err := tx.Tasks()
		if err != nil {
			return fmt.Errorf("read tasks: %w", err)
		}
		for _, other := range all {
			isPart := slices.ContainsFunc(parts, func(part catalog.Entry) bool { return part.Share == other.ShareUUID })
			goesAlong := func(t state.Task) bool { return t.Name == other.Name || takesTogether(t, other, isPart) }
			if !other.Enabled || !slices.ContainsFunc(tasks, goesAlong) {
				continue
			}
			if err := tx.ChangeTask(other.Name, func(t *state.Task) { t.RunRequested = svc.Now() }); err != nil {
				return fmt.Errorf("request a run of %s: %w", other.Name, err)
			}
		}
		return nil
	})
}

// Retry ends the backoff of a task, if it is failing.
func (svc *Service) Retry(name string) error {
	defer svc.WakeUp()
	return svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(name, func(t *state.Task) {
			if t.Failures > 0 {
				t.NextTry = svc.Now()
			}
		})
	})
}

// StoreFreshness stores the times of the checks that found a share unchanged, which are otherwise kept in memory.
func (svc *Service) StoreFreshness(tx *state.Tx) error {
	tasks, err := tx.Tasks()
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	for _, t := range tasks {
		if at := svc.Fresh.Task(t); at.After(t.FreshAt) {
			t.FreshAt = at
			if err := tx.PutTask(t); err != nil {
				return err
			}
		}
	}
	return nil
}
