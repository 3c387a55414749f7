package tasks

import (
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Revision is what the edit or removal of a policy, or the edit of a place or a relay, does to one task.
type Revision struct {
	Task     state.Task // as it was planned with
	Commands []lifecycle.Event
	Release  bool // the task leaves its policy

	Changed  task.Keys // take their values from Settings
	Settings task.Settings
	Outcome  *effective.Outcome // nil for a relay

	retries bool // its last failure may have recommended the thinning that it gets
}

// Takes makes r give its task the settings of an outcome.
func (r *Revision) Takes(outcome effective.Outcome) {
	r.Outcome = &outcome
	r.Settings = outcome.Settings.Settings
	r.Changed = r.Task.Differences(r.Settings)
	r.retries = r.Settings.Thins() && !r.Task.Thins()
}

// touched returns the settings that get another value or origin.
func (r Revision) touched() task.Keys {
	if r.Outcome == nil || r.Task.Policy == "" {
		return r.Changed
	}
	return r.Changed | (r.Task.Follows ^ r.Outcome.Follows) | (r.Task.Inherited ^ r.Outcome.Inherited)
}

// ChangesNothing reports whether the task stays exactly as it is.
func (r Revision) ChangesNothing() bool {
	return len(r.Commands) == 0 && !r.Release && !r.retries && r.touched() == 0
}

// Split returns the parts of r to apply before and after its policy and place are stored. The task never has a third value
// in between, which could cost history. The second part may change nothing.
func (r Revision) Split() (before, after Revision) {
	if r.Outcome == nil || r.Task.Policy == "" {
		return r, Revision{Task: r.Task}
	}
	held := *r.Outcome
	pinned := r.Changed & task.KeyKeepTarget & r.Task.Follows & held.Follows // SettledKeep must change together with it
	held.Inherited |= pinned | r.Task.Inherited&held.Follows
	held.Follows &= r.Task.Follows &^ pinned
	before = r
	before.Outcome = &held
	before.retries = false
	after = Revision{Task: r.Task, Settings: r.Settings, Outcome: r.Outcome, retries: r.retries}
	held.AssignTo(&after.Task)
	return before, after
}

// SettingsOf returns the settings that t has after the revision.
func (r Revision) SettingsOf(t state.Task) task.Settings { return t.With(r.Changed, r.Settings) }

// Revise applies all revisions or none, and returns the revised tasks.
func (svc *Service) Revise(revisions []Revision, dry bool) ([]state.Task, error) {
	revised := make([]state.Task, len(revisions))
	err := svc.Store.Change(dry, func(tx *state.Tx) error {
		tx.DeferMirror()
		for i, r := range revisions {
			t, err := tx.NamedTask(r.Task.Name)
			if err != nil {
				return err
			}
			if err := svc.revise(tx, &t, r); err != nil {
				return err
			}
			if err := tx.PutTask(t); err != nil {
				return err
			}
			revised[i] = t
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if dry {
		return revised, nil
	}
	svc.WakeUp()
	return revised, nil
}

func (svc *Service) revise(tx *state.Tx, t *state.Task, r Revision) error {
	for _, command := range r.Commands {
		if _, err := svc.command(tx, t, command); err != nil {
			return err
		}
	}
	if r.Release {
		t.Release()
	}
	if r.Outcome == nil {
		svc.setSettings(t, r.SettingsOf(*t))
		return setting.Check(&t.Settings)
	}
	before := *t
	t.Settings = r.SettingsOf(*t)
	if r.retries {
		svc.endBackoff(t)
	}
	if touched := r.touched(); t.Policy != "" { // a run may have changed the others since the plan
		t.Follows = t.Follows&^touched | r.Outcome.Follows&touched
		t.Inherited = t.Inherited&^touched | r.Outcome.Inherited&touched
	}
	// If the owner has asked for no shorter history, a longer one that the copy turns out to have stays.
	if before.KeepTarget == before.SettledKeep && lifecycle.KeepsAll(t.KeepTarget, before.KeepTarget) {
		lifecycle.Propose(t, t.KeepTarget)
	}
	return setting.Check(&t.Settings)
}

// Edits returns the settings that revisions give their tasks.
func Edits(revisions []Revision) []snapshots.Edit {
	edits := make([]snapshots.Edit, len(revisions))
	for i, r := range revisions {
		edits[i] = snapshots.Edit{Task: r.Task, After: r.SettingsOf(r.Task)}
		if r.Outcome != nil {
			edits[i].Kept = r.Outcome.Kept
			edits[i].Wanted = r.Outcome.Wanted
		}
	}
	return edits
}
