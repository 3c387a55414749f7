package tasks

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// The owner excludes a part from a place by archiving its task, and ends that by enabling or adding one. Every task around the
// part lists the exclusion, so each decides alone what its copy needs.

// setExcluded adds the share of part to the exclusions of the tasks around it, or removes it. all are the stored tasks.
func setExcluded(tx *state.Tx, all []state.Task, part state.Task, isExcluded bool) error {
	if part.Policy != "" {
		return nil
	}
	for _, outer := range sharetree.TasksAround(part, all) {
		entry := task.Exclusion{Path: sharetree.PathOf(part, outer), Subvolume: part.ShareUUID}
		list := outer.Exclusions.Without(entry)
		if isExcluded {
			list = outer.Exclusions.With(entry)
		}
		if list == outer.Exclusions {
			continue
		}
		if err := tx.ChangeTask(outer.Name, func(t *state.Task) { t.Exclusions = list }); err != nil {
			return fmt.Errorf("update the exclusions of %s: %w", outer.Name, err)
		}
	}
	return nil
}

// Parts selects the parts that a task includes. A nil field leaves that choice alone.
type Parts struct {
	Recursive *bool
	Exclude   []string // paths relative to the share
}

// Check returns an error if t cannot have the selection.
func (p Parts) Check(t state.Task) error {
	isAlone := p.Recursive != nil && !*p.Recursive
	switch {
	case !isAlone && len(p.Exclude) == 0:
		return nil
	case t.Policy != "":
		return problem.Usage("task %s belongs to policy %s, whose exclusions select its nested subvolumes.", t.Name, t.Policy)
	case !lifecycle.KindOf(t).OfShare():
		return problem.Usage("task %s relays a replica, which always includes its nested subvolumes.", t.Name)
	case len(p.Exclude) > 0 && p.scopeOf(t) == task.Alone:
		return problem.Usage("exclude needs recursive = true.")
	}
	for _, rel := range p.Exclude {
		isInside := filepath.IsLocal(rel) && rel != "." && rel == path.Clean(rel)
		if !isInside || strings.ContainsAny(rel, "*?\x00") {
			return problem.Usage("exclude takes exact paths inside the share, such as \"raw\", not %.200q.", rel)
		}
	}
	return nil
}

// scopeOf returns the scope that t has with the selection. A follower that it changes becomes a task of its own.
func (p Parts) scopeOf(t state.Task) task.Scope {
	switch {
	case p.Recursive == nil && t.Scope == task.Alone, p.Recursive != nil && !*p.Recursive:
		return task.Alone
	case t.Scope == task.AsPart && slices.Equal(p.exclusionsOf(t).Paths(), t.Exclusions.Paths()):
		return task.AsPart
	}
	return task.WithParts
}

// exclusionsOf returns the list that t has with the selection. The entries that stay keep their subvolumes.
func (p Parts) exclusionsOf(t state.Task) task.Exclusions {
	if p.Exclude == nil {
		return t.Exclusions
	}
	list := task.Excluding(p.Exclude)
	for _, e := range t.Exclusions.All() {
		if slices.Contains(p.Exclude, e.Path) {
			list = list.With(e)
		}
	}
	return list
}

// PartsChange is the result of SelectParts.
type PartsChange struct {
	Old, New  state.Task
	Followers []state.Task // that remain
	Archived  []string     // the tasks of the parts that are now left out
}

// SelectParts changes which parts a task includes, and returns nil if it has that selection. The next reconciliation of the policies
// adds the missing tasks. If the task stops being recursive, the followers that kept names become tasks of their own.
func (svc *Service) SelectParts(name string, parts Parts, kept map[string]bool, dry bool) (*PartsChange, error) {
	var change *PartsChange
	_, err := svc.modify(name, dry, func(tx *state.Tx, t *state.Task) (unchanged bool, err error) {
		change = nil
		if err := parts.Check(*t); err != nil || t.Policy != "" || !lifecycle.KindOf(*t).OfShare() {
			return true, err
		}
		old := *t
		t.Scope = parts.scopeOf(old)
		t.Exclusions = parts.exclusionsOf(old)
		if t.Scope == task.Alone {
			t.Exclusions = ""
		}
		if t.Scope == old.Scope && slices.Equal(t.Exclusions.Paths(), old.Exclusions.Paths()) {
			return true, nil
		}
		change = &PartsChange{Old: old, New: *t}
		return false, svc.adjustParts(tx, change, kept)
	})
	if err != nil || change == nil || dry {
		return change, err
	}
	for _, archived := range change.Archived {
		event.TaskSwitched(archived, false).Publish(svc.Log)
	}
	return change, nil
}

// adjustParts makes the tasks inside a share agree with the selection of c.New, and lists them in c.
func (svc *Service) adjustParts(tx *state.Tx, c *PartsChange, kept map[string]bool) error {
	all, err := tx.Tasks()
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	follows := map[string]bool{}
	for _, t := range sharetree.PartsFollowing(c.Old, all) {
		follows[t.Name] = true
	}
	var released []state.Task // their followers stay, too
	inside := sharetree.TasksInside(c.Old, all)
	slices.SortStableFunc(inside, func(a, b state.Task) int { return strings.Compare(a.Share, b.Share) })
	for _, t := range inside {
		if t.Phase == task.Archived || len(sharetree.TasksAround(t, released)) > 0 {
			continue
		}
		rel := sharetree.PathOf(t, c.Old)
		isNewlyExcluded := c.New.Exclusions.Covers(rel, btrfs.UUID{}) && !c.Old.Exclusions.Covers(rel, btrfs.UUID{})
		losesLeader := follows[t.Name] && c.New.Scope == task.Alone
		switch {
		case losesLeader && kept[t.Name]:
			t.Scope = task.WithParts
			released = append(released, t)
		case losesLeader || isNewlyExcluded:
			if _, err := svc.command(tx, &t, lifecycle.Archive); err != nil {
				return err
			}
			c.Archived = append(c.Archived, t.Name)
		case follows[t.Name]:
			t.Exclusions = c.New.Exclusions.Inside(rel)
			c.Followers = append(c.Followers, t)
		}
		if err := tx.PutTask(t); err != nil {
			return err
		}
	}
	return nil
}
