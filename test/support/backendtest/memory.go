// Package backendtest provides a backend in memory with fault injection, and the tests that every backend must pass.
package backendtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"btrmesh/internal/throttle"
	"btrmesh/vault/backend"
)

// ErrKilled is the error of every request after the point that KillAfter set.
var ErrKilled = errors.New("the client was killed")

// Op is a kind of request.
type Op string

// The requests of a backend.
const (
	Save   Op = "save"
	Load   Op = "load"
	Size   Op = "size"
	List   Op = "list"
	Remove Op = "remove"
)

// Counts is the traffic of a Memory.
type Counts struct {
	Saves, Loads, Sizes, Lists, Removes int
	SavedBytes, LoadedBytes             int64
}

// Requests returns the number of all requests.
func (c Counts) Requests() int { return c.Saves + c.Loads + c.Sizes + c.Lists + c.Removes }

// Memory is a backend.Disk in memory. It is safe for concurrent use.
type Memory struct {
	mu        sync.Mutex
	files     map[backend.Handle][]byte // the content is never changed in place
	used      int64                     // by files
	reserved  int64
	capacity  int64
	readOnly  bool
	failure   error
	remaining int // requests until failure applies
	hook      func(context.Context, Op, backend.Handle) error
	counts    Counts
}

var _ backend.Disk = (*Memory)(nil)

// NewMemory returns an empty backend of unlimited size.
func NewMemory() *Memory {
	return &Memory{files: map[backend.Handle][]byte{}, capacity: math.MaxInt64}
}

// FailAfter lets n more requests succeed. All later ones fail with err, until Revive.
func (m *Memory) FailAfter(n int, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.remaining = n
	m.failure = err
}

// KillAfter leaves the files as they would be if the client died after n more requests.
func (m *Memory) KillAfter(n int) { m.FailAfter(n, ErrKilled) }

// Unplug makes every request fail with backend.ErrUnavailable, until Revive.
func (m *Memory) Unplug() { m.FailAfter(0, backend.ErrUnavailable) }

// Revive ends FailAfter, KillAfter and Unplug.
func (m *Memory) Revive() { m.FailAfter(0, nil) }

// SetHook calls hook before each request. It may block or use m. Its error fails the request.
func (m *Memory) SetHook(hook func(context.Context, Op, backend.Handle) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hook = hook
}

// SetReadOnly makes changes fail with backend.ErrReadOnly.
func (m *Memory) SetReadOnly(readOnly bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.readOnly = readOnly
}

// SetCapacity limits the bytes of the files and the reserve. Zero removes the limit.
func (m *Memory) SetCapacity(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.capacity = bytes
	if bytes == 0 {
		m.capacity = math.MaxInt64
	}
}

// Fill lowers the capacity so that no byte is free.
func (m *Memory) Fill() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.capacity = m.used + m.reserved
}

// Used returns the bytes of all files, without the reserve.
func (m *Memory) Used() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used
}

// TakeCounts returns the traffic since its last call.
func (m *Memory) TakeCounts() Counts {
	m.mu.Lock()
	defer m.mu.Unlock()
	counts := m.counts
	m.counts = Counts{}
	return counts
}

// Handles returns the files of a kind, sorted by name. Like the other methods for tampering, it is not a request.
func (m *Memory) Handles(kind backend.Kind) []backend.Handle {
	m.mu.Lock()
	defer m.mu.Unlock()
	var handles []backend.Handle
	for h := range m.files {
		if h.Kind == kind {
			handles = append(handles, h)
		}
	}
	slices.SortFunc(handles, func(a, b backend.Handle) int { return strings.Compare(a.Name, b.Name) })
	return handles
}

// Get returns a copy of a file, or nil if it is missing.
func (m *Memory) Get(h backend.Handle) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.files[h])
}

// Put creates or replaces a file.
func (m *Memory) Put(h backend.Handle, content []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.put(h, content)
}

// Delete removes a file.
func (m *Memory) Delete(h backend.Handle) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.delete(h)
}

// Damage changes one byte of a file. The offset wraps around at the end of the file.
func (m *Memory) Damage(h backend.Handle, offset int) {
	if content := m.Get(h); len(content) > 0 {
		content[offset%len(content)]++
		m.Put(h, content)
	}
}

