package tasks

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/effective"
	"btrmesh/state"
	"btrmesh/state/task"
)

// withDefaults fills the settings that a request omits.
func withDefaults(req Request, defaults task.Settings) task.Settings {
	given := req.Settings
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

// patched returns the validated settings that t has after a patch.
func patched(t state.Task, patch task.Patch) (task.Settings, error) {
	settings, err := validated(patch.Apply(t.Settings), t.LocalOnly)
	if err != nil {
		return task.Settings{}, err
	}
	return settings, setting.CheckPlace(settings, t.TargetPool)
}

// validated checks and normalises settings.
func validated(s task.Settings, localOnly bool) (task.Settings, error) {
	if err := setting.Check(&s); err != nil {
		return task.Settings{}, err
	}
	if !localOnly {
		return s, nil
	}
	if err := setting.CheckLocalOnly(s); err != nil {
		return task.Settings{}, err
	}
	return s, nil
}

// putUnchanged stores a task whose policy or place has been replaced. The settings that would change become its own.
func putUnchanged(tx *state.Tx, t state.Task) error {
	settings, err := effective.Read(tx, t)
	if err != nil {
		return err
	}
	t.Follows &^= t.Differences(settings.Base())
	return tx.PutTask(t)
}

// AdoptPlaceSettings gives settings to a place, unless it has some already or a task that would follow them.
func AdoptPlaceSettings(tx *state.Tx, place state.PolicyTarget, settings task.Layer) error {
	if settings.Keys == 0 {
		return nil
	}
	own, err := tx.PlaceSettings(place)
	if err != nil || own.Keys != 0 {
		return err
	}
	all, err := tx.Tasks()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(all, func(t state.Task) bool { return t.Place() == place && t.Follows.Has(settings.Keys) }) {
		return nil
	}
	return tx.SetPlaceSettings(place, settings)
}

// ParsePatch decodes a JSON merge patch for the settings of a task.
func ParsePatch(text []byte) (task.Patch, error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	var patch task.Patch
	if err := d.Decode(&patch); err != nil {
		return task.Patch{}, problem.Usage("cannot parse the settings: %v.", err)
	}
	return patch, nil
}
