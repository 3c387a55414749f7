package state

import "sync"

// memo keeps the results of one kind of read until the next commit, because the periodic checks of an idle appliance
// repeat them for every task. It is safe for concurrent use.
type memo[K comparable, V any] struct {
	mu      sync.Mutex
	version uint64 // of the whole store
	results map[K]V
}

// get returns the result that read has in tx. The caller must not modify it.
func (m *memo[K, V]) get(tx *Tx, key K, read func() (V, error)) (V, error) {
	if tx.writes {
		return read()
	}
	version := tx.txn.ReadTs()
	if result, isKnown := m.lookUp(version, key); isKnown {
		return result, nil
	}
	result, err := read()
	if err == nil {
		m.keep(version, key, result)
	}
	return result, err
}

func (m *memo[K, V]) lookUp(version uint64, key K) (V, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	result, isKept := m.results[key]
	return result, isKept && version == m.version
}

func (m *memo[K, V]) keep(version uint64, key K, result V) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.results == nil || version != m.version {
		m.version = version
		m.results = map[K]V{}
	}
	m.results[key] = result
}
