// Package stall keeps a place that does not answer from blocking the work that does not need it.
//
// A system call cannot be cancelled, so a [Mount] runs it in a goroutine that the caller may abandon. The duration of a
// call proves nothing. Only a probe of the file system that does not return makes callers give up:
//
//	Responsive ── 1 s ──► Slow ── 45 s ──► Silent
//	                      hurried and      all callers give up
//	                      cancelled callers give up
//
// A request that may not need every place starts in a hurry; see [Attempt].
//
// A probe decides that a mount hangs, never the duration of a call. While a mount is in use, btrfs.AwaitResponse runs every
// second. It blocks only for a silent server, a freeze, or a disk that completes no request, so a long listing on a busy
// disk is never given up.
//
// A request hurries first. Under Hurry, a slow place becomes a gap after 2 seconds. If that gap could change the answer, the
// request asks again patiently: Attempt repeats a page or a file request, and Finder.AwaitLate completes a plan.
//
// An abandoned call shares no memory with its caller. A silent mount gets no further calls, which bounds the blocked threads.
package stall

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// Brief is how long a hurried request waits for a place.
	Brief = 2 * time.Second
	// Limit is how long a file system may do nothing. It allows for disks that spin up.
	Limit = 45 * time.Second

	probeInterval = Brief / 2
	slowAfter     = Brief - probeInterval
	// cacheTime lets a slow file system answer from the kernel's caches.
	cacheTime = 250 * time.Millisecond
)

// Errors for a place that was given up.
var (
	ErrLate   = errors.New("it did not answer within " + Brief.String())
	ErrSilent = errors.New("its file system does not answer")
)

// State says for how long the probe of a mount has been pending.
type State uint8

// The states of a mount.
const (
	Responsive State = iota
	Slow
	Silent
)

// Mounts watches the file systems of a daemon. It is safe for concurrent use.
type Mounts struct {
	// Probe blocks for as long as the file system at a path hangs. Replace it only before the first use.
	Probe func(path string)

	changed chan struct{}
	mu      sync.Mutex
	byPath  map[string]*Mount
}

// NewMounts returns an empty Mounts.
func NewMounts(probe func(path string)) *Mounts {
	return &Mounts{Probe: probe, changed: make(chan struct{}, 1), byPath: map[string]*Mount{}}
}

// At returns the watch of the file system at a path. It does no I/O.
func (all *Mounts) At(path string) *Mount {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byPath[path] == nil {
		all.byPath[path] = &Mount{all: all, path: path}
	}
	return all.byPath[path]
}

// Changed receives a value after a mount has become silent or responsive.
func (all *Mounts) Changed() <-chan struct{} { return all.changed }

// Stalled returns the paths that are slow or silent.
func (all *Mounts) Stalled() (paths []string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for path, m := range all.byPath {
		if m.State() != Responsive {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}

func (all *Mounts) announce() {
	select {
	case all.changed <- struct{}{}:
	default: // a signal is already pending
	}
}

// Mount watches one file system while it is in use. It is safe for concurrent use.
type Mount struct {
	all  *Mounts
	path string

	mu       sync.Mutex
	holds    int
	next     *time.Timer // starts a probe; nil before the first hold
	probedAt time.Time   // the start of the pending probe, or zero
}

// State returns the present state. It does no I/O.
func (m *Mount) State() State {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch pending := time.Since(m.probedAt); {
	case m.probedAt.IsZero(), pending < slowAfter:
		return Responsive
	case pending < Limit:
		return Slow
	default:
		return Silent
	}
}

// Hold has the mount probed every second until release is called.
func (m *Mount) Hold() (release func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.holds++
	if m.next == nil {
		m.next = time.AfterFunc(probeInterval, m.probe)
	} else if m.holds == 1 {
		m.next.Reset(probeInterval)
	}
	return m.release
}

func (m *Mount) release() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.holds--
	if m.holds == 0 {
		m.next.Stop()
	}
}

func (m *Mount) probe() {
	if !m.beginProbe() {
		return
	}
	silence := time.AfterFunc(Limit, m.all.announce)
	m.all.Probe(m.path)
	silence.Stop()

	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.probedAt) >= slowAfter {
		m.all.announce()
	}
	m.probedAt = time.Time{}
	if m.holds > 0 {
		m.next.Reset(probeInterval)
	}
}

// beginProbe reports false if a probe is pending. Each would occupy a thread.
func (m *Mount) beginProbe() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.probedAt.IsZero() {
		return false
	}
	m.probedAt = time.Now()
	return true
}

// Check fails if no further call should be started, because the mount is silent or the request has given it up.
func (m *Mount) Check(ctx context.Context) error {
	switch {
	case m.State() == Silent:
		return ErrSilent
	case hasteOf(ctx).hasSkipped(m.path):
		return ErrLate
	}
	return nil
}

// Call is work on a mount. It may outlive its caller, so the two must share no memory until it is done.
type Call struct {
	mount *Mount
	Done  <-chan struct{} // closed when the work has returned
}

// Start begins work, whatever the state of the mount.
func (m *Mount) Start(work func()) Call {
	done := make(chan struct{})
	release := m.Hold()
	go func() {
		defer close(done)
		defer release()
		work()
	}()
	return Call{m, done}
}

// Wait returns nil when c is done. It abandons c only if the mount is not responsive, and then returns ErrSilent,
// ErrLate or the cause of ctx.
func (c Call) Wait(ctx context.Context) error {
	for !c.WaitWhileResponsive() {
		if err := cmp.Or(context.Cause(ctx), c.mount.Check(ctx)); err != nil {
			return err
		}
		if h := hasteOf(ctx); h.isOn() {
			h.skip(c.mount.path)
			return ErrLate
		}
	}
	return nil
}

// WaitWhileResponsive reports whether c is done.
func (c Call) WaitWhileResponsive() bool {
	tick := time.NewTicker(cacheTime)
	defer tick.Stop()
	for {
		select {
		case <-c.Done:
			return true
		case <-tick.C:
			if c.mount.State() != Responsive {
				return false
			}
		}
	}
}

// Do checks m, starts work and waits for it.
func Do[T any](ctx context.Context, m *Mount, work func() (T, error)) (none T, _ error) {
	if err := m.Check(ctx); err != nil {
		return none, err
	}
	var result T
	var failure error
	if err := m.Start(func() { result, failure = work() }).Wait(ctx); err != nil {
		return none, err
	}
	return result, failure
}

// Run is like Do for work without a result.
func (m *Mount) Run(ctx context.Context, work func() error) error {
	_, err := Do(ctx, m, func() (struct{}, error) { return struct{}{}, work() })
	return err
}

// Try is like Do for a caller that never waits for a slow mount.
func Try[T any](m *Mount, work func() T) (none T, isDone bool) {
	var result T
	if m.State() != Responsive || !m.Start(func() { result = work() }).WaitWhileResponsive() {
		return none, false
	}
	return result, true
}
