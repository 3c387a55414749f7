package tasks

import (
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
