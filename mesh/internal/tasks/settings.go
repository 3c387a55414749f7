package tasks

import (
	"bytes"
	"cmp"
	"encoding/json"

	"btrmesh/internal/setting"
	"btrmesh/mesh/control"
	"btrmesh/state/task"
)

// withDefaults fills the settings that a request omits.
func withDefaults(req control.AddTask, defaults task.Settings) task.Settings {
	given := req.TaskSettings
	if req.NoVerify {
		defaults.VerifyEverySeconds = 0
	}
	if given.Schedule == "" && given.EverySeconds == defaults.EverySeconds {
		given.EverySeconds = 0 // a failback repeats the interval, which must not replace the schedule
	}
	defaults.Delta = cmp.Or(given.Delta, defaults.Delta) // IsSet cannot tell an explicit auto
	required := setting.Defaults(false)
	for _, s := range setting.All {
		switch {
		case s.IsSet(given):
		case s.Kind == setting.Retention && !s.IsSet(defaults):
			s.Copy(&given, required)
		default:
			s.Copy(&given, defaults)
		}
	}
	return given
}

// merge applies a JSON merge patch to settings and validates the result.
func merge(s *task.Settings, patch []byte) error {
	d := json.NewDecoder(bytes.NewReader(patch))
	d.DisallowUnknownFields()
	var changes task.Patch
	if err := d.Decode(&changes); err != nil {
		return control.Usage("cannot parse the settings: %v.", err)
	}
	*s = changes.Apply(*s)
	return setting.Check(s)
}

// checkLocalOnly rejects settings that need a target if the task has none.
func checkLocalOnly(localOnly bool, s task.Settings) error {
	if !localOnly {
		return nil
	}
	return setting.CheckLocalOnly(s)
}
