package state

import (
	"errors"
	"slices"

	"btrmesh/state/task"
)

// overridesV2 names the settings that the owner has overridden in the tasks of policies. Only 1.3.0 stored it.
type overridesV2 struct {
	Version uint32              `cbor:"290,keyasint,omitzero"`
	ByTask  map[string][]string `cbor:"291,keyasint,omitzero"`
}

var overridesKeyV2 = keyOf(kindAppliance, []byte{0x14})

var settingNamesV2 = map[string]task.Keys{
	"frequency": task.KeyFrequency, "keep here": task.KeyKeepSource, "keep there": task.KeyKeepTarget, "limit": task.KeyLimit,
	"window": task.KeyWindow, "verify": task.KeyVerify, "delta": task.KeyDelta, "away": task.KeyAway, "when full": task.KeyWhenFull,
	"keep at least": task.KeyKeepAtLeast, "ignore": task.KeyIgnore, "ignore caches": task.KeyIgnoreCaches,
}

// dropPolicySettings removes from each task the values that only repeat those of its policy. No copy's settings change.
func dropPolicySettings(s *Store) error {
	overrides, err := Read(s, func(tx *Tx) (overridesV2, error) {
		overrides, _, err := get[overridesV2](tx, overridesKeyV2)
		return overrides, err
	})
	if errors.As(err, new(*CorruptError)) {
		s.log.Warn("unreadable exceptions are derived from the tasks", "err", err)
	} else if err != nil {
		return err
	}
	tasks, err := readable(s, (*Tx).storedTasks)
	if err != nil {
		return err
	}
	policies, err := readable(s, (*Tx).Policies)
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(tasks, tasksPerTransaction) {
		err := s.rewrite(func(tx *Tx) error {
			for _, t := range chunk {
				i := slices.IndexFunc(policies, func(p Policy) bool { return p.Name == t.Policy })
				if isConverted := t.Follows != 0; isConverted || i < 0 {
					continue
				}
				if err := tx.PutTask(overrides.convert(t, policies[i].Settings)); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return s.rewrite(func(tx *Tx) error { return tx.txn.Delete(overridesKeyV2) })
}

// convert returns t as a follower of its policy. Without a record of exceptions, every difference counts as one.
func (o overridesV2) convert(t Task, policy task.Settings) Task {
	var chosen task.Keys
	for _, name := range o.ByTask[t.Name] {
		chosen |= settingNamesV2[name]
	}
	differing := t.Differences(policy)
	t.Follows = task.AllKeys &^ differing &^ chosen
	if o.Version > 0 {
		t.Inherited = differing &^ chosen & (task.KeyKeepSource | task.KeyKeepTarget)
	}
	return t
}
