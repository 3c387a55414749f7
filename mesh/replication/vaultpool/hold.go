package vaultpool

import (
	"context"
	"sync"
	"time"

	"btrmesh/vault/repo"
)

// Hold lets the sessions of one job share their lock and listings, until release is called. It makes no request itself.
func (v *Vault) Hold(ctx context.Context) (release func()) {
	v.holds.Add(1)
	return func() {
		v.changeStatus(func(s *Status) { s.Sessions++ })
		defer v.changeStatus(func(s *Status) { s.Sessions-- })
		if v.holds.Add(-1) > 0 {
			return
		}
		v.listings.Clear()
		if r := v.opened(); r != nil {
			r.EndRound(ctx)
		}
	}
}

// HoldBriefly is Hold for the next requests of a command, which may not come.
func (v *Vault) HoldBriefly(ctx context.Context) {
	const duration = 2 * time.Second
	release := sync.OnceFunc(v.Hold(ctx))
	timer := time.AfterFunc(duration, release)
	v.replaceBriefHold(func() {
		timer.Stop()
		release()
	})
}

func (v *Vault) replaceBriefHold(end func()) {
	v.mu.Lock()
	endEarlier := v.endBriefHold
	v.endBriefHold = end
	v.mu.Unlock()
	if endEarlier != nil {
		endEarlier()
	}
}

func (v *Vault) isHeld() bool { return v.holds.Load() > 0 }

// Hold is Vault.Hold for a job that may use any vault.
func (s *Set) Hold(ctx context.Context) (release func()) {
	var releases []func()
	for _, v := range s.All() {
		releases = append(releases, v.Hold(ctx))
	}
	return func() {
		for _, release := range releases {
			release()
		}
	}
}

// reconcileOnce is reconcile for the sessions of a round, which share one listing.
func (v *Vault) reconcileOnce(ctx context.Context, r *repo.Reader) error {
	if v.State().TakenOverBy != "" {
		return v.reconcile(ctx, r)
	}
	return r.SurveyOnce(ctx, v.reconcile)
}
