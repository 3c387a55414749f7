package shares

import (
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Successor returns the result of Find for a subvolume that is known to continue a share.
func Successor(subvolume btrfs.Share) Found { return Found{match: match{subvolume, Descendant}} }

// IsFollowedBy reports whether t copies the subvolume without the owner's consent. A policy copies every part of a share.
func (f Found) IsFollowedBy(t state.Task) bool {
	return f.Relation.Continues() || (f.Relation == Rebuilt && t.Policy != "" && t.Enabled)
}

// IsBoundTo reports whether t already refers to the subvolume, under its present name.
func (f Found) IsBoundTo(t state.Task) bool {
	return t.ShareUUID == f.Subvolume.UUID && t.Share == f.Subvolume.Name && f.Record.Elsewhere == f.Subvolume.Elsewhere
}

// Bind stores that the share of the named task has the subvolume that was found, and returns that task. The other tasks
// of the share go along. If the subvolume does not continue the share, the task alone moves to it.
func Bind(tx *state.Tx, name string, f Found) (state.Task, error) {
	t, err := tx.NamedTask(name)
	if err != nil {
		return state.Task{}, err
	}
	s, err := Of(tx, t)
	if err != nil {
		return state.Task{}, err
	}
	if s.Subvolume == f.Subvolume.UUID {
		err = put(tx, f.naming(s))
	} else {
		err = move(tx, t, s, f)
	}
	if err != nil {
		return state.Task{}, err
	}
	return tx.NamedTask(name)
}

// naming returns s with the name of the subvolume.
func (f Found) naming(s state.Share) state.Share {
	if s.Name != f.Subvolume.Name {
		s.Renamed = f.renamed
	}
	s.Name = f.Subvolume.Name
	s.Elsewhere = f.Subvolume.Elsewhere
	return s
}

// move takes t from the record previous to another subvolume. Archived tasks stay with the old one, and so does the task
// of a handover or failover, together with that role.
func move(tx *state.Tx, t state.Task, previous state.Share, f Found) error {
	next, isStored, err := tx.Share(f.Subvolume.UUID)
	if err != nil {
		return fmt.Errorf("read the record of %s: %w", f.Subvolume.Name, err)
	}
	if !isStored {
		next = newRecord(f.Subvolume)
		next.Home = previous.Home
		next.TookOver = previous.TookOver
	}
	next = Step(f.naming(next), Protect)
	isSameShare := f.Relation.Continues() && !previous.Subvolume.IsZero()
	if isSameShare {
		next.ID = previous.ID
		next.Guard = previous.Guard
		next.Routine = previous.Routine
	}
	next.Former = formerAfter(previous, next)
	if carriesRole(t) {
		next.Role = previous.Role
		next.Handover = previous.Handover
	}
	all, err := tx.Tasks()
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	tasks := TasksOf(all, previous.Subvolume)
	moving := seq.Filter(tasks, func(other state.Task) bool {
		staysBehind := other.Phase == task.Archived || carriesRole(other)
		return other.Name == t.Name || (isSameShare && !staysBehind)
	})
	for i := range moving {
		continueLineage(&moving[i], f.Relation)
	}
	if err := storeTasks(tx, next, moving...); err != nil {
		return err
	}
	if len(moving) == len(tasks) {
		if err := tx.ForgetShare(previous.Subvolume); err != nil {
			return err
		}
	}
	return put(tx, next)
}
