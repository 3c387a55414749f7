package state

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/dgraph-io/badger/v4"
)

// Tx is a transaction. It sees the store as of its start, plus its own changes. It is valid until
// the function that received it returns and is not safe for concurrent use.
//
// A value that does not decode yields a *CorruptError naming its key. List methods return the
// readable values together with the joined errors.
type Tx struct {
	txn    *badger.Txn
	writes bool      // the transaction wrote or deleted a key
	tasks  *[]string // see noteTask; nil outside Update. A pointer keeps Tx comparable.

	settingsChanged bool // the transaction changed mirrored data other than the findings of runs
	findingsChanged bool // see Task.withoutFindings
	mirrorDeferred  bool
	codec
}

// get returns the value at key and whether it exists.
func get[T any](tx *Tx, key []byte) (v T, found bool, err error) {
	item, err := tx.item(key)
	if item == nil || err != nil {
		return v, false, err
	}
	v, err = read[T](tx, item)
	return v, err == nil, err
}

// item returns the item at key, or nil if there is none.
func (tx *Tx) item(key []byte) (*badger.Item, error) {
	item, err := tx.txn.Get(key)
	if errors.Is(err, badger.ErrKeyNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", keyName(key), err)
	}
	return item, nil
}

// read decodes the value of item. On an error it returns the zero T.
func read[T any](tx *Tx, item *badger.Item) (T, error) {
	var v T
	if err := tx.readInto(item, &v); err != nil {
		var none T
		return none, err
	}
	return v, nil
}

// readInto decodes the value of item into the zero value that v points to.
func (tx *Tx) readInto(item *badger.Item, v any) error {
	err := item.Value(func(value []byte) (err error) {
		if t, isTask := v.(*Task); isTask {
			*t, err = tx.decodeTask(item.Key(), value)
			return err
		}
		return tx.decode(value, v)
	})
	if err != nil {
		return &CorruptError{Key: keyName(item.Key()), Err: err}
	}
	return nil
}

// list returns the values of all keys that begin with prefix, in key order.
func list[T any](tx *Tx, prefix []byte) ([]T, error) { return appendList[T](nil, tx, prefix) }

func appendList[T any](all []T, tx *Tx, prefix []byte) ([]T, error) {
	var errs []error
	for item := range tx.within(prefix) {
		var zero T
		all = append(all, zero)
		if err := tx.readInto(item, &all[len(all)-1]); err != nil {
			errs = append(errs, err)
			all = all[:len(all)-1]
		}
	}
	if len(all) == 0 {
		all = nil
	}
	return all, errors.Join(errs...)
}

// keys returns all keys that begin with prefix, in order.
func (tx *Tx) keys(prefix []byte) [][]byte {
	var keys [][]byte
	for item := range tx.within(prefix) {
		keys = append(keys, bytes.Clone(item.Key()))
	}
	return keys
}

// seekAfter is the number of old versions of a key that take about as long to step through as one seek.
const seekAfter = 16

// within yields the current item of each key with the given prefix, in key order. An item is valid until the next one.
//
// Badger keeps every version of a key until Compact, and a task collects thousands. Its default iterator steps through
// them all, so within asks for the versions and seeks past them.
func (tx *Tx) within(prefix []byte) iter.Seq[*badger.Item] {
	return func(yield func(*badger.Item) bool) {
		// The Prefix option avoids scanning deleted keys past the range, which ValidForPrefix alone would do.
		it := tx.txn.NewIterator(badger.IteratorOptions{Prefix: prefix, AllVersions: true})
		defer it.Close()
		var key []byte
		for it.Rewind(); it.Valid(); skipVersions(it, key) {
			newest := it.Item()
			key = newest.KeyCopy(key)
			if !newest.IsDeletedOrExpired() && !yield(newest) {
				return
			}
		}
	}
}

// skipVersions advances an iterator from a version of key to the next key.
func skipVersions(it *badger.Iterator, key []byte) {
	for range seekAfter {
		if it.Next(); !it.Valid() || !bytes.Equal(it.Item().Key(), key) {
			return
		}
	}
	it.Seek(append(slices.Clip(key), 0))
}

// value returns a copy of the bytes at key, nil if there are none.
func (tx *Tx) value(key []byte) ([]byte, error) {
	item, err := tx.item(key)
	if item == nil || err != nil {
		return nil, err
	}
	return item.ValueCopy([]byte{}) // an empty value must not be nil
}

// put encodes v and stores it under the key built from kind and parts. No part may be empty or all
// zeros.
func (tx *Tx) put(v any, kind byte, parts ...[]byte) error {
	key := keyOf(kind, parts...)
	value, err := tx.encode(v)
	if slices.ContainsFunc(parts, func(part []byte) bool { return len(bytes.Trim(part, "\x00")) == 0 }) {
		err = errors.New("a part of its key is missing")
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", keyName(key), err)
	}
	return tx.set(key, value)
}

// set stores value at key. The caller must not modify either until the transaction ends.
func (tx *Tx) set(key, value []byte) error {
	tx.writes = true
	if err := errors.Join(tx.noteMirrored(key, value), tx.txn.Set(key, value)); err != nil {
		return fmt.Errorf("write %s: %w", keyName(key), err)
	}
	return nil
}

// drop deletes key if it exists.
func (tx *Tx) drop(key []byte) error {
	tx.writes = true
	if err := errors.Join(tx.noteMirrored(key, nil), tx.txn.Delete(key)); err != nil {
		return fmt.Errorf("delete %s: %w", keyName(key), err)
	}
	return nil
}
