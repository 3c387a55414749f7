package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dgraph-io/badger/v4"
)

// schema is the version of the layout described in keys.go and value.go. Increase it, and add
// a migration, when an older release would misread the new layout. New fields do not need one.
const schema = 2

// A migration converts a store to the next schema. It reads from tx and writes to batch, which
// commits in several transactions because a long history does not fit into one. An interrupted
// migration runs again at the next start, so it must accept its own partial output.
type migration func(s *Store, tx *Tx, batch *badger.WriteBatch) error

// migrations[n-1] converts schema n to schema n+1.
var migrations = [schema - 1]migration{migrateSchema1}

// upgrade initializes an empty store or applies the steps that an older one lacks. It returns a
// *SchemaError for a newer schema and a *DamagedError for data without a schema number.
func (s *Store) upgrade(steps []migration) error {
	known := uint32(len(steps) + 1)
	found, err := s.schemaAt(kindSchema)
	switch {
	case err != nil:
		return err
	case found == 0:
		return s.initialize(known)
	case found > known:
		return &SchemaError{Found: found, Known: known}
	}
	unfinished, err := s.schemaAt(kindMigration)
	switch {
	case err != nil:
		return err
	case unfinished != 0:
		found = unfinished // the first attempt made the copy, before anything changed
	case found < known:
		if err := s.keepCopy(found); err != nil {
			return fmt.Errorf("copy the state before migrating it: %w", err)
		}
	}
	for from := found; from < known; from++ {
		if err := s.migrate(from, steps[from-1]); err != nil {
			return fmt.Errorf("migrate from schema %d to %d: %w", from, from+1, err)
		}
		s.log.Info("state migrated", "from_schema", from, "to_schema", from+1)
	}
	return nil
}

// initialize writes the schema number into an empty store.
func (s *Store) initialize(number uint32) error {
	return s.db.Update(func(txn *badger.Txn) error {
		if !isEmpty(txn) { // the manifest was truncated, and Badger deleted the tables it no longer lists
			return &DamagedError{Dir: s.db.Opts().Dir, Files: map[string]error{badger.ManifestFilename: errTruncated}}
		}
		return setSchema(txn, kindSchema, number)
	})
}

// migrate applies one step. It raises the schema number first, so that an older release
// refuses a partly converted store.
func (s *Store) migrate(from uint32, step migration) error {
	err := s.db.Update(func(txn *badger.Txn) error {
		return errors.Join(setSchema(txn, kindSchema, from+1), setSchema(txn, kindMigration, from))
	})
	if err != nil {
		return err
	}
	batch := s.db.NewWriteBatch()
	defer batch.Cancel()
	if err := s.View(func(tx *Tx) error { return step(s, tx, batch) }); err != nil {
		return err
	}
	if err := batch.Flush(); err != nil {
		return err
	}
	return s.db.Update(func(txn *badger.Txn) error { return txn.Delete(keyOf(kindMigration)) })
}

// keepCopy closes the store, copies it to DIR.bak-SCHEMA and opens it again.
func (s *Store) keepCopy(number uint32) error {
	options := s.db.Opts()
	if err := s.db.Close(); err != nil {
		return err
	}
	path := fmt.Sprintf("%s.bak-%d", options.Dir, number)
	if err := copyStore(path, options.Dir); err != nil {
		return err
	}
	s.log.Info("state copied before its migration", "copy", path)
	if err := s.spaceGuard.check(); err != nil { // the copy may have filled the disk
		return err
	}
	db, err := badger.Open(options)
	if err != nil {
		return err
	}
	s.db = db
	return nil
}

// copyStore replaces dst with a durable copy of the closed store in src. An incomplete copy
// never has the name dst.
func copyStore(dst, src string) error {
	lock, err := lockDir(src)
	if err != nil {
		return err
	}
	defer unlockDir(lock)
	partial := dst + ".partial"
	if err := errors.Join(os.RemoveAll(partial), os.Mkdir(partial, 0o700)); err != nil {
		return err
	}
	if err := copyStoreFiles(partial, src); err != nil {
		return errors.Join(err, os.RemoveAll(partial))
	}
	return errors.Join(os.RemoveAll(dst), os.Rename(partial, dst), syncDir(filepath.Dir(dst)))
}

func copyStoreFiles(dst, src string) error {
	files, err := os.ReadDir(src)
	if err != nil {
		return err
	}
	for _, file := range files {
		if file.IsDir() || file.Name() == ballastName {
			continue
		}
		content, err := os.ReadFile(filepath.Join(src, file.Name())) // a table is a few MiB
		if err != nil {
			return err
		}
		if err := replaceFile(filepath.Join(dst, file.Name()), content); err != nil {
			return err
		}
	}
	return nil
}

// schemaAt returns the schema number stored under kindSchema or kindMigration, or 0 if the key
// is absent.
func (s *Store) schemaAt(kind byte) (uint32, error) {
	return Read(s, func(tx *Tx) (uint32, error) {
		value, err := tx.value(keyOf(kind))
		if value == nil || err != nil {
			return 0, err
		}
		if len(value) != 4 || binary.BigEndian.Uint32(value) == 0 {
			return 0, &CorruptError{Key: keyName(keyOf(kind)), Err: fmt.Errorf("%x is not a schema number", value)}
		}
		return binary.BigEndian.Uint32(value), nil
	})
}

func setSchema(txn *badger.Txn, kind byte, number uint32) error {
	return txn.Set(keyOf(kind), binary.BigEndian.AppendUint32(nil, number))
}

func isEmpty(txn *badger.Txn) bool {
	it := txn.NewIterator(badger.IteratorOptions{})
	defer it.Close()
	it.Rewind()
	return !it.Valid()
}
