package repo

import (
	"context"
	"slices"
	"time"

	"btrmesh/vault/backend"
)

// Nothing tells a dead holder from a live one, so removing a lock must stop a live one. btrmesh confirms its lock file
// before it stores an index or a snapshot, and regularly while it deletes files. restic does not, so its locks stay.
const (
	confirmEvery = 5 * time.Second
	unlockGrace  = 3 * confirmEvery // also covers the request that follows the last confirmation
)

// Unlocked is the result of Unlock. The locks are ordered by time.
type Unlocked struct{ Removed, Kept []Holder }

// Unlock removes the locks of other appliances, and waits until a holder that is still alive has stopped. New sessions wait
// too, even if ctx ends. It returns a *LockedError if an appliance has locked the repository again by then.
func (r *Repository) Unlock(ctx context.Context, dry bool) (Unlocked, error) {
	if _, err := r.identity.confirm(ctx, r.store); err != nil {
		return Unlocked{}, err
	}
	l := r.locker
	if err := l.turn.take(ctx); err != nil {
		return Unlocked{}, err
	}
	defer l.turn.end()
	result, err := l.removeOthers(ctx, dry)
	if err != nil || dry {
		return result, err
	}
	if err := l.awaitQuiet(ctx); err != nil {
		return Unlocked{}, err
	}
	again, err := l.removeOthers(ctx, true)
	if err != nil {
		return Unlocked{}, err
	}
	if len(again.Removed) > 0 {
		return Unlocked{}, &LockedError{again.Removed[0]}
	}
	return result, nil
}

func (l *locker) removeOthers(ctx context.Context, dry bool) (Unlocked, error) {
	others, err := l.others(ctx, l.currentFile())
	if err != nil {
		return Unlocked{}, err
	}
	var result Unlocked
	for id, other := range others {
		if other.ours || other.holderDied { // it blocks nothing
			continue
		}
		holder := other.holder()
		if !holder.IsAppliance {
			result.Kept = append(result.Kept, holder)
			continue
		}
		result.Removed = append(result.Removed, holder)
		if dry {
			continue
		}
		err := removeFile(ctx, l.store, handle(backend.Lock, id))
		l.quietAt = time.Now().Add(unlockGrace) // a failed request may have arrived
		if err != nil {
			return Unlocked{}, err
		}
	}
	byTime := func(a, b Holder) int { return a.Time.Compare(b.Time) }
	slices.SortFunc(result.Removed, byTime)
	slices.SortFunc(result.Kept, byTime)
	return result, nil
}

func (l *locker) awaitQuiet(ctx context.Context) error {
	if left := time.Until(l.quietAt); left > 0 {
		return sleep(ctx, left)
	}
	return nil
}
