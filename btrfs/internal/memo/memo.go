// Package memo remembers the result of a read until its input changes.
package memo

import "sync/atomic"

// Value holds the last result and the key that it was read under. The zero Value
// is empty. It is safe for concurrent use. Callers must not modify results.
type Value[K comparable, V any] struct{ last atomic.Pointer[entry[K, V]] }

type entry[K comparable, V any] struct {
	key   K
	value V
}

// Get returns the result for key, and calls read unless it is remembered. A
// result that comes with an error is returned but not remembered.
func (m *Value[K, V]) Get(key K, read func() (V, error)) (V, error) {
	if last := m.last.Load(); last != nil && last.key == key {
		return last.value, nil
	}
	value, err := read()
	if err == nil {
		m.last.Store(&entry[K, V]{key, value})
	}
	return value, err
}

// Peek returns the result for key if it is remembered.
func (m *Value[K, V]) Peek(key K) (value V, isKnown bool) {
	if last := m.last.Load(); last != nil && last.key == key {
		return last.value, true
	}
	return value, false
}
