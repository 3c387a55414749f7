package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"btrmesh/internal/durable"
)

// schema is the version of the layout described in keys.go and value.go. Increase it, and add
// a migration, when stored values must be converted or the previous release would misread them. New fields do not need one.
const schema = 3

// A migration is one step in the conversion of a store. It may commit several transactions. An interrupted step runs
// again at the next start, so it must accept its own partial output. It never runs again once the next step has begun.
//
// A step leaves an entry that does not decode in place, where Check reports it. Any other failure stops the start.
type migration struct {
	schema uint32 // that the step leads to
	name   string // for errors
	run    func(*Store) error
}

// migrations lists the steps by number. An interrupted migration has stored the number of its step, so only append.
var migrations = []migration{
	1: {2, "convert runs, invites and rulings", migrateSchema1},
	2: {3, "store the records of shares", storeShareRecords},
	3: {3, "remove the records of shares from tasks", stripTasks},
	4: {3, "record the scope of grants", scopeGrants},
	5: {3, "mark the members that predate trust", markMembersBeforeTrust},
	6: {3, "remove the settings of policies from tasks", dropPolicySettings},
	7: {3, "convert open alerts", convertAlerts},
	8: {3, "exclude the dismissed folders of pools", excludeDismissedFolders},
}

// firstStep returns the number of the first step that data of the given schema lacks.
func firstStep(steps []migration, found uint32) uint32 {
	return uint32(slices.IndexFunc(steps, func(m migration) bool { return m.schema > found }))
}

// upgrade initializes an empty store or applies the steps that an older one lacks. It returns a
// *SchemaError for a newer schema and a *DamagedError for data without a schema number.
func (s *Store) upgrade(steps []migration) error {
	known := steps[len(steps)-1].schema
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
	case unfinished != 0: // the first attempt made the copy, before anything changed
		return s.migrate(steps, unfinished)
	case found == known:
		return nil
	}
	if err := s.keepCopy(found); err != nil {
		return fmt.Errorf("copy the state before migrating it: %w", err)
	}
	return s.migrate(steps, firstStep(steps, found))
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

// migrate applies the steps from the given number on. It raises the schema number first, so that an older release
// refuses a partly converted store.
func (s *Store) migrate(steps []migration, first uint32) error {
	known := steps[len(steps)-1].schema
	for number := first; int(number) < len(steps); number++ {
		err := s.rewrite(func(tx *Tx) error {
			return errors.Join(setSchema(tx.txn, kindSchema, known), setSchema(tx.txn, kindMigration, number))
		})
		if err == nil {
			err = steps[number].run(s)
		}
		if err != nil {
			return fmt.Errorf("migrate to schema %d: step %d, %s: %w", known, number, steps[number].name, err)
		}
	}
	if err := s.rewrite(func(tx *Tx) error { return tx.txn.Delete(keyOf(kindMigration)) }); err != nil {
		return fmt.Errorf("finish the migration to schema %d: %w", known, err)
	}
	s.log.Info("state migrated", "schema", known)
	return nil
}

// rewrite commits a transaction of a migration. Unlike Update, it counts no change of settings, so a mirror
// that was newer than the store stays newer.
func (s *Store) rewrite(fn func(*Tx) error) error {
	if err := s.spaceGuard.check(); err != nil {
		return err
	}
	return s.db.Update(func(txn *badger.Txn) error { return fn(&Tx{txn: txn, codec: s.codec}) })
}

// keepCopy closes the store, copies it to DIR.bak-SCHEMA and opens it again.
func (s *Store) keepCopy(number uint32) error {
	options := s.db.Opts()
	if options.InMemory {
		return nil
	}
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
	return errors.Join(os.RemoveAll(dst), os.Rename(partial, dst), durable.SyncDir(filepath.Dir(dst)))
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
		if err := durable.WriteFile(filepath.Join(dst, file.Name()), content, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// schemaAt returns the number stored under kindSchema or kindMigration, or 0 if the key
// is absent.
func (s *Store) schemaAt(kind byte) (uint32, error) {
	return Read(s, func(tx *Tx) (uint32, error) {
		value, err := tx.value(keyOf(kind))
		if value == nil || err != nil {
			return 0, err
		}
		return parseNumber(kind, value)
	})
}

func parseNumber(kind byte, value []byte) (uint32, error) {
	if len(value) != 4 || binary.BigEndian.Uint32(value) == 0 {
		return 0, &CorruptError{Key: keyName(keyOf(kind)), Err: fmt.Errorf("%x is not a schema number", value)}
	}
	return binary.BigEndian.Uint32(value), nil
}

// The header of the mirrors and backups that releases up to 1.3.0 wrote. They have no schema number. Those of
// schema 1 contain nothing that differs from schema 2, apart from raw membership records.
const (
	fileMagicV1    = "btrmesh members 1\n"
	schemaOfFileV1 = 2
)

// cutMagic returns a mirror file without its header.
func cutMagic(text []byte) ([]byte, bool) {
	if rest, ok := bytes.CutPrefix(text, []byte(fileMagicV1)); ok {
		return rest, true
	}
	return bytes.CutPrefix(text, []byte(fileMagic))
}

// schemaOfFile returns the schema of the entries of a mirror or backup. It returns a *SchemaError for a newer one.
func schemaOfFile(values map[string][]byte) (uint32, error) {
	value, isStored := values[string(keyOf(kindSchema))]
	if !isStored {
		return schemaOfFileV1, nil
	}
	found, err := parseNumber(kindSchema, value)
	if err != nil {
		return 0, err
	}
	if found > schema {
		return 0, &SchemaError{Found: found, Known: schema}
	}
	return found, nil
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
