package pools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/control"
)

// poolUsage tracks a file system that has been used as a pool since the daemon started, even while
// it is unmounted. The pool is open only while in use, because an open file prevents unmounting.
// Its lock is held for the same time, so that a second daemon cannot sweep away work in progress.
type poolUsage struct {
	preparing chan struct{} // held by a writer that claims or sweeps the pool; taken before turn
	renamed   atomic.Bool   // converted for Rockstor since the pool last became writable

	turn  chan struct{} // lock held to open or close the pool; guards the fields below
	open  *opened       // nil while unused
	swept bool          // cleaned up since the pool last became writable
}

// opened is an open pool and its users' cancel functions, which are called if it is unmounted.
type opened struct {
	*Pool
	users map[*context.CancelCauseFunc]use
}

// use describes one user of a pool.
type use struct {
	since  time.Time
	writes bool
}

// glance is the time within which a reader counts as a listing rather than as work in progress.
const glance = 2 * time.Second

// IsBusy reports whether a run, a verification or a restore keeps a pool from being unmounted.
func (p *Set) IsBusy(ctx context.Context, v View) bool {
	if v.IsVault() {
		return p.Vaults.IsBusy(v)
	}
	isBusy, isKnown := stall.Try(p.Mounts.At(v.Path), func() bool { return p.poolUsage(v.UUID).isBusy(ctx) })
	return isBusy || !isKnown
}

func (l *poolUsage) isBusy(ctx context.Context) bool {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return true
	}
	if l.open == nil {
		return false
	}
	for _, u := range l.open.users {
		if u.writes || time.Since(u.since) > glance {
			return true
		}
	}
	return false
}

// is reports whether o belongs to the given mount.
func (o *opened) is(seen btrfs.Mount) bool { return o.UUID == seen.UUID && o.MountID() == seen.ID }

func (p *Set) poolUsage(id btrfs.UUID) *poolUsage {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.usages[id] == nil {
		p.usages[id] = &poolUsage{preparing: make(chan struct{}, 1), turn: make(chan struct{}, 1)}
	}
	return p.usages[id]
}

// Use opens a pool for sending or receiving until leave is called. If the pool is unmounted in the
// meantime, gone is called with the reason. The error is an *Error or the cause of ctx.
func (p *Set) Use(ctx context.Context, v View, gone context.CancelCauseFunc) (pool *Pool, leave func(), err error) {
	if v.State != control.PoolOpen { // it may have just been mounted
		p.Decide()
		v = p.Of(v.UUID, v.Name)
	}
	return p.enter(ctx, v, gone, true)
}

// Look is like Use, but for read-only access. The listings of the pool fail if its disk hangs; see package stall.
func (p *Set) Look(ctx context.Context, v View) (pool *Pool, leave func(), err error) {
	return p.enter(ctx, v, func(error) {}, false)
}

// Claim marks a pool as owned by this appliance before the first task or grant refers to it, and
// returns the view with its UUID. A dry run only checks that the pool is usable.
func (p *Set) Claim(ctx context.Context, v View, dry bool) (View, error) {
	switch {
	case isReferenced(v.UUID, p.Meant()): // already claimed, even if unmounted
		return v, nil
	case dry && v.Usable(true):
		return v, nil
	case dry:
		return v, &Error{v}
	}
	pool, leave, err := p.Use(ctx, v, func(error) {})
	if err != nil {
		return v, err
	}
	defer leave()
	v.UUID = pool.UUID
	if err := pool.Claim(p.Me); err != nil {
		return v, err
	}
	// The first use of an owned pool cleans it up, which must not happen during the caller's work.
	v.There.Owner = p.Me
	_, leaveOwned, err := p.Use(ctx, v, func(error) {})
	if err != nil {
		return v, err
	}
	leaveOwned()
	return v, nil
}

// enter opens the pool for one user, unless its disk hangs.
func (p *Set) enter(ctx context.Context, v View, gone context.CancelCauseFunc, write bool) (*Pool, func(), error) {
	if v.IsVault() {
		return p.openVault(ctx, v, write)
	}
	if !v.Usable(write) {
		return nil, nil, &Error{v}
	}
	mount := p.Mounts.At(v.Path)
	if err := mount.Check(ctx); err != nil {
		return nil, nil, &Error{v.stalled(err)}
	}
	l := p.poolUsage(v.UUID)
	var open *opened
	var failure error
	opening := mount.Start(func() { open, failure = p.admit(stall.Patient(ctx), l, v, &gone, write) })
	if err := opening.Wait(ctx); err != nil {
		mount.Start(func() {
			<-opening.Done
			if failure == nil {
				p.leave(l, open, &gone)
			}
		})
		return nil, nil, cmp.Or[error](context.Cause(ctx), &Error{v.stalled(err)})
	}
	if failure != nil {
		return nil, nil, failure
	}
	pool := open.Pool
	if !write {
		pool = pool.forReading(ctx, mount)
	}
	release := mount.Hold()
	return pool, sync.OnceFunc(func() {
		defer release()
		mount.Start(func() {
			if !write {
				pool.reader.awaitAbandoned()
			}
			p.leave(l, open, &gone)
		}).WaitWhileResponsive()
	}), nil
}

// admit registers a user, and prepares the pool for one that writes.
func (p *Set) admit(ctx context.Context, l *poolUsage, v View, user *context.CancelCauseFunc, write bool) (*opened, error) {
	open, v, err := p.register(ctx, l, v, user, write)
	if err != nil || !write {
		return open, err
	}
	if err := p.prepare(ctx, l, open, v); err != nil {
		p.leave(l, open, user)
		return nil, cmp.Or[error](context.Cause(ctx), &Error{v.Failed(err.Error())})
	}
	if p.onRockstor && !l.renamed.Load() && p.mayRename(ctx, open.Pool, v) {
		l.renamed.Store(renameForRockstor(ctx, open.Pool, p.Log))
	}
	return open, nil
}

