package tasks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// A task has one follower for each part of its share or replica. Followers have its settings, and stop and start with it. A
// follower that the owner adds or changes becomes a task of its own.

// instruct is like modify for a command of the owner, which also applies to the followers.
func (svc *Service) instruct(name string, dry bool, change modification) (Change, error) {
	var parts []state.Task
	done, err := svc.modify(name, dry, func(tx *state.Tx, t *state.Task) (bool, error) {
		old := *t
		unchanged, err := change(tx, t)
		if err != nil || unchanged {
			return unchanged, err
		}
		t.RelayedWith = ""
		if t.Scope == task.AsPart {
			t.Scope = task.WithParts
		}
		parts, err = svc.passOn(tx, old, *t)
		return false, err
	})
	done.Parts = parts
	return done, err
}

// passOn repeats the owner's change of a task for its followers, and returns them.
func (svc *Service) passOn(tx *state.Tx, old, changed state.Task) (revised []state.Task, _ error) {
	all, err := followersOf(tx, old)
	if err != nil {
		return nil, err
	}
	for _, t := range all {
		if t.Phase == task.Archived && svc.checkNotReplaced(tx, t) != nil {
			continue
		}
		if err := svc.revise(tx, &t, revisionBetween(old, changed)); err != nil {
			return nil, err
		}
		if err := tx.PutTask(t); err != nil {
			return nil, err
		}
		revised = append(revised, t)
	}
	return revised, nil
}

// followersOf returns the stored followers of t. An archived relay has none, because FollowParts resumes them.
func followersOf(tx *state.Tx, t state.Task) ([]state.Task, error) {
	isArchived := t.Phase == task.Archived
	if t.Scope == task.Alone && (!t.RelaysParts || isArchived) {
		return nil, nil
	}
	all, err := tx.Tasks()
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	if t.RelaysParts {
		return followers(t, all), nil
	}
	return seq.Filter(sharetree.PartsFollowing(t, all), func(part state.Task) bool { return isArchived || part.Phase != task.Archived }), nil
}

// revisionBetween returns the revision that repeats the owner's change of a task.
func revisionBetween(old, changed state.Task) Revision {
	r := Revision{Changed: old.Differences(changed.Settings), Settings: changed.Settings}
	switch {
	case changed.Phase == task.Archived:
		r.Commands = []lifecycle.Event{lifecycle.Archive}
	case old.Enabled && !changed.Enabled:
		r.Commands = []lifecycle.Event{lifecycle.Disable}
	case !old.Enabled && changed.Enabled:
		r.Commands = []lifecycle.Event{lifecycle.Enable}
	}
	return r
}

// editsWithFollowers returns the settings that t and its followers get if the owner gives t new ones.
func (svc *Service) editsWithFollowers(t state.Task, settings task.Settings) ([]snapshots.Edit, error) {
	all, err := state.Read(svc.Store, func(tx *state.Tx) ([]state.Task, error) { return followersOf(tx, t) })
	if err != nil {
		return nil, err
	}
	var revisions []Revision
	for _, edited := range append([]state.Task{t}, all...) {
		revisions = append(revisions, Revision{Task: edited, Changed: t.Differences(settings), Settings: settings})
	}
	return Edits(revisions), nil
}

// followerFor returns the follower that already does the work of a new task.
func (svc *Service) followerFor(added state.Task, batch *Batch) (state.Task, bool, error) {
	if lifecycle.KindOf(added) == lifecycle.Relay {
		all, err := state.Read(svc.Store, (*state.Tx).Tasks)
		t, _ := relayOf(added.Received(), seq.Filter(all, func(t state.Task) bool { return lifecycle.RelaysAlong(added, t) }))
		return t, t.RelayedWith != "" && t.Phase != task.Archived, err
	}
	all, err := svc.storedTasks(cmp.Or(batch, new(Batch)))
	if err != nil {
		return state.Task{}, false, fmt.Errorf("read tasks: %w", err)
	}
	i := slices.IndexFunc(all, func(t state.Task) bool {
		return t.Scope == task.AsPart && t.Phase != task.Archived && t.ShareUUID == added.ShareUUID && t.Place() == added.Place()
	})
	if i < 0 {
		return state.Task{}, false, nil
	}
	return all[i], true, nil
}

// adoptFollower turns a follower into the task that the owner has requested.
func (svc *Service) adoptFollower(ctx context.Context, follower state.Task, nt newTask, of Ends, dry bool) (Added, error) {
	name := cmp.Or(nt.given.Name, follower.Name)
	if _, err := svc.Rename(ctx, follower, name, true); err != nil {
		return Added{}, err
	}
	if name != follower.Name && !dry {
		if err := svc.stopAndRename(ctx, follower, name); err != nil {
			return Added{}, err
		}
		follower.Name = name
	}
	change, err := svc.instruct(follower.Name, dry, func(tx *state.Tx, t *state.Task) (bool, error) {
		t.Settings = nt.Task.Settings
		t.Scope = nt.Task.Scope
		if t.Scope == task.Alone {
			t.Exclusions = ""
		}
		t.KeepTarget = cmp.Or(nt.given.Settings.KeepTarget, follower.KeepTarget) // the default must not prune its history
		t.RunRequested = svc.Now()
		_, err := svc.command(tx, t, lifecycle.Enable)
		if of.Adjust != nil {
			of.Adjust(t)
		}
		return false, err
	})
	change.Task.Name = name
	added := Added{Task: change.Task, TargetPool: nt.remote}
	if follower.LastCommitted == "" {
		return added, err
	}
	added.First.Kind = state.Incremental
	if !lifecycle.KeepsAll(change.Task.KeepTarget, follower.KeepTarget) {
		added.Shortens = follower.KeepTarget
	}
	return added, err
}

// stopAndRename renames a follower that may be running. It leaves the follower disabled.
func (svc *Service) stopAndRename(ctx context.Context, t state.Task, name string) error {
	if _, err := svc.Revise([]Revision{{Task: t, Commands: []lifecycle.Event{lifecycle.Disable}}}, false); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	isPlanCurrent := svc.Steps.Await() // an earlier plan may still start it
	svc.WakeUp()
	err := operation.Poll(ctx, svc.Runs.Turned, func() (bool, error) {
		return isPlanCurrent() && !svc.isSending(t.Name), nil
	})
	if err != nil {
		return fmt.Errorf("stop %s: %w", t.Name, err)
	}
	_, err = svc.Rename(ctx, t, name, false)
	return err
}
