package state

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
)

// RenameTask renames a task and moves its history. The task must not run meanwhile. It fails with
// fs.ErrExist if the name is taken. A history does not fit into one transaction, so it is copied first:
// an interruption can leave surplus records, but the task never lacks any.
func (s *Store) RenameTask(from, to string) error {
	checkFree := func(tx *Tx) error {
		_, taken, err := tx.Task(to)
		if taken {
			return fmt.Errorf("task %s: %w", to, fs.ErrExist)
		}
		return err
	}
	if err := cmp.Or(CheckTask(to), s.View(checkFree)); err != nil {
		return err
	}
	if err := s.updateRuns(to, (*Tx).deleteRun); err != nil {
		return err
	}
	err := s.updateRuns(from, func(tx *Tx, r Run) error {
		r.Task = to
		return tx.PutRun(r)
	})
	if err != nil {
		return err
	}
	err = s.Update(func(tx *Tx) error {
		t, err := tx.NamedTask(from)
		t.Name = to
		return errors.Join(err, checkFree(tx), tx.PutTask(t), tx.DeleteTask(from))
	})
	if err != nil {
		return err
	}
	return s.updateRuns(from, (*Tx).deleteRun)
}

// updateRuns calls update for each outgoing run of a task, in small transactions.
func (s *Store) updateRuns(task string, update func(*Tx, Run) error) error {
	const runsPerTransaction = 50
	runs, err := Read(s, func(tx *Tx) ([]Run, error) { return tx.Runs(RunFilter{Side: Send, Task: task}) })
	for batch := range slices.Chunk(runs, runsPerTransaction) {
		if err != nil {
			break
		}
		err = s.Update(func(tx *Tx) (err error) {
			for _, r := range batch {
				err = errors.Join(err, update(tx, r))
			}
			return err
		})
	}
	return err
}

func (tx *Tx) deleteRun(r Run) error {
	key := r.key()
	return errors.Join(tx.drop(key), tx.drop(keyOf(kindOpenRun, key[1:])))
}
