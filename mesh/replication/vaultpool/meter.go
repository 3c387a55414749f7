package vaultpool

import (
	"sync/atomic"

	"btrmesh/vault/backup"
	"btrmesh/vault/repo"
)

// Progress is the state of an upload.
type Progress struct {
	ReadBytes  int64 // from the share
	AddedBytes int64 // to packs, including those that are still in memory
	repo.Delivery
}

// Meter follows the latest attempt at an upload. The zero value is ready to use. It is safe for concurrent use.
type Meter struct {
	attempt atomic.Pointer[func() Progress]
}

// Progress returns the present state.
func (m *Meter) Progress() Progress {
	if progress := m.attempt.Load(); progress != nil {
		return (*progress)()
	}
	return Progress{}
}

// follow makes m report on an attempt. After end, m no longer refers to the memory of w.
func (m *Meter) follow(w *repo.Writer, req *backup.Request) (end func(isStored bool)) {
	var read, matched atomic.Int64
	req.Progress = read.Store
	req.Matched = func(bytes int64) { matched.Add(bytes) }
	progress := func() Progress {
		p := Progress{ReadBytes: read.Load(), AddedBytes: w.Stats().StoredBytes, Delivery: w.Delivery()}
		p.KnownBytes += matched.Load()
		return p
	}
	m.attempt.Store(&progress)
	return func(isStored bool) {
		last := progress()
		if isStored { // another session may have uploaded a small change
			last.WireBytes = last.AddedBytes
			last.SentBytes = max(last.ReadBytes-last.KnownBytes, 0)
		}
		m.attempt.Store(new(func() Progress { return last }))
	}
}
