package recovery

import (
	"cmp"
	"context"
	"errors"
	"path"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/fail"
	"btrmesh/internal/nesting"
	"btrmesh/internal/shell"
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
	b, err := svc.builderFor(ctx, pool, r, Request{As: as, Accept: accept.withUncopied()})
	if err != nil {
		return Restored{}, err
	}
	svc.includeHandedOver(b, r)
	return svc.promote(ctx, b, r, dryRun)
}

// promote makes the share that b builds from r the live one.
func (svc *Service) promote(ctx context.Context, b *builder, r inventory.Replica, dryRun bool) (Restored, error) {
	b.keepAncestry = true
	b.isLive = true
	b.beforePublish = func(ctx context.Context, subvolumes []placed) error { return markPromoted(ctx, b, r, subvolumes) }
	c, err := b.plan(ctx)
	if err != nil {
		return Restored{}, err
	}
	handover, err := svc.checkParts(b.finder, r, c)
	if err != nil {
		return Restored{}, err
	}
	done, err := svc.becomeShare(ctx, b, r, dryRun, event.ReplicaPromoted)
	if err != nil {
		return Restored{}, err
	}
	done.Pool = r.Pool
	done.Notices = append(done.Notices, handover...)
	return done, nil
}

// markPromoted marks the replicas of a tree that is about to be published. If that never happens, the
// marks lapse with the tree.
func markPromoted(ctx context.Context, b *builder, root inventory.Replica, subvolumes []placed) error {
	for _, one := range subvolumes {
		r, found := root, true
		if one.path != "." {
			r, found = b.finder.storedReplica(root, one.snapshot.Share)
		}
		if !found { // it came from another pool
			continue
		}
		snap := receive.Received{Sidecar: receive.Sidecar{Subject: receive.Subject{Snapshot: one.snapshot.Origin}}}
		mark, err := b.pool.MarkPromoted(ctx, r.Replica, snap, one.uuid, path.Join(b.as, one.path))
		if errors.Is(err, receive.ErrPromoted) {
			return alreadyPromoted(r, mark)
		}
		if err != nil {
			return err
		}
	}
	return nil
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
