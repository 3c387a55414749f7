package effective

import (
	"btrmesh/mesh/core/setting"
	"btrmesh/state/task"
)

// Scope says how closely a request names a copy. A longer history that the owner has chosen more specifically than that stays.
type Scope uint8

// The scopes.
const (
	AllCopies Scope = iota // it names neither the share nor the place
	ItsPlace
	ItsShare
)

// Edit is a change as it concerns one copy.
type Edit struct {
	Policy task.Settings // afterwards
	Place  task.Layer    // afterwards
	Patch  task.Patch    // that the owner has asked this copy to have; empty if the request does not name the copy
	Scope  Scope
}

// Outcome is the result of an Edit.
type Outcome struct {
	Settings
	Wanted task.Settings     // by the edit
	Kept   []setting.Setting // those that decide the history, and do not get the wanted value
}

// historyKeys are the settings that decide which snapshots are kept.
const historyKeys = retentions | task.KeyWhenFull | task.KeyKeepAtLeast

// After returns the settings of the copy after an edit. It fails if they would be invalid.
//
// The copy follows its policy and its place in all settings that are not its own. A patch also replaces its own. Neither costs
// history that the owner has given this copy, and an edit that only lengthens a history shortens none at all.
func (e Settings) After(edit Edit) (Outcome, error) {
	next := e
	next.Policy = edit.Policy
	next.Place = edit.Place
	named := edit.Patch.Keys()
	patched := edit.Patch.Apply(e.Settings)
	if named != 0 {
		if err := setting.Check(&patched); err != nil {
			return Outcome{}, err
		}
	}
	wanted := next.Base().With(named, patched)
	edited := named | next.Base().Differences(e.Base())
	for _, s := range setting.Of(edited) {
		origin := e.OriginOf(s)
		switch {
		case named.Has(s.Key) && edit.Scope == ItsShare:
			next = next.Choose(s.Key, wanted)
		case origin == Exception && !named.Has(s.Key):
		case s.Kind == setting.Retention && e.keepsRetention(s, wanted, edit.Scope):
			next = next.Choose(s.Key, extended(s.Key, e.Settings, wanted))
			if origin == Exception { // it also outlives a policy that catches up with it, and is shortened later
				next.Follows &^= s.Key
			}
			next.Inherited = next.Inherited.With(s.Key, origin == History && !next.Follows.Has(s.Key))
		case next.resistsThinning(s, wanted, next.general(edit.Scope).With(named, wanted), edit.Scope):
			next = next.Choose(s.Key, e.Settings)
		default:
			next = next.Choose(s.Key, wanted)
		}
	}
	hiddenByPlace := edit.Policy.Differences(e.Policy) &^ edited
	wanted = wanted.With(hiddenByPlace, edit.Policy)
	kept := (edited | hiddenByPlace) & historyKeys & next.Differences(wanted)
	return Outcome{Settings: next, Wanted: wanted, Kept: setting.Of(kept)}, nil
}

// isChosen reports whether the owner has chosen a setting more specifically than a request of some scope.
func (e Settings) isChosen(s setting.Setting, scope Scope) bool {
	origin := e.OriginOf(s)
	return origin == Exception || (origin == Place && scope == AllCopies)
}

// general returns the values on the level that a request of some scope changes.
func (e Settings) general(scope Scope) task.Settings {
	if scope == AllCopies {
		return e.Policy
	}
	return e.Base()
}

// keepsRetention reports whether the retention s of the copy outlives a request for another.
func (e Settings) keepsRetention(s setting.Setting, wanted task.Settings, scope Scope) bool {
	switch {
	case e.isChosen(s, scope):
		return covers(s, e.Settings, e.general(scope)) || !covers(s, wanted, e.Settings)
	case e.OriginOf(s) == History:
		return covers(s, wanted, e.Base())
	}
	return false
}

// resistsThinning reports whether the wanted value of s would let thinning delete more than the owner has allowed for this copy.
// general has the values of the other copies that the request concerns.
func (e Settings) resistsThinning(s setting.Setting, wanted, general task.Settings, scope Scope) bool {
	keep := setting.Of(task.KeyKeepTarget)[0]
	hasLongerHistory := e.isChosen(keep, scope) && !covers(keep, general, e.Settings)
	switch s.Key {
	case task.KeyWhenFull:
		return wanted.WhenFull == task.Thin && !e.Thins() && hasLongerHistory
	case task.KeyKeepAtLeast:
		return !covers(s, wanted, e.Settings) && (e.isChosen(s, scope) || (e.Thins() && hasLongerHistory))
	default:
		return false
	}
}
