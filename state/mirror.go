package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"btrmesh/internal/durable"
)

// Restored counts the entries restored from a mirror. It is zero if no restore was needed.
type Restored struct {
	Records, Tasks, Grants int // Records counts membership records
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

// readMirror returns the entries of the mirror at path, or nil if the file does not exist.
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

// UseMirror makes the file at path the store's mirror. A store that is new or older than the file
// is first restored from it. Damage and repairs are recorded in m. Open calls UseMirror; other
// callers must do so before using the store.
func (s *Store) UseMirror(path string, m *Mended) error {
	values, err := s.readMirror(path)
	if d, ok := errors.AsType[*DamagedError](err); ok {
		m.Damage = append(m.Damage, d)
		d.Aside = asideName(path)
		err = errors.Join(os.Rename(path, d.Aside), durable.SyncDir(filepath.Dir(path)))
	}
	if err == nil && len(values) > 0 {
		m.Restored, err = s.restoreIfOutdated(values)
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

// restoreIfOutdated restores and migrates the entries of a mirror, if the store is new or older.
func (s *Store) restoreIfOutdated(values map[string][]byte) (Restored, error) {
	found, err := schemaOfFile(values)
	if err != nil {
		return Restored{}, err
	}
	me, err := Read(s, (*Tx).Appliance)
	if err != nil {
		return Restored{}, err
	}
	changes, err := Read(s, (*Tx).changes)
	if err != nil {
		return Restored{}, err
	}
	if !me.ID.IsZero() && changes >= changesOf(values[string(keyOf(kindChanges))]) {
		return Restored{}, nil
	}
	if err := s.View(func(tx *Tx) error { return s.restore(tx, values, found) }); err != nil {
		return Restored{}, err
	}
	return countOf(values), s.upgrade(migrations)
}

// restore replaces all mirrored entries with values of the given schema; tx sees the previous state. It writes the
// change counter last, so that the next start repeats an interrupted restore. The same transaction notes the
// migration that the entries need.
func (s *Store) restore(tx *Tx, values map[string][]byte, found uint32) (err error) {
	batch := s.db.NewWriteBatch() // unlike a transaction, a batch has no size limit
	defer batch.Cancel()
	err = batch.Delete(keyOf(kindChanges))
	for _, key := range tx.mirroredKeys() {
		err = errors.Join(err, batch.Delete(key))
	}
	for key, value := range values {
		if formatOf([]byte(key)).mirrored && key[0] != kindChanges {
			err = errors.Join(err, batch.Set([]byte(key), value))
		}
	}
	if err := errors.Join(err, batch.Flush()); err != nil {
		return err
	}
	return s.db.Update(func(txn *badger.Txn) error {
		if found < schema {
			if err := setSchema(txn, kindMigration, firstStep(migrations, found)); err != nil {
				return err
			}
		}
		return txn.Set(keyOf(kindChanges), values[string(keyOf(kindChanges))])
	})
}

func (tx *Tx) mirroredKeys() (keys [][]byte) {
	for kind, format := range formats {
		if format.mirrored {
			keys = append(keys, tx.keys([]byte{kind})...)
		}
	}
	return slices.DeleteFunc(keys, func(key []byte) bool { return !formatOf(key).mirrored })
}

// changes returns the number of transactions that changed settings.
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

// countChange increments the change counter. Every transaction that changes settings must call it.
func (tx *Tx) countChange() error {
	n, err := tx.changes()
	if err != nil {
		return err
	}
	return tx.txn.Set(keyOf(kindChanges), binary.BigEndian.AppendUint64(nil, n+1))
}

// noteMirrored records how writing value at key changes the mirror. Call it before the write.
func (tx *Tx) noteMirrored(key, value []byte) error {
	if tx.settingsChanged || !formatOf(key).mirrored {
		return nil
	}
	before, err := tx.value(key)
	if err != nil {
		return err
	}
	if key[0] != kindTask {
		tx.settingsChanged = !bytes.Equal(before, value)
		return nil
	}
	old, oldErr := tx.decodeTask(key, before)
	now, nowErr := tx.decodeTask(key, value)
	isEdit := oldErr == nil && nowErr == nil
	if !isEdit { // the task is new, deleted or corrupt
		tx.settingsChanged = !bytes.Equal(before, value)
		return nil
	}
	old, now = old.withoutProgress(), now.withoutProgress()
	tx.settingsChanged = old.withoutFindings() != now.withoutFindings()
	tx.findingsChanged = tx.findingsChanged || old != now
	return nil
}

// runNumberStep is the multiple to which the mirror rounds up NextRun, so that a restored task never
// reuses a run number that its target has seen.
const runNumberStep = 1000

// mirrored returns value as the mirror stores it, or an error if it is corrupt.
func (c codec) mirrored(key, value []byte) ([]byte, error) {
	if key[0] != kindTask {
		return value, c.check(key, value)
	}
	t, err := c.decodeTask(key, value)
	if err != nil {
		return nil, err
	}
	return c.encode(t.withoutProgress())
}

// withoutProgress returns t as the mirror stores it.
func (t Task) withoutProgress() Task {
	t.Progress = Progress{NextRun: (t.NextRun/runNumberStep + 1) * runNumberStep}
	return t
}

func (t Task) withoutFindings() Task {
	t.Findings = Findings{}
	return t
}
