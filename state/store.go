// Package state stores an appliance's persistent state: its own record, peers, grants, tasks, runs,
// replica index and invites. It is the only package that uses Badger.
//
// The pools are the authority on which replicas exist. Losing the store loses history and settings,
// never a replica.
//
// No run waits for the mirror. A change of settings is in the mirror before it is acknowledged, and a policy or apply writes
// it once for all its tasks. The facts that runs find follow within 10 seconds.
//
// One lookup decides access, Tx.GrantFor. The members that a grant for all leaves out are listed in that grant, so
// every stored grant is a permission.
package state

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"
)

// Store is an open store. It is safe for concurrent use; the zero Store is not
// valid.
type Store struct {
	db         *badger.DB
	log        *slog.Logger
	spaceGuard *spaceGuard
	codec
	mirror  mirror
	updates atomic.Uint64
	changes *taskChanges

	// writer is full during a write transaction. Unlike a mutex, a channel admits its waiters in
	// arrival order, and lets the time of a testing/synctest bubble pass while they wait.
	writer chan struct{}
}

// Mended describes the damage that Open found and repaired. It is zero for an intact store.
type Mended struct {
	Damage   []*DamagedError // files that were moved aside; see Aside
	Restored Restored
}

func (m *Mended) setAside(d *DamagedError) error {
	m.Damage = append(m.Damage, d)
	return d.setAside()
}

// Open opens the store in dir, creating it if needed. The parent directory must exist and be
// private to its owner. Badger's messages go to log.
//
// An empty mirrorPath disables the mirror. Damaged files are moved aside. A store that is damaged,
// new or older than its mirror is restored from the mirror.
//
// A store with an older schema is copied to dir.bak-SCHEMA and then migrated. The entries of an older mirror are
// migrated after they are restored.
//
// The error wraps a *LockedError if another process has the store open, a *SchemaError if a newer
// release wrote it or its mirror, and a *FullError if the disk is too full. Open needs no privileges beyond
// access to the directory.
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

// OpenMemory returns an empty in-memory store that logs nothing. A store opened in a
// testing/synctest bubble must be closed in it.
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
	s := &Store{log: log, codec: c, changes: &taskChanges{byName: map[string]uint64{}}, writer: make(chan struct{}, 1)}
	if !o.InMemory {
		s.spaceGuard = &spaceGuard{dir: o.Dir, log: log}
	}
	if err := s.spaceGuard.check(); err != nil {
		return nil, err
	}
	if s.db, err = badger.Open(o.WithLogger(logger{log})); err != nil {
		return nil, err
	}
	if err := s.upgrade(migrations); err != nil {
		return nil, errors.Join(err, s.db.Close())
	}
	return s, nil
}

// Close waits for background work and closes the store. It is idempotent and must not run
// concurrently with a transaction or Compact. On a full disk it fails, and the next Open recovers
// as after a crash.
func (s *Store) Close() error {
	s.FlushMirror()
	err := s.spaceGuard.check()
	if err == nil {
		err = s.db.Close()
	}
	if err != nil {
		return fmt.Errorf("close state: %w", err)
	}
	return nil
}

// Updates returns the number of transactions that have written data since Open. The disk can spin
// down while it stays constant.
func (s *Store) Updates() uint64 { return s.updates.Load() }

// Writable returns a *FullError if the disk is too full for Update.
func (s *Store) Writable() error { return s.spaceGuard.check() }

// Read calls fn in a read-only transaction and returns its result.
func Read[T any](s *Store, fn func(*Tx) (T, error)) (v T, err error) {
	err = s.View(func(tx *Tx) error {
		v, err = fn(tx)
		return err
	})
	return v, err
}

// View calls fn with a transaction that only reads, and returns its error.
func (s *Store) View(fn func(*Tx) error) error {
	return s.db.View(func(txn *badger.Txn) error { return fn(&Tx{txn: txn, codec: s.codec}) })
}

// Update calls fn in a transaction and commits it. If Update returns nil, the changes are on stable
// storage, and changed settings are in the mirror too. If fn fails, Update discards the changes and returns its error.
//
// Updates run one at a time, in arrival order, and do not block readers. fn must therefore be quick.
// It must not call Update, or wait for a lock that another goroutine holds while calling Update.
// On a full disk Update returns a *FullError without calling fn.
func (s *Store) Update(fn func(*Tx) error) error {
	tx, err := s.commit(fn)
	if err != nil {
		return err
	}
	// The next writer is already running, so one write of the mirror can cover several commits.
	switch {
	case tx.settingsChanged && !tx.mirrorDeferred:
		s.writeMirror()
	case tx.settingsChanged || tx.findingsChanged:
		s.writeMirrorLater()
	}
	return nil
}

// commit waits for earlier writers, calls fn and returns the committed transaction.
func (s *Store) commit(fn func(*Tx) error) (*Tx, error) {
	s.writer <- struct{}{}
	defer func() { <-s.writer }()
	if err := s.spaceGuard.check(); err != nil {
		return nil, fmt.Errorf("update state: %w", err)
	}
	tx := &Tx{codec: s.codec, tasks: new([]string)}
	err := s.db.Update(func(txn *badger.Txn) error {
		tx.txn = txn
		if err := fn(tx); err != nil || !tx.settingsChanged {
			return err
		}
		return tx.countChange()
	})
	if err != nil {
		return nil, err
	}
	if tx.writes {
		s.updates.Add(1)
		s.changes.note(*tx.tasks)
	}
	return tx, nil
}

// Checked counts the data that Check read.
type Checked struct {
	Entries int
	Bytes   int64 // total size of the values
}

// Check verifies all files and decodes all values. It returns all damage as a joined error. The
// store may be in use during the check.
func (s *Store) Check() (Checked, error) {
	var done Checked
	_, readErr := s.readMirror(s.mirror.path)
	errs := []error{readErr}
	if s.spaceGuard != nil && inspect(s.spaceGuard.dir, checkOpenLog) != nil { // retry, since Badger may have just deleted a file
		errs = append(errs, inspect(s.spaceGuard.dir, checkOpenLog))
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
