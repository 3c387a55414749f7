package recovery

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/text/fail"
)

// Casualty is a share that has lost most of its files during an incident, but too few for the guard.
type Casualty struct {
	Target
	model.Loss
	Err    error // why the share could not be compared; Loss is then zero
	PinErr error // why it has got no alarm
}

func (r *rollingBack) casualty(pool btrfs.UUID, share string) (Casualty, bool) {
	for _, c := range r.result.Casualties {
		if c.Pool == pool && c.Share == share && c.Err == nil {
			return c, true
		}
	}
	return Casualty{}, false
}

// keepCasualties raises an alarm for each casualty that the staged plans leave out. A failure does not stop those plans.
func (r *rollingBack) keepCasualties(ctx context.Context) {
	r.result.Casualties = slices.DeleteFunc(r.result.Casualties, func(c Casualty) bool {
		return slices.ContainsFunc(r.plans, func(p *revertPlan) bool {
			return p.pool.UUID == c.Pool && !p.isUnchanged() && nesting.Contains(p.root().live.Name, c.Share)
		})
	})
	for i, c := range r.result.Casualties {
		if c.Err == nil && !r.dry {
			r.result.Casualties[i].PinErr = r.raiseAlarm(ctx, c)
		}
	}
}

// raiseAlarm pins the good snapshot of c in its own pool. It fetches the snapshot if only a place has it.
func (r *rollingBack) raiseAlarm(ctx context.Context, c Casualty) error {
	in, tasks, err := r.openPool(ctx, []Target{c.Target})
	if err != nil {
		return err
	}
	live, exists := in.shares[c.Share]
	if !exists {
		return fail.ShareGone(c.Share, r.Name())
	}
	o := r.orderOf(in, tasks[0], c.Share, Selector{Text: c.Snapshot})
	chosen, err := o.choose(ctx)
	if err != nil {
		return err
	}
	step := &revertStep{path: ".", live: live, snapshot: chosen.root}
	if err := r.stageStep(ctx, &revertPlan{fetcher: o.fetcher, steps: []*revertStep{step}}, step); err != nil {
		return err
	}
	defer r.Inventory.Expire()
	now := r.Now()
	return r.Catalog.In(in.Pool).AddPin(step.to, model.Pin{
		Kind: model.PinGuard, CreatedAt: now, Until: now.Add(model.GuardPinDuration), Files: c.Files, Lost: c.Lost, Alarm: true,
	})
}
