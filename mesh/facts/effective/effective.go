// Package effective says where the settings of a copy come from, and what an edit does to them.
//
// A setting comes from the policy, the place or the copy itself, and task.Derive lets the most specific win. Only Read has an effect.
package effective

import (
	"fmt"
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Origin is the reason for the value of a setting.
type Origin string

// The origins.
const (
	Default   Origin = "default"
	Policy    Origin = "policy"
	Place     Origin = "place"
	History   Origin = "history"   // the copy was found with a longer retention, and has kept it
	Exception Origin = "exception" // the owner chose it for this copy
)

// retentions are the settings that a copy can inherit.
const retentions = task.KeyKeepSource | task.KeyKeepTarget

// Settings are the settings of a copy, with their sources.
type Settings struct {
	task.Settings
	Policy             task.Settings
	Place              task.Layer
	Follows, Inherited task.Keys // see state.Task
}

// New returns the settings of a copy that has none of its own.
func New(policy task.Settings, place task.Layer) Settings {
	return Settings{Settings: task.Derive(policy, place, task.Layer{}), Policy: policy, Place: place, Follows: task.AllKeys}
}

// Of returns the settings of a policy's task.
func Of(t state.Task, policy task.Settings, place task.Layer) Settings {
	return Settings{Settings: t.Settings, Policy: policy, Place: place, Follows: t.Follows, Inherited: t.Inherited}
}

// Standalone returns the settings of a task without a policy. Those that differ from the defaults count as the owner's choice.
func Standalone(t state.Task) Settings {
	defaults := setting.Defaults(t.LocalOnly)
	return Settings{Settings: t.Settings, Policy: defaults, Follows: task.AllKeys &^ t.Differences(defaults)}
}

// Read returns the settings of any task, with its stored policy and place.
func Read(tx *state.Tx, t state.Task) (Settings, error) {
	policy, hasPolicy, err := tx.Policy(t.Policy)
	if err != nil {
		return Settings{}, fmt.Errorf("read the policy of %s: %w", t.Name, err)
	}
	if !hasPolicy {
		return Standalone(t), nil
	}
	place, err := tx.PlaceSettings(t.Place())
	if err != nil {
		return Settings{}, fmt.Errorf("read the place of %s: %w", t.Name, err)
	}
	return Of(t, policy.Settings, place), nil
}

// AssignTo gives t the settings. A task without a policy keeps all of them as its own.
func (e Settings) AssignTo(t *state.Task) {
	t.Settings = e.Settings
	t.Follows = e.Follows
	t.Inherited = e.Inherited
	if t.Policy == "" {
		t.Release()
	}
}

// Base returns the settings that the copy would have without any of its own.
func (e Settings) Base() task.Settings { return task.Derive(e.Policy, e.Place, task.Layer{}) }

// OriginOf returns where the value of a setting comes from.
func (e Settings) OriginOf(s setting.Setting) Origin {
	switch {
	case e.Inherited.Has(s.Key) && covers(s, e.Settings, e.Base()):
		return History
	case !e.Follows.Has(s.Key):
		return Exception
	case e.Place.Keys.Has(s.Key):
		return Place
	case s.Equal(e.Policy, setting.Defaults(false)):
		return Default
	}
	return Policy
}

// From returns the settings that have one of the given origins.
func (e Settings) From(origins ...Origin) []setting.Setting {
	return seq.Filter(setting.All, func(s setting.Setting) bool { return slices.Contains(origins, e.OriginOf(s)) })
}

// Choose returns the settings after the owner has chosen some values for this copy. Choosing the value of its place or
// policy ends an exception.
func (e Settings) Choose(keys task.Keys, values task.Settings) Settings {
	e.Settings = e.With(keys, values)
	e.Follows = e.Follows&^keys | keys&^e.Differences(e.Base())
	e.Inherited &^= keys
	return e
}

// Excepted returns the settings with a patch, all of whose settings are exceptions afterwards.
func (e Settings) Excepted(patch task.Patch) (Settings, error) {
	e.Settings = patch.Apply(e.Settings)
	if err := setting.Check(&e.Settings); err != nil {
		return Settings{}, err
	}
	e.Follows &^= patch.Keys()
	e.Inherited &^= patch.Keys()
	return e, nil
}

// Under returns the same values for a copy with another policy or place. Those that would change become its own.
func (e Settings) Under(policy task.Settings, place task.Layer) Settings {
	e.Policy = policy
	e.Place = place
	e.Follows &^= e.Differences(e.Base())
	return e
}

// Continuing returns the settings with retentions that also keep the snapshots of an earlier task.
func (e Settings) Continuing(earlier state.Task) Settings {
	var chosen task.Keys
	if earlier.Policy != "" {
		chosen = retentions &^ earlier.Follows &^ earlier.Inherited
	}
	both := extended(retentions, e.Settings, earlier.Settings)
	longer := both.Differences(e.Settings)
	e.Settings = both
	e.Inherited = (e.Inherited | longer&e.Follows) &^ (longer & chosen)
	e.Follows &^= longer
	return e
}

// covers reports whether the retention s keeps at least as much in a as in b. Rules that cannot be read keep nothing.
func covers(s setting.Setting, a, b task.Settings) bool {
	parse := plan.ParseKeep
	if s.Key == task.KeyKeepAtLeast {
		parse = plan.ParseMinimum
	}
	first, _ := parse(s.Exact(a))
	second, _ := parse(s.Exact(b))
	return first.Covers(second)
}

// extended returns own with retentions that also keep the snapshots of those in other.
func extended(keys task.Keys, own, other task.Settings) task.Settings {
	if keys.Has(task.KeyKeepTarget) {
		own.KeepTarget = lifecycle.KeepBoth(own.KeepTarget, other.KeepTarget)
	}
	if keys.Has(task.KeyKeepSource) {
		own = lifecycle.KeepBothOnSource(own, other)
	}
	return own
}
