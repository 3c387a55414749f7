package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"

	"btrmesh/btrfs"
)

// mirror is the file with the second copy of what no disk and no other appliance knows:
// who this appliance is, who it is with, how these are reached, grants, tasks and their
// settings. The zero mirror is none.
type mirror struct {
	stale atomic.Bool
	mu    sync.Mutex // held while the file is replaced
	path  string
}

// Restored counts what was restored from a mirror. The zero value: nothing had to be.
type Restored struct {
	Records, Tasks, Grants int // records are those of the membership
}

func countOf(values map[string][]byte) (r Restored) {
	for key := range values {
		switch key[0] {
		case kindRecord:
			r.Records++
		case kindTask:
			r.Tasks++
		case kindGrant:
			r.Grants++
		}
	}
	return r
}

// readMirror returns what is in the mirror at path, nil if there is none.
func (s *Store) readMirror(path string) (values map[string][]byte, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		values, err = s.unpack(text)
	}
	if err != nil && isDamage(err) {
		err = &DamagedError{Dir: filepath.Dir(path), Files: map[string]error{filepath.Base(path): err}}
	}
	return values, err
}

// UseMirror has the file at path be the mirror, which Open does itself. If the store is new,
// or older than the file, it is restored from there first. What was found and done is noted
// in m. Call it before anything else.
func (s *Store) UseMirror(path string, m *Mended) error {
	values, err := s.readMirror(path)
	if d, ok := errors.AsType[*DamagedError](err); ok {
		m.Damage = append(m.Damage, d)
		d.Aside = asideName(path)
		err = errors.Join(os.Rename(path, d.Aside), syncDir(filepath.Dir(path)))
	}
	if err == nil && len(values) > 0 {
		err = s.View(func(tx *Tx) error {
			me, err := tx.Appliance()
			changes, err1 := tx.changes()
			if err = errors.Join(err, err1); err == nil && (me.ID.IsZero() || changes < changesOf(values[string(keyOf(kindChanges))])) {
				m.Restored, err = countOf(values), s.restore(tx, values)
			}
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("restore the state from %s: %w", path, err)
	}
	s.mirror.mu.Lock()
	s.mirror.path = path
	s.mirror.mu.Unlock()
	s.writeMirror()
	return nil
}

// restore puts values in place of all that is mirrored; tx sees how it was before. How
// often that has changed is written last: without it, the next start does all this again.
func (s *Store) restore(tx *Tx, values map[string][]byte) (err error) {
	batch := s.db.NewWriteBatch() // of any size, other than a transaction
	defer batch.Cancel()
	for _, key := range tx.mirroredKeys() {
		err = errors.Join(err, batch.Delete(key))
	}
	for key, value := range values {
		if formats[key[0]].mirrored && key[0] != kindChanges {
			err = errors.Join(err, batch.Set([]byte(key), value))
		}
	}
	if err := errors.Join(err, batch.Flush()); err != nil {
		return err
	}
	return s.db.Update(func(txn *badger.Txn) error { return txn.Set(keyOf(kindChanges), values[string(keyOf(kindChanges))]) })
}

func (tx *Tx) mirroredKeys() (keys [][]byte) {
	for kind, format := range formats {
		if format.mirrored {
			keys = append(keys, tx.keys([]byte{kind})...)
		}
	}
	return keys
}

// writeMirror brings the mirror up to date. It only logs an error: what was committed is
// safe without its mirror, and the next change tries again.
func (s *Store) writeMirror() {
	s.mirror.stale.Store(true)
	s.mirror.mu.Lock()
	defer s.mirror.mu.Unlock()
	if s.mirror.path == "" || !s.mirror.stale.Swap(false) {
		return // another one has written what was committed here, too
	}
	text, err := s.Backup(nil)
	if err == nil {
		err = replaceFile(s.mirror.path, text)
	}
	if err != nil {
		s.log.Error("state not mirrored", "err", err)
	}
}

// changes returns how often something that is mirrored has changed.
func (tx *Tx) changes() (uint64, error) {
	value, err := tx.value(keyOf(kindChanges))
	return changesOf(value), err
}

func changesOf(value []byte) uint64 {
	if len(value) != 8 {
		return 0 // it was never counted
	}
	return binary.BigEndian.Uint64(value)
}

// countChange belongs to each transaction that changes something that is mirrored.
func (tx *Tx) countChange() error {
	n, err := tx.changes()
	if err != nil {
		return err
	}
	return tx.txn.Set(keyOf(kindChanges), binary.BigEndian.AppendUint64(nil, n+1))
}

// noteMirrored notes whether the mirror will have to follow, before value replaces what is
// at key.
func (tx *Tx) noteMirrored(key, value []byte) error {
	if tx.newer || !formats[key[0]].mirrored {
		return nil
	}
	before, err := tx.value(key)
	tx.newer = !bytes.Equal(tx.mirrored(key, before), tx.mirrored(key, value))
	return err
}

// numbersApart is how far the numbers of runs jump at most when a task is restored: those
// that were used are known to its target.
const numbersApart = 1000

// mirrored returns what is mirrored of the value at key, nil if it cannot be read: of a task
// not where its runs stand, which the disks and the target know.
func (c codec) mirrored(key, value []byte) []byte {
	var t Task
	if key[0] != kindTask {
		return value
	}
	if c.decode(value, &t) != nil {
		return nil
	}
	t.FreshAt, t.LastCommitted, t.Base, t.Took, t.ReplicaPath = time.Time{}, "", btrfs.UUID{}, 0, ""
	t.Failures, t.Stalled, t.NextTry, t.Busy = 0, 0, time.Time{}, ""
	t.RunRequested, t.FullRequested, t.CommittedAt = time.Time{}, false, time.Time{}
	t.NextRun = (t.NextRun/numbersApart + 1) * numbersApart
	value, _ = c.encode(t) // shorter than it was
	return value
}
