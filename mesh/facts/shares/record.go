// Package shares keeps the one record of each local share: its ID, its subvolume and its role. Each part of a share
// has a record of its own. No other package writes a state.Share.
//
// The records are in the database, so that they change together with their tasks and outlive a dead disk. Every
// snapshot carries the ID, so it also outlives the database.
//
// One pure function interprets renames and swaps, reconcile. A run or command stores its result for the whole share.
//
// A task names the subvolume of its share. It also keeps the lineage of its replica, because targets prune by it.
package shares

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
)

// maxFormer limits state.Share.Former.
const maxFormer = 32

// Of returns the record of the share of t. It is zero for a task that sends a replica.
func Of(tx *state.Tx, t state.Task) (state.Share, error) {
	if !lifecycle.KindOf(t).OfShare() {
		return state.Share{}, nil
	}
	s, isStored, err := tx.Share(t.ShareUUID)
	if err != nil {
		return state.Share{}, fmt.Errorf("read the record of %s: %w", t.Share, err)
	}
	if !isStored {
		return impliedBy(t), nil
	}
	return s, nil
}

// impliedBy returns the record for a task whose share has none yet.
func impliedBy(t state.Task) state.Share {
	s := state.Share{ID: Lineage(t), Subvolume: t.ShareUUID, Name: t.Share, Elsewhere: t.Elsewhere, Role: RoleImpliedBy(t.Phase)}
	if MayBeFrozen(s.Role) {
		s.Handover.Root = t.ShareUUID
	}
	return s
}

// Get is like Of, in a transaction of its own.
func Get(store *state.Store, t state.Task) (state.Share, error) {
	return state.Read(store, func(tx *state.Tx) (state.Share, error) { return Of(tx, t) })
}

// Table is all tasks with the records of their shares, at one time.
type Table struct {
	Tasks   []state.Task // by name
	records map[btrfs.UUID]state.Share
}

// Read returns the Table.
func Read(tx *state.Tx) (Table, error) {
	tasks, err := tx.Tasks()
	if err != nil {
		return Table{}, fmt.Errorf("read tasks: %w", err)
	}
	stored, err := tx.Shares()
	if err != nil {
		return Table{}, fmt.Errorf("read share records: %w", err)
	}
	table := Table{Tasks: tasks, records: make(map[btrfs.UUID]state.Share, len(stored))}
	for _, s := range stored {
		table.records[s.Subvolume] = s
	}
	return table, nil
}

// Of is like the function Of.
func (table Table) Of(t state.Task) state.Share {
	if !lifecycle.KindOf(t).OfShare() {
		return state.Share{}
	}
	if s, isStored := table.records[t.ShareUUID]; isStored {
		return s
	}
	return impliedBy(t)
}

// TasksOf returns those of all that belong to the share with the given subvolume.
func TasksOf(all []state.Task, subvolume btrfs.UUID) []state.Task {
	return seq.Filter(all, func(t state.Task) bool { return t.ShareUUID == subvolume && lifecycle.KindOf(t).OfShare() })
}

// Includes reports whether a subvolume is, or has been, that of s.
func Includes(s state.Share, subvolume btrfs.UUID) bool {
	return !subvolume.IsZero() && (subvolume == s.Subvolume || subvolume == s.ID || slices.Contains(s.Former, subvolume))
}

// change changes the record of the share of t. The caller stores t.
func change(tx *state.Tx, t *state.Task, edit func(*state.Share)) error {
	s, err := Of(tx, *t)
	if err != nil {
		return err
	}
	edit(&s)
	pointAt(s, t)
	return put(tx, s)
}

// put stores a record, and updates its tasks.
func put(tx *state.Tx, s state.Share) error {
	if err := tx.PutShare(s); err != nil {
		return fmt.Errorf("store the record of %s: %w", s.Name, err)
	}
	all, err := tx.Tasks()
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	return storeTasks(tx, s, TasksOf(all, s.Subvolume)...)
}

// pointAt gives a task the subvolume and name of its share. The replica keeps its name.
func pointAt(s state.Share, t *state.Task) {
	if t.Share != s.Name {
		t.ReplicaName = t.Replica()
		t.Share = s.Name
	}
	t.ShareUUID = s.Subvolume
	t.Elsewhere = s.Elsewhere
}

