package verify

import (
	"context"
	"slices"

	"btrmesh/mesh/facts/inventory"
)

// NoteInherited tells FollowInherited that a replica may await its first verification. It does not block.
func (svc *Service) NoteInherited() {
	select {
	case svc.inherited <- struct{}{}:
	default:
	}
}

// FollowInherited verifies the replicas that continue another tool's copy, one after the other, until ctx is done. Unlike
// a scheduled verification, it gives way to no run and needs no interval, because nothing has read that data yet.
func (svc *Service) FollowInherited(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-svc.inherited:
		}
		if err := svc.verifyNextInherited(ctx); err != nil && ctx.Err() == nil { // StartDue tries again
			svc.Log.Warn("verification of an inherited copy not started", "err", err)
		}
	}
}

func (svc *Service) verifyNextInherited(ctx context.Context) error {
	all, err := svc.Inventory.List(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all.Items, svc.isInheritedAndDue)
	if i < 0 {
		return nil
	}
	verification, err := svc.start(ctx, all.Items[i], repairUnreadable)
	if err != nil {
		return err
	}
	_ = verification.Wait(ctx) // it reports its own result
	svc.NoteInherited()
	return nil
}

// isInheritedAndDue reports whether the first verification of an inherited copy can start. After one that failed or was
// cancelled, it waits for MinInterval.
func (svc *Service) isInheritedAndDue(r inventory.Replica) bool {
	if !r.IsUnverified() {
		return false
	}
	last := svc.Operations.Latest(r.Address)
	triedRecently := last != nil && svc.Now().Sub(last.Status().EndedAt).Abs() < MinInterval
	return svc.hasSource(r) && !triedRecently
}
