// Package state keeps what an appliance must remember over restarts: itself, its
// peers, grants, tasks, runs, the index of replicas and its invites. It owns the
// database, and nothing else knows Badger.
//
// What replicas exist is not decided here but by the pools: losing the store
// loses history and settings, never a replica.
package state

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"
)

// maxAttempts bounds how often a conflicting update is repeated. Of those that
// conflict one always succeeds, so it takes as many others to use them up.
const maxAttempts = 100

// Store is an open store. It is safe for concurrent use; the zero Store is not
// valid.
type Store struct {
	db   *badger.DB
	log  *slog.Logger
	room *room
	codec
	mirror  mirror
	updates atomic.Uint64
	changes *taskChanges
}

// Mended says what Open found and did. The zero value: all was sound.
type Mended struct {
	Damage   []*DamagedError // what was moved aside, see Aside
	Restored Restored
}

func (m *Mended) setAside(d *DamagedError) error {
	m.Damage = append(m.Damage, d)
	return d.setAside()
}

// Open opens the store in dir, and makes it if it is missing. The directory above must
// exist, and be the owner's alone. log gets Badger's messages.
//
// The file at mirrorPath is its mirror; without a path it has none. Damaged files are moved
// aside, and what they held is restored from the mirror. So is a store that is new, or older
// than its mirror.
//
// A store with an older schema is copied to dir.bak-SCHEMA and then migrated.
//
// The error wraps a *LockedError if another process has it open, a *SchemaError if a newer
// program wrote it, and a *FullError if the disk is too full to open it. One process at a
// time has it; no privileges are needed but those of the directory.
func Open(dir, mirrorPath string, log *slog.Logger) (s *Store, m Mended, err error) {
	if err = prepareDir(dir, &m); err == nil {
		s, err = open(smallOptions(dir), log)
	}
	if damaged, ok := errors.AsType[*DamagedError](err); ok {
		if err = errors.Join(m.setAside(damaged), makeDir(dir)); err == nil {
			s, err = open(smallOptions(dir), log)
		}
	}
	if err != nil {
		return nil, m, fmt.Errorf("open state %s: %w", dir, err)
	}
	if mirrorPath != "" {
		if err := s.UseMirror(mirrorPath, &m); err != nil {
			return nil, m, errors.Join(err, s.Close())
		}
	}
	return s, m, nil
}

// OpenMemory returns an empty store that is gone after Close and logs nothing.
// It works inside a testing/synctest bubble, where it has to be closed too.
func OpenMemory() (*Store, error) {
	s, err := open(smallOptions("").WithInMemory(true).WithSyncWrites(false), slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, fmt.Errorf("open state in memory: %w", err)
	}
	return s, nil
}

func open(o badger.Options, log *slog.Logger) (*Store, error) {
	c, err := newCodec()
	if err != nil {
		return nil, err
	}
	s := &Store{log: log, codec: c, changes: &taskChanges{byName: map[string]uint64{}}}
	if !o.InMemory {
		s.room = &room{dir: o.Dir, log: log}
	}
	if err := s.room.check(); err != nil {
		return nil, err
	}
	if s.db, err = badger.Open(o.WithLogger(logger{log})); err != nil {
		return nil, err
	}
	if err := s.upgrade(migrations[:]); err != nil {
		return nil, errors.Join(err, s.db.Close())
	}
	return s, nil
}

// Close waits for what is under way in the store itself and closes it. No
// transaction may be open, nor Compact run. Closing again does nothing. On a full
// disk it fails and leaves the store as a kill would, from which it recovers.
func (s *Store) Close() error {
	err := s.room.check()
	if err == nil {
		err = s.db.Close()
	}
	if err != nil {
		return fmt.Errorf("close state: %w", err)
	}
	return nil
}

// Updates returns how many transactions have written something since Open. A disk
// sleeps while there are none.
func (s *Store) Updates() uint64 { return s.updates.Load() }

// Writable returns the *FullError that Update would, nil if there is room.
func (s *Store) Writable() error { return s.room.check() }

// Read returns what one look into a store gives.
func Read[T any](s *Store, look func(*Tx) (T, error)) (v T, err error) {
	err = s.View(func(tx *Tx) error {
		v, err = look(tx)
		return err
	})
	return v, err
}

// View calls fn with a transaction that only reads, and returns its error.
func (s *Store) View(fn func(*Tx) error) error {
	return s.db.View(func(txn *badger.Txn) error { return fn(&Tx{txn: txn, codec: s.codec}) })
}

// Update calls fn with a transaction and commits it: when Update returns nil,
// everything fn did is on stable storage. If fn returns an error, nothing of it
// is, and Update returns that error.
//
// If another update changed what fn has read, fn is called again with a new
// transaction, so it must have no effects outside. After 100 times Update gives
// up. On a full disk it fails with a *FullError before it calls fn.
func (s *Store) Update(fn func(*Tx) error) error {
	if err := s.room.check(); err != nil {
		return fmt.Errorf("update state: %w", err)
	}
	var err error
	for range maxAttempts {
		if err = s.attempt(fn); !errors.Is(err, badger.ErrConflict) {
			return err
		}
	}
	return fmt.Errorf("update state: %w", err)
}

func (s *Store) attempt(fn func(*Tx) error) error {
	tx := &Tx{codec: s.codec, tasks: new([]string)}
	err := s.db.Update(func(txn *badger.Txn) error {
		tx.txn = txn
		if err := fn(tx); err != nil || !tx.newer {
			return err
		}
		return tx.countChange()
	})
	if err != nil || !tx.writes {
		return err
	}
	s.updates.Add(1)
	s.changes.note(*tx.tasks)
	if tx.newer {
		s.writeMirror()
	}
	return nil
}

// Checked is what Check has read.
type Checked struct {
	Entries int
	Bytes   int64 // of their values
}

// Check reads the whole store: all files, and each value as what it is. Its error joins
// what is damaged. The store may be in use meanwhile.
func (s *Store) Check() (Checked, error) {
	var done Checked
	_, unread := s.readMirror(s.mirror.path)
	errs := []error{unread}
	if s.room != nil && inspect(s.room.dir) != nil { // it may have deleted a file meanwhile, but not twice
		errs = append(errs, inspect(s.room.dir))
	}
	err := s.View(func(tx *Tx) error {
		it := tx.txn.NewIterator(badger.IteratorOptions{})
		defer it.Close()
		for it.Rewind(); it.Valid(); it.Next() {
			done.Entries++
			done.Bytes += it.Item().ValueSize()
			if err := it.Item().Value(func(value []byte) error { return tx.check(it.Item().Key(), value) }); err != nil {
				errs = append(errs, &CorruptError{Key: keyName(it.Item().Key()), Err: err})
			}
		}
		return nil
	})
	return done, errors.Join(append(errs, err)...)
}
