package space

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
)

// Relief is a set of deletions for a pool that lacks space. The zero value means that it lacks none.
type Relief struct {
	Missing uint64 // bytes
	Steps   []Step // only unprotected old snapshots; none unless they free enough
}

// Step is one deletion of a Relief.
type Step struct {
	Subject string // see Holding.Name
	Option
}

// Frees returns the bytes that all steps free together.
func (r Relief) Frees() (sum uint64) {
	for _, step := range r.Steps {
		sum += step.Frees
	}
	return sum
}

// planRelief chooses few deletions that free the missing bytes even if the estimates are too high by margin.
// Where one share or replica is enough, it takes the one that keeps the longest history. It spares unsent snapshots.
func planRelief(tallies []*tally, missing, margin uint64) Relief {
	var candidates [][]Step
	for _, t := range tallies {
		var steps []Step
		for _, cut := range seq.Filter(t.cuts(), func(cut Option) bool { return cut.Unsent == 0 }) {
			steps = append(steps, Step{t.Name, cut})
		}
		if len(steps) > 0 {
			candidates = append(candidates, steps)
		}
	}
	slices.SortStableFunc(candidates, func(a, b []Step) int { return cmp.Compare(b[len(b)-1].Frees, a[len(a)-1].Frees) })
	relief := Relief{Missing: missing}
	for i, largest := range candidates {
		var sufficient []Step
		wanted := missing + margin - relief.Frees()
		for _, steps := range candidates[i:] {
			if j := slices.IndexFunc(steps, func(s Step) bool { return s.Frees >= wanted }); j >= 0 {
				sufficient = append(sufficient, steps[j])
			}
		}
		if len(sufficient) > 0 {
			relief.Steps = append(relief.Steps, slices.MinFunc(sufficient, func(a, b Step) int { return a.Taken.Compare(b.Taken) }))
			break
		}
		relief.Steps = append(relief.Steps, largest[len(largest)-1])
	}
	if relief.Frees() < missing {
		relief.Steps = nil
	}
	return relief
}

// Missing returns the bytes that a pool lacks for its reserve and the runs that it has refused. It does no I/O.
func (svc *Service) Missing(pool string, space btrfs.Space) uint64 {
	wanted := pools.Reserve(space) + svc.Target.Awaited(pool)
	return wanted - min(space.Free, wanted)
}

// KnownRelief returns the relief that was last planned for a pool. It does no I/O.
func (svc *Service) KnownRelief(pool btrfs.UUID) Relief {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.reliefs[pool]
}

// reliefMaxAge is the age up to which a measurement serves for the hints of a full pool.
const reliefMaxAge = 10 * time.Minute

// PlanReliefs updates KnownRelief. It reads only the pools that lack space.
func (svc *Service) PlanReliefs(ctx context.Context) error {
	var failures []error
	for _, disk := range svc.Pools.All(ctx) {
		failures = append(failures, svc.updateRelief(ctx, disk))
	}
	return errors.Join(failures...)
}

// refreshPatience bounds the wait of RefreshReliefs, since a disk may be large or hang.
const refreshPatience = time.Second

// RefreshReliefs updates KnownRelief if a pool is known to lack space. Slow planning continues in the background.
func (svc *Service) RefreshReliefs(ctx context.Context) {
	if !svc.hasRelief() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, refreshPatience)
	defer cancel()
	done := make(chan struct{})
	select {
	case svc.replan <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

func (svc *Service) hasRelief() bool {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for _, relief := range svc.reliefs {
		if relief.Missing > 0 {
			return true
		}
	}
	return false
}

// ServeReliefs does the planning for RefreshReliefs until ctx is done.
func (svc *Service) ServeReliefs(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case done := <-svc.replan:
			if err := svc.PlanReliefs(ctx); err != nil && ctx.Err() == nil {
				svc.Log.Warn("cannot plan how to free space", "err", err)
			}
			close(done)
		}
	}
}

func (svc *Service) updateRelief(ctx context.Context, disk *pools.Pool) error {
	space, err := disk.Space()
	if err != nil {
		return err
	}
	var pool Pool
	if !space.ReadOnly && svc.Missing(disk.Name, space) > 0 {
		pool, err = svc.describe(ctx, disk, reliefMaxAge)
		if err != nil {
			return err
		}
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.reliefs[disk.UUID] = pool.Relief
	return nil
}
