package pools

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
)

// life is a file system that was used as a pool since the daemon began, whether its
// disk is there or not. It is open only while somebody uses it, for with a file open in
// it, it could not be unmounted. The lock on it goes the same way: of two daemons on one
// pool, neither sweeps what the other is at.
type life struct {
	turn  chan struct{} // held by who opens or closes the pool; it guards these:
	open  *opened       // nil while nobody uses it
	swept bool          // since it could last be written to
}

// opened is a pool with those who have it open. Each is called when it is gone.
type opened struct {
	*Pool
	users map[*context.CancelCauseFunc]bool
}

// is tells whether o is what was seen mounted.
func (o *opened) is(seen btrfs.Mount) bool { return o.UUID == seen.UUID && o.MountID() == seen.ID }

func (p *Set) life(id btrfs.UUID) *life {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lives[id] == nil {
		p.lives[id] = &life{turn: make(chan struct{}, 1)}
	}
	return p.lives[id]
}

// Use opens a pool to send from it or to receive into it, until leave is called. If it
// is unmounted meanwhile, gone is called with the reason. The error is a *poolError, or
// the end of ctx.
func (p *Set) Use(ctx context.Context, v View, gone context.CancelCauseFunc) (pool *Pool, leave func(), err error) {
	if v.State != control.PoolOpen { // it may just have come
		p.Decide()
		v = p.Of(v.UUID, v.Name)
	}
	return p.enter(ctx, v, gone, true)
}

// Look is use for who changes nothing.
func (p *Set) Look(ctx context.Context, v View) (pool *Pool, leave func(), err error) {
	return p.enter(ctx, v, func(error) {}, false)
}

// Claim makes a pool this appliance's before the first task or grant is about it, and
// returns it with its UUID. A dry run finds out whether it could.
func (p *Set) Claim(ctx context.Context, v View, dry bool) (View, error) {
	switch {
	case isMeant(v.UUID, p.Meant()): // it is, mounted or not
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
	return v, pool.Claim(p.Me)
}

// enter opens the pool for one more user, if it stands as v says.
func (p *Set) enter(ctx context.Context, v View, gone context.CancelCauseFunc, write bool) (*Pool, func(), error) {
	if !v.Usable(write) {
		return nil, nil, &Error{v}
	}
	l := p.life(v.UUID)
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, nil, context.Cause(ctx)
	}
	defer func() { p.closeIdle(l, l.open) }()
	for again := false; !p.reach(l, v); again = true {
		if again {
			return nil, nil, &Error{v.Absent(unmounted, v.Mount)}
		}
		p.Decide()
		v = p.Of(v.UUID, v.Name)
		p.letGo(l, v)
		if !v.Usable(write) {
			return nil, nil, &Error{v}
		}
	}
	if write {
		if err := p.prepare(ctx, l, v); err != nil {
			return nil, nil, &Error{v.Failed(err.Error())}
		}
	}
	pool := l.open
	pool.users[&gone] = true
	return pool.Pool, func() { p.leave(l, pool, &gone) }, nil
}

// reach opens the pool unless somebody has it open. It is false if it does not stand as v
// says any more.
func (p *Set) reach(l *life, v View) bool {
	if l.open == nil {
		pool, err := p.Open(v.Place)
		if err != nil {
			return false // the next look tells why
		}
		pool.looking = make(chan struct{}, 1)
		l.open = &opened{pool, map[*context.CancelCauseFunc]bool{}}
	}
	return l.open.is(v.There) && l.open.ReadOnly() == v.There.ReadOnly
}

// prepare locks an open pool that is this appliance's, and puts it in order if it could
// not be written to before. Into another one nobody has been let yet.
func (p *Set) prepare(ctx context.Context, l *life, v View) error {
	claimed := v.There.Owner == p.Me || l.swept // the view can be older than the claim
	if !claimed && !isMeant(v.UUID, p.Meant()) {
		return nil
	}
	if err := l.open.Claim(p.Me); err != nil || l.swept {
		return err
	}
	sweep(ctx, l.open.Pool, p.Log)
	p.Ready(ctx, l.open.Pool)
	l.swept = ctx.Err() == nil // else the next one finishes it
	return nil
}

// unmounted is why a run ends that is using a pool.
const unmounted = "it was unmounted"

// release lets go of a pool that does not stand as before.
func (p *Set) release(v View) {
	l := p.life(v.UUID)
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	p.letGo(l, v)
}

// letGo tells those who have the pool open that it is gone, if it is. The last of them
// closes it.
func (p *Set) letGo(l *life, v View) {
	l.swept = l.swept && v.State == control.PoolOpen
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
func (p *Set) leave(l *life, pool *opened, user *context.CancelCauseFunc) {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	delete(pool.users, user)
	p.closeIdle(l, pool)
}

func (p *Set) closeIdle(l *life, pool *opened) {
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

// sweep removes what interrupted runs left in staging and among the snapshots,
// before the pool is used.
// What cannot be removed now is harmless: staging is never visible as a replica.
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

// Snapshots are also held by what is no task, while it lasts. The names begin with a
// point, as that of no task does.
const (
	DryTask = ".dry-run"
	Reader  = ".reader-" // and a number: of who compares a replica with it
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