// storeTasks stores tasks as those of s.
func storeTasks(tx *state.Tx, s state.Share, tasks ...state.Task) error {
	for _, t := range tasks {
		pointAt(s, &t)
		if err := tx.PutTask(t); err != nil {
			return fmt.Errorf("update task %s: %w", t.Name, err)
		}
	}
	return nil
}

// Attach gives the share of a new task a record, unless it has one. id is the ID that the pool has for the subvolume,
// or zero. all are the stored tasks. The caller stores t.
func Attach(tx *state.Tx, t *state.Task, subvolume btrfs.Share, id btrfs.UUID, all []state.Task) error {
	s, isStored, err := tx.Share(subvolume.UUID)
	if err != nil {
		return fmt.Errorf("read the record of %s: %w", subvolume.Name, err)
	}
	if !isStored {
		s = newRecord(subvolume)
		if s.ID, err = chooseID(tx, subvolume.UUID, id); err != nil {
			return err
		}
	}
	siblings := TasksOf(all, subvolume.UUID)
	if len(siblings) == 0 {
		s.Name = subvolume.Name
	}
	s = Step(s, Protect)
	if s.Guard.WhileLocal && !t.LocalOnly {
		s.Guard = state.ShareGuard{}
	}
	inheritLineage(t, siblings)
	pointAt(s, t)
	return tx.PutShare(s)
}

func newRecord(subvolume btrfs.Share) state.Share {
	return state.Share{
		ID: subvolume.UUID, Subvolume: subvolume.UUID, Name: subvolume.Name, Elsewhere: subvolume.Elsewhere, ReadOnly: subvolume.ReadOnly,
		Role: Live,
	}
}

// OfSubvolume returns the record of a subvolume, or the zero value.
func OfSubvolume(store *state.Store, subvolume btrfs.UUID) (state.Share, error) {
	return state.Read(store, func(tx *state.Tx) (state.Share, error) {
		s, _, err := tx.Share(subvolume)
		if err != nil {
			return state.Share{}, fmt.Errorf("read the record of subvolume %s: %w", subvolume, err)
		}
		return s, nil
	})
}

// NoteReadOnly records whether the share of t is read-only, unless a move may be the reason.
func NoteReadOnly(tx *state.Tx, t *state.Task, isReadOnly bool) error {
	return change(tx, t, func(s *state.Share) {
		if s.Role == Live {
			s.ReadOnly = isReadOnly
		}
	})
}

// chooseID returns the ID for a new record. A subvolume that a swap has moved aside becomes a share of its own.
func chooseID(tx *state.Tx, subvolume, inPool btrfs.UUID) (btrfs.UUID, error) {
	if inPool.IsZero() {
		return subvolume, nil
	}
	others, err := tx.Shares()
	if err != nil {
		return btrfs.UUID{}, fmt.Errorf("read share records: %w", err)
	}
	if slices.ContainsFunc(others, func(s state.Share) bool { return slices.Contains(s.Former, subvolume) }) {
		return IDAside(subvolume), nil
	}
	return inPool, nil
}

// IDAside returns the ID of a subvolume that a swap has moved aside. Its UUID may be the ID of the share that it has left.
func IDAside(subvolume btrfs.UUID) btrfs.UUID {
	sum := sha256.Sum256(subvolume[:])
	return btrfs.UUID(sum[:])
}

// Succeed records that the share of an attached task has replaced that of old, whose place the task takes. isSame
// means that it provably continues that share. The caller stores t.
func Succeed(tx *state.Tx, t *state.Task, old state.Task, isSame bool) error {
	previous, err := Of(tx, old)
	if err != nil || previous.Subvolume == t.ShareUUID {
		return err
	}
	if carriesRole(old) {
		if err := put(tx, Step(previous, GiveUp)); err != nil {
			return err
		}
	}
	return change(tx, t, func(s *state.Share) {
		s.Former = formerAfter(previous, *s)
		s.Home = previous.Home
		if isSame {
			s.ID = previous.ID
			s.Guard = previous.Guard
			s.Routine = previous.Routine
			SetLineage(t, Lineage(old))
		}
	})
}

// formerAfter returns the Former of next, which takes the place of previous.
func formerAfter(previous, next state.Share) []btrfs.UUID {
	var former []btrfs.UUID
	for _, subvolume := range slices.Concat(next.Former, []btrfs.UUID{previous.Subvolume}, previous.Former) {
		if subvolume != next.Subvolume && !subvolume.IsZero() && !slices.Contains(former, subvolume) {
			former = append(former, subvolume)
		}
	}
	return former[:min(len(former), maxFormer)]
}