// register opens the pool and adds a user. It refreshes v once if v is out of date.
func (p *Set) register(ctx context.Context, l *poolUsage, v View, user *context.CancelCauseFunc, write bool) (*opened, View, error) {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, v, context.Cause(ctx)
	}
	defer func() { p.closeIdle(l, l.open) }()
	for again := false; !p.ensureOpen(l, v); again = true {
		if again {
			return nil, v, &Error{v.Absent(unmounted, v.Mount)}
		}
		p.Decide()
		v = p.Of(v.UUID, v.Name)
		p.dropIfUnmounted(l, v)
		if !v.Usable(write) {
			return nil, v, &Error{v}
		}
	}
	l.open.users[user] = use{since: time.Now(), writes: write}
	return l.open, v, nil
}

// ensureOpen opens the pool unless it is already open, and reports whether it still matches v.
func (p *Set) ensureOpen(l *poolUsage, v View) bool {
	if l.open == nil {
		pool, err := p.Open(v.Place)
		if err != nil {
			return false // the next Decide reports the cause
		}
		pool.spaceLock = make(chan struct{}, 1)
		l.open = &opened{pool, map[*context.CancelCauseFunc]use{}}
	}
	return l.open.is(v.There) && l.open.ReadOnly() == v.There.ReadOnly
}

// prepare locks a pool that this appliance owns and cleans it up if it has just become writable. It
// skips unclaimed pools, which no run has written to.
// Readers do not wait for it, because a frozen file system can still be read.
func (p *Set) prepare(ctx context.Context, l *poolUsage, open *opened, v View) error {
	select {
	case l.preparing <- struct{}{}:
		defer func() { <-l.preparing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	l.turn <- struct{}{}
	swept := l.swept
	<-l.turn
	claimed := v.There.Owner == p.Me || swept // the view can be older than the claim
	if !claimed && !isReferenced(v.UUID, p.Meant()) {
		return nil
	}
	if err := open.Claim(p.Me); err != nil || swept {
		return err
	}
	sweep(ctx, open.Pool, p.Log)
	p.Ready(ctx, open.Pool)
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	l.swept = l.open == open && ctx.Err() == nil // otherwise the next user sweeps again
	return nil
}

// unmounted is the reason given to runs whose pool disappears.
const unmounted = "it was unmounted"

// release calls dropIfUnmounted with the pool's lock held. It skips a pool that hangs, whose runs will continue.
func (p *Set) release(v View) {
	l := p.poolUsage(v.UUID)
	stall.Try(p.Mounts.At(v.Path), func() bool {
		l.turn <- struct{}{}
		defer func() { <-l.turn }()
		p.dropIfUnmounted(l, v)
		return true
	})
}

// dropIfUnmounted cancels the pool's users if its mount is gone. The last user to leave closes the pool.
func (p *Set) dropIfUnmounted(l *poolUsage, v View) {
	if v.State != control.PoolOpen && !v.IsSilent() {
		l.swept = false
		l.renamed.Store(false)
	}
	if l.open == nil || l.open.is(v.There) {
		return
	}
	for gone := range l.open.users {
		(*gone)(&Error{v.Absent(unmounted, v.Mount)})
	}
	p.closeIdle(l, l.open)
	l.open = nil
}

// leave ends one use. With the last one, the pool is closed.
func (p *Set) leave(l *poolUsage, pool *opened, user *context.CancelCauseFunc) {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	delete(pool.users, user)
	p.closeIdle(l, pool)
}

func (p *Set) closeIdle(l *poolUsage, pool *opened) {
	if pool == nil || len(pool.users) > 0 {
		return
	}
	if l.open == pool {
		l.open = nil
	}
	if err := pool.Close(); err != nil {
		p.Log.Warn("pool not closed", "pool", pool.Name, "err", err)
	}
}

// sweep removes the staging data and snapshots left by interrupted runs. Failures are harmless,
// because staging data is never visible as a replica.
func sweep(ctx context.Context, pool *Pool, log *slog.Logger) {
	pool.LayBy()
	done, err := pool.Sweep(ctx)
	holds, holdErr := pool.SweepSnapshots(ctx)
	dry, dryErr := sweepHolds(ctx, pool)
	done, err = slices.Concat(done, holds, dry), errors.Join(err, holdErr, dryErr)
	for _, what := range done {
		log.Info("swept after an interruption", "pool", pool.Name, "what", what)
	}
	if err != nil {
		log.Warn("sweep not finished", "pool", pool.Name, "err", err)
	}
}

// Names of temporary snapshot holders. The leading dot distinguishes them from tasks.
const (
	DryTask = ".dry-run"
	Reader  = ".reader-" // followed by a number; held while a replica is verified
)

// sweepHolds releases the snapshots that dry runs and readers held when they were
// interrupted.
func sweepHolds(ctx context.Context, pool *Pool) (done []string, err error) {
	all, err := pool.Snapshots.Snapshots(ctx)
	for _, snap := range all {
		for _, holder := range snap.Tasks {
			if !strings.HasPrefix(holder, ".") {
				continue
			}
			if failed := pool.ReleaseSnapshot(ctx, snap, holder); failed != nil {
				err = errors.Join(err, fmt.Errorf("release %s of %s: %w", snap.Name, holder, failed))
				continue
			}
			done = append(done, "snapshot "+snap.Name+" of "+holder)
		}
	}
	return done, err
}
