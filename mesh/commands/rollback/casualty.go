package rollback

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/facts/sharetree"
)

func (r *rollingBack) casualty(pool btrfs.UUID, share string) (revert.Casualty, bool) {
	for _, c := range r.result.Casualties {
		if c.Pool == pool && c.Share == share && c.Err == nil {
			return c, true
		}
	}
	return revert.Casualty{}, false
}

// keepCasualties raises an alarm for each casualty that the staged plans leave out. A failure does not stop those plans.
func (r *rollingBack) keepCasualties(ctx context.Context) {
	changing := seq.Filter(r.plans, func(p *revert.Plan) bool { return !p.IsUnchanged() })
	reverted := sharetree.Arrange(changing, func(p *revert.Plan) (pool, name string) { return p.Pool.UUID.String(), p.Root().Live.Name })
	r.result.Casualties = slices.DeleteFunc(r.result.Casualties, func(c revert.Casualty) bool {
		return reverted.At(c.Pool.String(), c.Share).IsCovered()
	})
	for i, c := range r.result.Casualties {
		if c.Err == nil && !r.dry {
			r.result.Casualties[i].PinErr = r.raiseAlarm(ctx, c)
		}
	}
}

// raiseAlarm pins the good snapshot of c in its own pool. It fetches the snapshot if only a place has it.
func (r *rollingBack) raiseAlarm(ctx context.Context, c revert.Casualty) error {
	in, tasks, err := r.openPool(ctx, []revert.Target{c.Target})
	if err != nil {
		return err
	}
	live, exists := in.shares[c.Share]
	if !exists {
		return fail.ShareGone(c.Share, r.Name())
	}
	o := r.orderOf(in, tasks[0], c.Share, restore.Selector{Text: c.Snapshot})
	chosen, err := o.Choose(ctx)
	if err != nil {
		return err
	}
	step := &revert.Step{Path: ".", Live: live, Snapshot: chosen.Root}
	if err := r.staging.StageStep(ctx, &revert.Plan{Fetcher: o.Fetcher, Steps: []*revert.Step{step}}, step); err != nil {
		return err
	}
	defer r.Inventory.Expire()
	now := r.Now()
	return r.Catalog.In(in.Pool).AddPin(step.To, model.Pin{
		Kind: model.PinGuard, CreatedAt: now, Until: now.Add(model.GuardPinDuration), Files: c.Files, Lost: c.Lost, Alarm: true,
	})
}
