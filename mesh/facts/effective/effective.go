// Package effective derives the settings that apply to one share in one place, and where each of them comes from.
//
// A task stores the resulting values, which the scheduler reads. state.Overrides names the settings
// that the owner has overridden. All functions are pure.
package effective

import (
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/setting"
	"btrmesh/state/task"
)

// Origin is the reason for the value of a setting.
type Origin string

// The origins.
const (
	Default   Origin = "default"
	Policy    Origin = "policy"
	History   Origin = "history"   // the copy was found with a longer retention, and has kept it
	Exception Origin = "exception" // the owner chose it for this copy
)

// Settings are the settings of a policy's task.
type Settings struct {
	task.Settings

	Policy     task.Settings
	Overridden []string // to store in state.Overrides
}

// Of returns the settings of a task from its stored values, those of its policy, and its entry in state.Overrides.
func Of(stored, policy task.Settings, overridden []string) Settings {
	return Settings{Settings: stored, Policy: policy, Overridden: overridden}
}

// OriginOf returns where the value of a setting comes from. A difference that nothing else explains is an exception.
func (e Settings) OriginOf(s setting.Setting) Origin {
	isPolicys := s.Equal(e.Settings, e.Policy)
	switch {
	case e.overrides(s):
		return Exception
	case isPolicys && s.Equal(e.Policy, setting.Defaults(false)):
		return Default
	case isPolicys:
		return Policy
	case s.Kind == setting.Retention && covers(s, e.Settings, e.Policy):
		return History
	}
	return Exception
}

// From returns the settings that have one of the given origins.
func (e Settings) From(origins ...Origin) []setting.Setting {
	return seq.Filter(setting.All, func(s setting.Setting) bool { return slices.Contains(origins, e.OriginOf(s)) })
}

// Edited returns the settings after the owner's edit of the task, which has set them to values. Giving a setting the value
// of the policy ends its exception.
func (e Settings) Edited(patch task.Patch, values task.Settings) Settings {
	e.Settings = values
	for _, s := range setting.All {
		if s.IsIn(patch) {
			e.setOverridden(s, !s.Equal(values, e.Policy))
		}
	}
	return e
}

// Excepted returns the settings with a patch, all of whose settings are exceptions afterwards.
func (e Settings) Excepted(patch task.Patch) (Settings, error) {
	e.Settings = patch.Apply(e.Settings)
	if err := setting.Check(&e.Settings); err != nil {
		return Settings{}, err
	}
	for _, s := range setting.All {
		if s.IsIn(patch) {
			e.setOverridden(s, true)
		}
	}
	return e, nil
}

// Adopted returns the settings with every difference from the policy as an exception. It suits a task whose past is unknown.
func (e Settings) Adopted() Settings {
	for _, s := range setting.Changed(e.Settings, e.Policy) {
		e.setOverridden(s, true)
	}
	return e
}

// Under returns the same values under another policy.
func (e Settings) Under(policy task.Settings) Settings {
	inherited := e.From(History)
	e.Policy = policy
	for _, s := range setting.Changed(e.Settings, policy) {
		if !slices.ContainsFunc(inherited, func(other setting.Setting) bool { return other.Name == s.Name }) {
			e.setOverridden(s, true)
		}
	}
	return e
}

// Revived returns the settings of an archived task that has been given new values, of which some are overridden. Of its
// earlier exceptions, only the longer histories have survived that.
func (e Settings) Revived(overridden []string) Settings {
	for _, s := range setting.All {
		hasSurvived := e.overrides(s) && !s.Equal(e.Settings, e.Policy)
		e.setOverridden(s, hasSurvived || slices.Contains(overridden, s.Name))
	}
	return e
}

func (e Settings) overrides(s setting.Setting) bool { return slices.Contains(e.Overridden, s.Name) }

// setOverridden leaves the earlier list unchanged, because other values may share it.
func (e *Settings) setOverridden(s setting.Setting, isOverridden bool) {
	names := seq.Filter(e.Overridden, func(name string) bool { return name != s.Name })
	if isOverridden {
		names = append(names, s.Name)
	}
	slices.Sort(names)
	e.Overridden = names
}

// covers reports whether the retention s keeps at least as much in a as in b. Rules that cannot be read keep nothing.
func covers(s setting.Setting, a, b task.Settings) bool {
	parse := plan.ParseKeep
	if s.Name == setting.KeepAtLeast {
		parse = plan.ParseMinimum
	}
	first, _ := parse(s.Exact(a))
	second, _ := parse(s.Exact(b))
	return first.Covers(second)
}
