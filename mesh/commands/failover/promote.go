package failover

import (
	"cmp"
	"context"
	"errors"
	"path"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
)

// Promote makes the newest intact snapshot of a replica the live share here.
func (svc *Service) Promote(
	ctx context.Context, r inventory.Replica, as string, accept restore.Tolerance, dryRun bool,
) (restore.Restored, error) {
	if r.Promoted != nil {
		return restore.Restored{}, alreadyPromoted(r, *r.Promoted)
	}
	svc.Inventory.Expire()
	if _, err := svc.Inventory.Refresh(ctx, peers.SurveyTime); err != nil { // to learn of handovers and other promotions
		return restore.Restored{}, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name)
	if err != nil {
		return restore.Restored{}, err
	}
	defer leave()
	o, err := svc.Restores.OrderOfReplica(ctx, pool, r, restore.Request{As: as, Accept: accept.WithUncopied()})
	if err != nil {
		return restore.Restored{}, err
	}
	o.HandedOver = svc.handedOverIn(r)
	done, err := svc.promote(ctx, o, dryRun)
	if e, isKnown := errors.AsType[*problem.Error](err); isKnown && e.Code == problem.CodeShareExists {
		tree := sharetree.Of(svc.Inventory.Current())
		replica, _ := tree.Copy(r.Route())
		e.Hints = append(svc.adviser().InsteadOfPromotion(tree, replica, as), e.Hints...)
	}
	return done, err
}

// promote makes the share of a replica the live one.
func (svc *Service) promote(ctx context.Context, o *restore.Order, dryRun bool) (restore.Restored, error) {
	o.Purpose = restore.ForPromotion
	p, err := o.PrepareNew(ctx)
	if err != nil {
		return restore.Restored{Plan: p.Plan}, err
	}
	handover, err := svc.checkParts(o.Finder, *o.Replica, p.Choice)
	if err != nil {
		return restore.Restored{}, err
	}
	result := restore.Built{Planned: p}
	if !dryRun {
		result, err = o.Assemble(ctx, p, func(a *restore.Assembling) error { return publishPromoted(ctx, a) })
		if err != nil {
			return restore.Restored{}, err
		}
		event.ReplicaPromoted(o.Subject, o.As, o.Pool.Name, result.Root.Name).Publish(svc.Log)
	}
	done := result.Restored()
	done.Pool = o.Replica.Pool
	done.Notices = append(done.Notices, handover...)
	return done, result.Incomplete(o.As)
}

// publishPromoted marks the replicas of a tree, and publishes it. If that fails, the marks lapse with the tree.
func publishPromoted(ctx context.Context, a *restore.Assembling) error {
	root := *a.Replica
	for _, one := range a.Placed {
		r, found := root, true
		if one.Path != "." {
			r, found = a.Finder.StoredReplica(root, one.Snapshot.Share)
		}
		if !found { // it came from another pool
			continue
		}
		snap := receive.Received{Sidecar: receive.Sidecar{Subject: receive.Subject{Snapshot: one.Snapshot.Origin}}}
		mark, err := a.Pool.MarkPromoted(ctx, r.Replica, snap, one.UUID, path.Join(a.As, one.Path))
		if errors.Is(err, receive.ErrPromoted) {
			return alreadyPromoted(r, mark)
		}
		if err != nil {
			return err
		}
	}
	return a.Publish(ctx)
}

// checkParts looks for parts that are promoted already, or whose handover has not finished. While their
// source can still finish it, that is an error.
func (svc *Service) checkParts(f *restore.Finder, r inventory.Replica, c restore.Choice) ([]restore.Notice, error) {
	inv := svc.Inventory.Current()
	outer, _ := inv.Writer(r.Route())
	var notices []restore.Notice
	for _, p := range c.Parts {
		inner, found := f.StoredReplica(r, p.Share)
		if p.State != nesting.Found || !found {
			continue
		}
		if inner.Promoted != nil && !p.Tentative {
			return nil, alreadyPromoted(inner, *inner.Promoted)
		}
		writer, known := inv.Writer(inner.Route())
		isOuterFrozen := outer.IsSendingLast() || outer.HasSentLast()
		isBehind := writer.IsSendingLast() || (isOuterFrozen && writer.Phase.Runs())
		if !known || !isBehind {
			continue
		}
		if svc.Peers.Get(r.ID.Source).IsAlive() {
			return nil, problem.Errorf(problem.CodeShareInUse, "the handover of the nested subvolume %s has not finished.", p.Path).
				Fact("%s may have changes that this replica lacks", r.From).
				Hint(hint.TaskHandover.For(outer.Name).On(r.From))
		}
		notices = append(notices, restore.Notice{Kind: restore.PartInHandover, Part: p.Path, Appliance: r.From})
	}
	return notices, nil
}

// DefaultEverySeconds is the interval that hints suggest for a replica whose task is unknown.
const DefaultEverySeconds = 300

func alreadyPromoted(r inventory.Replica, mark receive.Promotion) error {
	return fail.AlreadyPromoted(r.Address, mark.At, mark.Share, cmp.Or(r.Record.EverySeconds, DefaultEverySeconds))
}
