package state

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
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
	Failed bool      // select only failed runs
	Since  time.Time // earliest start time
	Limit  int       // maximum number of runs, keeping the newest
	Each   bool      // apply Limit per task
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

// prefix returns the longest key prefix shared by all matching runs.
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

// full reports whether n runs reach the limit.
func (f RunFilter) full(n int) bool { return f.Limit > 0 && n >= f.Limit }

// Runs returns the runs that match f, newest first. It stops reading a task's history once it has
// f.Limit matches, or reaches runs that are too old to be among them. See [Tx] for corrupt entries.
func (tx *Tx) Runs(f RunFilter) ([]Run, error) {
	it := tx.txn.NewIterator(badger.IteratorOptions{Reverse: true})
	defer it.Close()
	var runs []Run
	var errs []error
	var task []byte      // key prefix of the current task
	found := 0           // matches in the current task
	var oldest time.Time // f.Limit matches started at this time or later
	prefix := f.prefix()
	for it.Seek(after(prefix)); it.ValidForPrefix(prefix); {
		key := it.Item().Key()
		if of := key[:max(len(prefix), len(key)-numberSize)]; !bytes.Equal(of, task) {
			task, found = bytes.Clone(of), 0
			if !f.Each && f.full(len(runs)/2) {
				slices.SortStableFunc(runs, newestFirst)
				runs = runs[:f.Limit]
				oldest = runs[f.Limit-1].Started
			}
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
		if isTooOld := err == nil && r.Started.Before(oldest); f.full(found) || isTooOld {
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

// after returns a key that sorts after every run key with the given prefix.
func after(prefix []byte) []byte {
	return append(bytes.Clone(prefix), bytes.Repeat([]byte{0xff}, numberSize+1)...)
}

// LastRun returns the newest outgoing run of a task, and whether there is one.
func (tx *Tx) LastRun(task string) (Run, bool, error) {
	runs, err := tx.Runs(RunFilter{Side: Send, Task: task, Limit: 1})
	if err != nil || len(runs) == 0 {
		return Run{}, false, err
	}
	return runs[0], true, nil
}

// LastEndedRun is like LastRun for the runs that have ended.
func (tx *Tx) LastEndedRun(task string) (Run, bool, error) {
	last, err := tx.cache.lastEnded.get(tx, task, func() (Run, error) {
		newest, err := tx.Runs(RunFilter{Side: Send, Task: task, Limit: 3}) // the newest two may be unfinished
		if i := slices.IndexFunc(newest, func(r Run) bool { return r.State.Final() }); i >= 0 {
			return newest[i], err
		}
		return Run{}, err
	})
	last.Args = maps.Clone(last.Args)
	last.Hints = slices.Clone(last.Hints)
	return last, last.State.Final(), err
}

// TrimRuns trims the history of each task, outgoing or incoming, to its newest keep runs. It never
// deletes an unfinished run.
func (s *Store) TrimRuns(keep int) error { return s.TrimHistory(HistoryLimits{Most: keep}) }

// HistoryLimits bound the runs that each task keeps.
type HistoryLimits struct {
	Most   int
	Least  int       // are kept whatever their age
	Oldest time.Time // other runs that began earlier are deleted; zero for no limit
}

// TrimHistory is like TrimRuns, and also limits the age of the runs.
func (s *Store) TrimHistory(limits HistoryLimits) error {
	if err := s.spaceGuard.check(); err != nil {
		return err
	}
	batch := s.db.NewWriteBatch() // unlike a transaction, a batch has no size limit
	defer batch.Cancel()
	taskOf := func(key []byte) []byte { return key[:max(0, len(key)-numberSize)] }
	err := s.View(func(tx *Tx) (err error) {
		for keys := tx.keys([]byte{kindRun}); len(keys) > 0; {
			n := 1
			for n < len(keys) && bytes.Equal(taskOf(keys[n]), taskOf(keys[0])) {
				n++
			}
			for _, key := range tx.surplusRuns(keys[:n], limits) {
				open, readErr := tx.item(keyOf(kindOpenRun, key[1:]))
				err = errors.Join(err, readErr)
				if open == nil && readErr == nil {
					err = errors.Join(err, batch.Delete(key))
				}
			}
			keys = keys[n:]
		}
		return err
	})
	return errors.Join(err, batch.Flush())
}

// surplusRuns returns those of the keys of one task, oldest first, that exceed the limits.
func (tx *Tx) surplusRuns(keys [][]byte, limits HistoryLimits) [][]byte {
	n := max(len(keys)-limits.Most, 0)
	for ; n < len(keys)-limits.Least && !limits.Oldest.IsZero(); n++ {
		run, _, unreadable := get[Run](tx, keys[n]) // Check reports that
		if unreadable != nil || !run.Started.Before(limits.Oldest) {
			break
		}
	}
	return keys[:n]
}
