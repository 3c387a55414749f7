package vaultpool

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"btrmesh/internal/stall"
	"btrmesh/vault/backend"
)

// doubtAfter is the age at which a probe no longer answers for a vault that is shown or in use.
const doubtAfter = 30 * time.Second

// backgroundProbe is a probe that its callers need not wait for.
type backgroundProbe struct {
	began  time.Time
	cancel context.CancelFunc
	done   chan struct{}
}

// startProbe begins a probe that outlives ctx, or returns the one that has been begun in this way.
func (v *Vault) startProbe(ctx context.Context) *backgroundProbe {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.background != nil {
		return v.background
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	p := &backgroundProbe{began: time.Now(), cancel: cancel, done: make(chan struct{})}
	v.background = p
	go func() {
		defer close(p.done)
		defer cancel()
		v.Probe(ctx)
		v.mu.Lock()
		defer v.mu.Unlock()
		v.background = nil
	}()
	return p
}

// stopProbe ends the probe of startProbe.
func (v *Vault) stopProbe() {
	v.mu.Lock()
	p := v.background
	v.mu.Unlock()
	if p != nil {
		p.cancel()
		<-p.done
	}
}

// ProbeBriefly is like Probe, but leaves a slow probe to finish in the background.
func (v *Vault) ProbeBriefly(ctx context.Context) {
	p := v.startProbe(ctx)
	select {
	case <-p.done:
	case <-ctx.Done():
	case <-time.After(stall.Brief - time.Since(p.began)):
	}
}

// Refresh probes those of some vaults that have not answered lately, for a user who asks about them. It takes at most stall.Brief.
func Refresh(ctx context.Context, vaults []*Vault) {
	var all sync.WaitGroup
	for _, v := range vaults {
		switch status := v.Status(); {
		case time.Since(status.ProbedAt) <= doubtAfter:
		case status.Problem != nil:
			v.startProbe(ctx)
		default:
			all.Go(func() { v.ProbeBriefly(ctx) })
		}
	}
	all.Wait()
}

// IsSlow reports whether the storage is late with an answer, but has not been given up yet.
func (v *Vault) IsSlow() bool {
	status := v.Status()
	isLate := !status.AskedAt.IsZero() && time.Since(status.AskedAt) >= stall.Brief*3/4 // before ProbeBriefly returns
	return status.Problem == nil && isLate
}

// every calls do at an interval until stop is called.
func every(interval time.Duration, do func()) (stop func()) {
	stopped := make(chan struct{})
	var ticking sync.WaitGroup
	ticking.Go(func() {
		for {
			select {
			case <-stopped:
				return
			case <-time.After(interval):
				do()
			}
		}
	})
	return func() {
		close(stopped)
		ticking.Wait()
	}
}

// Ask runs a query for which a user waits. Unlike a transfer, it rides out only a short outage.
func Ask[T any](ctx context.Context, v *Vault, query func(context.Context) (T, error)) (T, error) {
	answer, err := stall.Ask(ctx, v.PoolName(), func(ctx context.Context) (T, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		began := time.Now()
		defer every(time.Second, func() {
			if problem := v.Status().Problem; problem != nil && time.Since(began) >= stall.Limit {
				cancel(v.explain(problem))
			}
		})()
		answer, err := query(ctx)
		return answer, cmp.Or(context.Cause(ctx), err)
	})
	if errors.Is(err, stall.ErrLate) {
		v.startProbe(ctx)
	}
	return answer, err
}

// InDirectory calls work with the path of a vault in a directory, and does nothing for others. If the file system hangs,
// it fails while work is still running.
func (v *Vault) InDirectory(ctx context.Context, work func(path string) error) error {
	dir, isDir := v.storage.(backend.Watched)
	if !isDir {
		return nil
	}
	return v.explain(dir.Run(ctx, func() error { return work(string(v.State().Location)) }))
}
