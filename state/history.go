package state

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/dgraph-io/badger/v4"

	"btrmesh/certs"
)

// RunFilter selects runs. Zero fields select all.
type RunFilter struct {
	Side   Side
	Peer   certs.ID
	Task   string
	Share  string
	Pool   string    // on the target
	Failed bool      // only those
	Since  time.Time // started then or later
	Limit  int       // the newest so many
	Each   bool      // so many of each task
}

func (f RunFilter) matches(r Run) bool {
	return (f.Side == 0 || r.Side == f.Side) &&
		(f.Peer.IsZero() || r.Peer == f.Peer) &&
		(f.Task == "" || r.Task == f.Task) &&
		(f.Share == "" || r.Share == f.Share) &&
		(f.Pool == "" || r.Pool == f.Pool) &&
		(!f.Failed || r.State == Failed) &&
		!r.Started.Before(f.Since)
}

// prefix is the longest beginning that the keys of all matches have in common.
func (f RunFilter) prefix() []byte {
	switch {
	case f.Side == Send && f.Task != "", f.Side == Receive && f.Task != "" && !f.Peer.IsZero():
		return runGroup(f.Side, f.Peer, f.Task)
	case f.Side == Receive && !f.Peer.IsZero():
		return append([]byte{kindRun, byte(Receive)}, f.Peer[:]...)
	case f.Side != 0:
		return []byte{kindRun, byte(f.Side)}
	}
	return []byte{kindRun}
}

// full reports whether n runs are enough.
func (f RunFilter) full(n int) bool { return f.Limit > 0 && n >= f.Limit }

// Runs returns the runs that match f, the newest first. With a limit it reads
// little more than that many of each task, however long the history is. See Tx
// for corrupt ones.
func (tx *Tx) Runs(f RunFilter) ([]Run, error) {
	it := tx.txn.NewIterator(badger.IteratorOptions{Reverse: true})
	defer it.Close()
	var runs []Run
	var errs []error
	var task []byte // what the keys of one task begin with
	found := 0      // of that
	prefix := f.prefix()
	for it.Seek(after(prefix)); it.ValidForPrefix(prefix); {
		key := it.Item().Key()
		if of := key[:max(len(prefix), len(key)-numberSize)]; !bytes.Equal(of, task) {
			task, found = bytes.Clone(of), 0
		}
		r, err := read[Run](tx, it.Item())
		if err != nil {
			errs = append(errs, err)
		} else if f.matches(r) {
			runs = append(runs, r)
			found++
		}
		if f.full(found) && bytes.Equal(task, prefix) {
			break // seeking further would step through every old version of the preceding key
		}
		if f.full(found) {
			it.Seek(task) // all keys of the task are greater
		} else {
			it.Next()
		}
	}
	slices.SortStableFunc(runs, newestFirst)
	if f.full(len(runs)) && !f.Each {
		runs = runs[:f.Limit]
	}
	return runs, errors.Join(errs...)
}

func newestFirst(a, b Run) int {
	return cmp.Or(b.Started.Compare(a.Started), cmp.Compare(b.Number, a.Number))
}

// after is greater than all keys of ours that begin with prefix.
func after(prefix []byte) []byte {
	return append(bytes.Clone(prefix), bytes.Repeat([]byte{0xff}, numberSize+1)...)
}

// LastRun returns the newest run of a task of this appliance, false if there is none.
func (tx *Tx) LastRun(task string) (Run, bool, error) {
	runs, err := tx.Runs(RunFilter{Side: Send, Task: task, Limit: 1})
	if err != nil || len(runs) == 0 {
		return Run{}, false, err
	}
	return runs[0], true, nil
}

// TrimRuns deletes all final runs of each task, on either side, but those among the newest
// keep.
func (s *Store) TrimRuns(keep int) error {
	if err := s.room.check(); err != nil {
		return err
	}
	batch := s.db.NewWriteBatch() // of any size, other than a transaction
	defer batch.Cancel()
	err := s.View(func(tx *Tx) (err error) {
		var task []byte // what the keys of one task begin with
		newer := 0      // runs of that
		for _, key := range slices.Backward(tx.keys([]byte{kindRun})) {
			if of := key[:max(0, len(key)-numberSize)]; !bytes.Equal(of, task) {
				task, newer = of, 0
			}
			if newer++; newer <= keep {
				continue
			}
			open, unread := tx.item(keyOf(kindOpenRun, key[1:]))
			if err = errors.Join(err, unread); open == nil && unread == nil {
				err = errors.Join(err, batch.Delete(key))
			}
		}
		return err
	})
	return errors.Join(err, batch.Flush())
}
