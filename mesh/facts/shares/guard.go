package shares

import (
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state"
)

// Guard returns the share's own setting for the mass-change guard of its source. It is zero if there is none.
func Guard(s state.Share) model.GuardSetting {
	return model.GuardSetting{Threshold: model.Threshold(s.Guard.Percent), Off: s.Guard.Off, Rotating: s.Guard.Rotating}
}

// SetGuard replaces the Guard of the share of the named task.
func SetGuard(tx *state.Tx, name string, setting model.GuardSetting) error {
	t, err := tx.NamedTask(name)
	if err != nil {
		return err
	}
	return change(tx, &t, func(s *state.Share) {
		s.Guard = state.ShareGuard{Percent: int64(setting.Threshold), Off: setting.Off, Rotating: setting.Rotating}
	})
}

// SetRoutine replaces the Routine of the share of t. The caller need not store t.
func SetRoutine(tx *state.Tx, t state.Task, routine model.Routine) error {
	return change(tx, &t, func(s *state.Share) { s.Routine = int64(routine) })
}
