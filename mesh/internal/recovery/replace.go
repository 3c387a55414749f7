package recovery

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/seq"
	"btrmesh/state"
)

// Replace removes a lost appliance from the mesh and, unless successor is zero, passes its local
// replicas and grants on. Repeating it completes an interrupted call.
func (svc *Service) Replace(ctx context.Context, lost, successor state.Peer, dry control.Dry) (control.Replacement, error) {
	done := control.Replacement{Appliance: lost.Name, ApplianceID: lost.ID.String(), Successor: successor.Name, Shares: []string{}}
	isMember := svc.Members.Has(lost.ID)
	if isMember && svc.Peers.Get(lost.ID).Online {
		if _, err := svc.Contact.Ping(ctx, lost); err == nil {
			return done, control.Usage("%s is online. Shut it down before you replace it.", lost.Name)
		}
	}
	all, err := svc.Inventory.Replicas(ctx)
	if err != nil {
		return done, err
	}
	replicas := seq.Filter(all, func(r inventory.Replica) bool { return r.ID.Source == lost.ID })
	for _, r := range replicas {
		done.Shares = append(done.Shares, r.Share)
		renamed := r.ID
		renamed.Source = successor.ID
		if slices.ContainsFunc(all, func(other inventory.Replica) bool { return other.ID == renamed }) {
			return done, control.Usage("%s already has its own replica called %s in pool %s.", successor.Name, r.Share, r.Pool.Name)
		}
	}
	if dry.DryRun {
		done.Plan = dry.Would("remove %s from the mesh and give its grants and %s to %s",
			lost.Name, control.Count(int64(len(replicas)), "replica"), cmp.Or(successor.Name, "a new appliance"))
		return done, nil
	}
	if isMember {
		event.ApplianceRemoved(lost.Name, lost.ID.Short(), true, nil).Publish(svc.Log)
		if err := svc.Members.Remove(true, lost.ID); err != nil {
			return done, err
		}
	}
	if successor.ID.IsZero() {
		return done, nil
	}
	for _, r := range replicas {
		if err := svc.reassign(ctx, r, successor.ID); err != nil {
			return done, err
		}
	}
	return done, nil
}

// reassign copies the records of a replica before it changes the pool, so that known damage is not forgotten.
func (svc *Service) reassign(ctx context.Context, r inventory.Replica, successor certs.ID) error {
	pool, leave, err := svc.Pools.Writable(ctx, r.ID.Pool, r.Pool.Name)
	if err != nil {
		return err
	}
	defer leave()
	err = svc.Store.Update(func(tx *state.Tx) error {
		record := r.Record
		record.Source, record.Pool, record.PoolName, record.Share = successor, r.ID.Pool, r.Pool.Name, r.Share
		return errors.Join(tx.PutReplica(record), svc.passGrant(tx, r, successor), passRelays(tx, r, successor))
	})
	if err != nil {
		return err
	}
	if err := pool.Reassign(ctx, r.Replica, successor.String()); err != nil {
		return err
	}
	return svc.Store.Update(func(tx *state.Tx) error { return tx.DeleteReplica(r.ID.Source, r.ID.Pool, r.Share) })
}

// passGrant gives the successor access to the pool of r, with the limits that its predecessor had.
func (svc *Service) passGrant(tx *state.Tx, r inventory.Replica, successor certs.ID) error {
	grant, inherited, err := tx.Grant(r.ID.Source, r.ID.Pool)
	own, granted, ownErr := tx.Grant(successor, r.ID.Pool)
	if err := errors.Join(err, ownErr); err != nil || successor == svc.Me || (granted && !inherited) {
		return err
	}
	grant.Peer, grant.Pool, grant.PoolName, grant.Given = successor, r.ID.Pool, r.Pool.Name, svc.Now()
	if granted { // it keeps its own terms, but cannot prune the history sooner
		own.MinKeep = max(own.MinKeep, grant.MinKeep)
		grant = own
	}
	return errors.Join(tx.PutGrant(grant), tx.DeleteGrant(r.ID.Source, r.ID.Pool))
}

func passRelays(tx *state.Tx, r inventory.Replica, successor certs.ID) error {
	tasks, err := tx.Tasks()
	for _, t := range tasks {
		if t.ReceivedFrom == r.ID.Source && t.Pool == r.ID.Pool && t.Received() == r.Share {
			t.ReceivedFrom = successor
			err = errors.Join(err, tx.PutTask(t))
		}
	}
	return err
}
