package failover

import (
	"context"
	"errors"
	"path"
	"slices"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
)

// promote makes the share of a replica the live one. Its tasks follow later.
func (svc *Service) promote(ctx context.Context, o *restore.Order, dryRun bool) (restore.Planned, error) {
	o.Purpose = restore.ForPromotion
	p, err := o.PrepareNew(ctx)
	if err != nil {
		return restore.Planned{Plan: p.Plan}, err
	}
	handover, err := svc.checkParts(o.Finder, *o.Replica, p.Choice)
	if err != nil {
		return restore.Planned{}, err
	}
	result := restore.Built{Planned: p}
	if !dryRun {
		result, err = o.Assemble(ctx, p, func(a *restore.Assembling) error { return PublishPromoted(ctx, a) })
		if err != nil {
			return restore.Planned{}, err
		}
		event.ReplicaPromoted(o.Subject, o.As, o.Pool.Name, result.Root.Name).Publish(svc.Log)
	}
	result.Notices = append(result.Notices, handover...)
	return result.Planned, result.Incomplete(o.As)
}

// PublishPromoted marks the replicas of a tree, and publishes it. If that fails, the marks lapse with the tree.
func PublishPromoted(ctx context.Context, a *restore.Assembling) error {
	root := *a.Replica
	for _, one := range a.Placed {
		r, found := root, true
		if one.Path != "." {
			r, found = a.Finder.StoredReplica(root, one.Snapshot.Share)
		}
		if !found { // it came from another pool
			continue
		}
		snap := receive.Received{Snapshot: one.Snapshot.Origin}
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
func (svc *Service) checkParts(f *restore.Finder, r inventory.Replica, c restore.Choice) ([]finding.Notice, error) {
	inv := svc.Inventory.Current()
	outer, _ := inv.Writer(r.Route())
	var notices []finding.Notice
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
				Hint(step.HandOver(svc.Name(), outer.PoolName+":"+outer.ShareName).On(r.From))
		}
		notices = append(notices, finding.Notice{Part: p.Path, Finding: finding.PartInHandover{Appliance: r.From}})
	}
	return notices, nil
}

// lacksShareAround reports whether the share of o lies in another that has a replica here and is not live. A folder would take the
// name of that one.
func lacksShareAround(ctx context.Context, o *restore.Order) bool {
	return slices.ContainsFunc(sharetree.NamesAround(o.As), func(name string) bool {
		return restore.HasShareCalled(o.Finder.Shelves, name) && restore.IsUnused(ctx, o.Pool, name)
	})
}

// defaultEverySeconds is the interval of a stand-in whose original task is unknown.
const defaultEverySeconds = 300

func alreadyPromoted(r inventory.Replica, mark receive.Promotion) error {
	return fail.AlreadyPromoted(r.Address, mark.At, mark.Share)
}