// Clone returns a backend with the same files, reserve and capacity, and no faults.
func (m *Memory) Clone() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	return &Memory{files: maps.Clone(m.files), used: m.used, reserved: m.reserved, capacity: m.capacity}
}

// RollBack replaces all files with those of an earlier Clone.
func (m *Memory) RollBack(earlier *Memory) {
	earlier = earlier.Clone()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.files = earlier.files
	m.used = earlier.used
}

// Save implements backend.Backend.
func (m *Memory) Save(ctx context.Context, h backend.Handle, content []byte) error {
	if _, err := io.Copy(io.Discard, throttle.Upload(ctx, bytes.NewReader(content))); err != nil {
		return err
	}
	return m.request(ctx, Save, h, func() error {
		m.counts.Saves++
		if int64(len(content)) > m.free() {
			return backend.ErrFull
		}
		m.counts.SavedBytes += int64(len(content))
		m.put(h, content)
		return nil
	})
}

// Load implements backend.Backend.
func (m *Memory) Load(ctx context.Context, h backend.Handle, offset int64, buf []byte) error {
	return m.request(ctx, Load, h, func() error {
		m.counts.Loads++
		content, found := m.files[h]
		if !found {
			return fs.ErrNotExist
		}
		if offset < 0 || offset+int64(len(buf)) > int64(len(content)) {
			return io.ErrUnexpectedEOF
		}
		m.counts.LoadedBytes += int64(copy(buf, content[offset:]))
		return nil
	})
}

// Size implements backend.Backend.
func (m *Memory) Size(ctx context.Context, h backend.Handle) (size int64, err error) {
	err = m.request(ctx, Size, h, func() error {
		m.counts.Sizes++
		content, found := m.files[h]
		if !found {
			return fs.ErrNotExist
		}
		size = int64(len(content))
		return nil
	})
	return size, err
}

// List implements backend.Backend.
func (m *Memory) List(ctx context.Context, kind backend.Kind, visit func(backend.Info) error) error {
	var infos []backend.Info
	err := m.request(ctx, List, backend.Handle{Kind: kind}, func() error {
		m.counts.Lists++
		for h, content := range m.files {
			if h.Kind == kind {
				infos = append(infos, backend.Info{Name: h.Name, Size: int64(len(content))})
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, info := range infos {
		if err := visit(info); err != nil {
			return err
		}
	}
	return nil
}

// Remove implements backend.Backend.
func (m *Memory) Remove(ctx context.Context, h backend.Handle) error {
	return m.request(ctx, Remove, h, func() error {
		m.counts.Removes++
		m.delete(h)
		return nil
	})
}

// Space implements backend.Disk.
func (m *Memory) Space(context.Context) (free, total int64, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.fault(false); err != nil {
		return 0, 0, err
	}
	return m.free(), m.capacity, nil
}

// Reserve implements backend.Disk.
func (m *Memory) Reserve(_ context.Context, size int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.fault(true); err != nil {
		return err
	}
	m.reserved += min(max(size-m.reserved, 0), m.free())
	if m.reserved < size {
		return backend.ErrFull
	}
	return nil
}

// Release implements backend.Disk.
func (m *Memory) Release(context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.fault(true); err != nil {
		return err
	}
	m.reserved = 0
	return nil
}

// Sweep implements backend.Disk. A Memory has no temporary files.
func (*Memory) Sweep(context.Context) error { return nil }

func (m *Memory) request(ctx context.Context, op Op, h backend.Handle, serve func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	m.mu.Lock()
	hook := m.hook
	m.mu.Unlock()
	if hook != nil {
		if err := hook(ctx, op, h); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	err := m.fault(op == Save || op == Remove)
	m.remaining = max(m.remaining-1, 0)
	if err == nil {
		err = serve()
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", op, h.Path(), err)
	}
	return nil
}

func (m *Memory) fault(writes bool) error {
	switch {
	case m.failure != nil && m.remaining == 0:
		return m.failure
	case writes && m.readOnly:
		return backend.ErrReadOnly
	default:
		return nil
	}
}

func (m *Memory) free() int64 { return max(m.capacity-m.used-m.reserved, 0) }

func (m *Memory) put(h backend.Handle, content []byte) {
	m.delete(h)
	m.files[h] = append([]byte{}, content...)
	m.used += int64(len(content))
}

func (m *Memory) delete(h backend.Handle) {
	m.used -= int64(len(m.files[h]))
	delete(m.files, h)
}
