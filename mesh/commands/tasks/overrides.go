package tasks

import (
	"fmt"

	"btrmesh/mesh/facts/effective"
	"btrmesh/state"
)

// changeOverrides stores the overridden settings that change returns for a task. It does nothing unless a policy maintains t.
func changeOverrides(tx *state.Tx, t state.Task, change func(effective.Settings) effective.Settings) error {
	policy, hasPolicy, err := tx.Policy(t.Policy)
	if err != nil || !hasPolicy {
		return err
	}
	overrides, err := tx.Overrides()
	if err != nil {
		return err
	}
	return tx.SetOverridden(t.Name, change(effective.Of(t.Settings, policy.Settings, overrides.ByTask[t.Name])).Overridden)
}

// UpgradeOverrides takes over the tasks that an earlier release has written. At the first start, every value that differs
// from its policy's becomes an exception. Later starts restore the settings that such a release has dropped meanwhile.
func (svc *Service) UpgradeOverrides() error {
	repaired, err := svc.recordExceptions()
	if err != nil {
		return err
	}
	defer svc.Store.FlushMirror()
	for _, t := range repaired {
		err := svc.Store.Update(func(tx *state.Tx) error {
			tx.DeferMirror()
			return tx.PutTask(t)
		})
		if err != nil {
			return fmt.Errorf("restore the settings of %s: %w", t.Name, err)
		}
		svc.Log.Info("settings of the policy restored", "task", t.Name, "policy", t.Policy)
	}
	return nil
}

// recordExceptions stores the first state.Overrides. If that exists, it returns the tasks that need repair, repaired.
func (svc *Service) recordExceptions() (repaired []state.Task, _ error) {
	err := svc.Store.Update(func(tx *state.Tx) error {
		overrides, err := tx.Overrides()
		if err != nil {
			return err
		}
		all, err := tx.Tasks()
		if err != nil {
			return err
		}
		for _, t := range all {
			policy, hasPolicy, err := tx.Policy(t.Policy)
			if err != nil {
				return err
			}
			switch found := effective.Of(t.Settings, policy.Settings, overrides.ByTask[t.Name]); {
			case !hasPolicy:
			case overrides.Version == 0:
				overrides.Set(t.Name, found.Adopted().Overridden)
			case found.Repaired().Settings != t.Settings:
				t.Settings = found.Repaired().Settings
				repaired = append(repaired, t)
			}
		}
		if overrides.Version > 0 {
			return nil
		}
		overrides.Version = state.OverridesVersion
		return tx.PutOverrides(overrides)
	})
	if err != nil {
		return nil, fmt.Errorf("record the exceptions: %w", err)
	}
	return repaired, nil
}
