package state

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/dgraph-io/badger/v4"
)

// Tx is one transaction: it sees the store as it was when it began, and its own
// changes. It is valid until the function it was given to returns, and belongs
// to one goroutine.
//
// A value that cannot be read is a *CorruptError naming its key. Methods that
// return several values return the readable ones beside such errors, joined.
type Tx struct {
	txn    *badger.Txn
	writes bool      // something
	newer  bool      // than the mirror
	tasks  *[]string // see noteTask; nil outside Update. A pointer keeps Tx comparable.
	codec
}

// get returns the value at key, false if there is none.
func get[T any](tx *Tx, key []byte) (v T, found bool, err error) {
	item, err := tx.item(key)
	if item == nil || err != nil {
		return v, false, err
	}
	v, err = read[T](tx, item)
	return v, err == nil, err
}

// item returns what is at key, nil if there is nothing.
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
	err := item.Value(func(value []byte) error { return tx.decode(value, &v) })
	if err != nil {
		var none T
		return none, &CorruptError{Key: keyName(item.Key()), Err: err}
	}
	return v, nil
}

// list returns the values of all keys that begin with prefix, in key order.
func list[T any](tx *Tx, prefix []byte) ([]T, error) {
	it := tx.within(prefix)
	defer it.Close()
	var all []T
	var errs []error
	for it.Rewind(); it.Valid(); it.Next() {
		v, err := read[T](tx, it.Item())
		if err != nil {
			errs = append(errs, err)
			continue
		}
		all = append(all, v)
	}
	return all, errors.Join(errs...)
}

// keys returns all keys that begin with prefix, in order.
func (tx *Tx) keys(prefix []byte) [][]byte {
	it := tx.within(prefix)
	defer it.Close()
	var keys [][]byte
	for it.Rewind(); it.Valid(); it.Next() {
		keys = append(keys, bytes.Clone(it.Item().Key()))
	}
	return keys
}

// within returns an iterator over the keys that begin with prefix, to be closed before the
// next one is made: Badger allows one at a time in a transaction that writes. It ends where
// they do: ValidForPrefix alone would look through all that was deleted behind them.
func (tx *Tx) within(prefix []byte) *badger.Iterator {
	return tx.txn.NewIterator(badger.IteratorOptions{Prefix: prefix})
}

// value returns a copy of the bytes at key, nil if there are none.
func (tx *Tx) value(key []byte) ([]byte, error) {
	item, err := tx.item(key)
	if item == nil || err != nil {
		return nil, err
	}
	return item.ValueCopy([]byte{}) // an empty one is not nil
}

// put encodes v and sets it at the key of these parts, none of which may be missing.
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

// set takes over key and value until the transaction ends.
func (tx *Tx) set(key, value []byte) error {
	tx.writes = true
	if err := errors.Join(tx.noteMirrored(key, value), tx.txn.Set(key, value)); err != nil {
		return fmt.Errorf("write %s: %w", keyName(key), err)
	}
	return nil
}

// drop deletes key, there or not.
func (tx *Tx) drop(key []byte) error {
	tx.writes = true
	if err := errors.Join(tx.noteMirrored(key, nil), tx.txn.Delete(key)); err != nil {
		return fmt.Errorf("delete %s: %w", keyName(key), err)
	}
	return nil
}
