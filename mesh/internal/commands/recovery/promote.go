package recovery

import (
	"cmp"
	"context"
	"errors"
	"path"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/text/fail"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/support/event"
	"btrmesh/mesh/peers"
	"btrmesh/state/task"
)

// Promote makes the newest intact snapshot of a replica the live share here.
func (svc *Service) Promote(ctx context.Context, r inventory.Replica, as string, accept Tolerance, dryRun bool) (Restored, error) {
	if r.Promoted != nil {
		return svc.confirmPromoted(ctx, r, as)
	}
	svc.Inventory.Expire()
	if _, err := svc.Inventory.Refresh(ctx, peers.SurveyTime); err != nil { // to learn of handovers and other promotions
		return Restored{}, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name)
	if err != nil {
		return Restored{}, err
	}
	defer leave()
	o, err := svc.orderOfReplica(ctx, pool, r, Request{As: as, Accept: accept.withUncopied()})
	if err != nil {
		return Restored{}, err
	}
	o.handedOver = svc.handedOverIn(r)
	return o.promote(ctx, dryRun)
}

// promote makes the share of a replica the live one.
func (o *order) promote(ctx context.Context, dryRun bool) (Restored, error) {
	o.purpose = forPromotion
	p, err := o.planNew(ctx)
	if err != nil {
		return Restored{Plan: p.plan}, err
	}
	handover, err := o.checkParts(o.finder, *o.replica, p.choice)
	if err != nil {
		return Restored{}, err
	}
	result := built{planned: p}
	if !dryRun {
		result, err = o.assemble(ctx, p, func(a *assembling) error { return a.publishPromoted(ctx) })
		if err != nil {
			return Restored{}, err
		}
		event.ReplicaPromoted(o.subject, o.As, o.pool.Name, result.root.Name).Publish(o.Log)
	}
	done := result.restored()
	done.Pool = o.replica.Pool
	done.Notices = append(done.Notices, handover...)
	return done, result.incomplete(o.As)
}

// publishPromoted marks the replicas of a tree, and publishes it. If that fails, the marks lapse with the tree.
func (a *assembling) publishPromoted(ctx context.Context) error {
	root := *a.replica
	for _, one := range a.placed {
		r, found := root, true
		if one.path != "." {
			r, found = a.finder.storedReplica(root, one.snapshot.Share)
		}
		if !found { // it came from another pool
			continue
		}
		snap := receive.Received{Sidecar: receive.Sidecar{Subject: receive.Subject{Snapshot: one.snapshot.Origin}}}
		mark, err := a.pool.MarkPromoted(ctx, r.Replica, snap, one.uuid, path.Join(a.As, one.path))
		if errors.Is(err, receive.ErrPromoted) {
			return alreadyPromoted(r, mark)
		}
		if err != nil {
			return err
		}
	}
	return a.publish(ctx)
}

// checkParts looks for parts that are promoted already, or whose handover has not finished. While their
// source can still finish it, that is an error.
func (svc *Service) checkParts(f *finder, r inventory.Replica, c choice) ([]Notice, error) {
	inv := svc.Inventory.Current()
	outer, _ := inv.Writer(r.Route())
	var notices []Notice
	for _, p := range c.parts {
		inner, found := f.storedReplica(r, p.Share)
		if p.State != nesting.Found || !found {
			continue
		}
		if inner.Promoted != nil && !p.Tentative {
			return nil, alreadyPromoted(inner, *inner.Promoted)
		}
		writer, known := inv.Writer(inner.Route())
		isBehind := writer.Phase != task.HandedOver && (writer.Phase.InHandover() || (outer.Phase.InHandover() && writer.Phase.Runs()))
		if !known || !isBehind {
			continue
		}
		if svc.Peers.Get(r.ID.Source).IsAlive() {
			return nil, control.Errorf(control.CodeShareInUse, "the handover of the nested subvolume %s has not finished.", p.Path).
				Fact("%s may have changes that this replica lacks", r.From).
				Hint(shell.Command("on %s: sudo btrmesh task handover %s", r.From, outer.Name))
		}
		notices = append(notices, Notice{Kind: PartInHandover, Part: p.Path, Appliance: r.From})
	}
	return notices, nil
}

// DefaultEverySeconds is the interval that hints suggest for a replica whose task is unknown.
const DefaultEverySeconds = 300

func alreadyPromoted(r inventory.Replica, mark receive.Promotion) error {
	return fail.AlreadyPromoted(r.Address, mark.At, mark.Share, cmp.Or(r.Record.EverySeconds, DefaultEverySeconds))
}
