package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// Replaced names what passes from a lost appliance to its successor.
type Replaced struct {
	Replicas []string
	Tasks    []string // that send to it, without the archived ones
}

// Replace removes a lost appliance from the mesh. Unless successor is zero, that appliance takes its place in both directions:
// it gets the local replicas with the grants for their pools, and becomes the target of the tasks and policies. It may also
// read the relayed copies of the lost shares. Repeating Replace completes an interrupted call.
func (svc *Service) Replace(ctx context.Context, lost, successor state.Peer, dryRun bool) (Replaced, error) {
	done, err := svc.replacing.Take(ctx, btrfs.UUID{})
	if err != nil {
		return Replaced{}, err
	}
	defer done()
	if err := svc.checkLost(ctx, lost); err != nil {
		return Replaced{}, err
	}
	defer svc.Inventory.Expire()
	var replaced Replaced
	if replaced.Replicas, err = svc.replaceSource(ctx, lost, successor, dryRun); err != nil {
		return Replaced{}, err
	}
	if successor.ID == svc.Me {
		return replaced, nil
	}
	if !dryRun && !successor.ID.IsZero() {
		// A failover that ends with its stand-in must not wait for the successor.
		if err := svc.Tasks.ResumeSupersededNow(ctx); err != nil {
			return Replaced{}, err
		}
	}
	replaced.Tasks, err = svc.Policies.ReplaceTarget(ctx, lost.ID, successor, dryRun || successor.ID.IsZero())
	return replaced, err
}

// replaceSource removes the lost appliance and passes on its replicas. It returns their names.
func (svc *Service) replaceSource(ctx context.Context, lost, successor state.Peer, dryRun bool) ([]string, error) {
	all, err := svc.Inventory.ListInPools(ctx)
	if err != nil {
		return nil, fmt.Errorf("list replicas: %w", err)
	}
	replicas := seq.Filter(all.Items, func(r inventory.Replica) bool { return r.ID.Source == lost.ID })
	relayed := seq.Filter(all.Items, func(r inventory.Replica) bool { return r.ID.Source != lost.ID && svc.IsRelayedFrom(r, lost) })
	names := []string{}
	for _, r := range replicas {
		renamed := r.ID
		renamed.Source = successor.ID
		if i := slices.IndexFunc(all.Items, func(other inventory.Replica) bool { return other.ID == renamed }); i >= 0 {
			if err := svc.deleteIfEmpty(ctx, all.Items[i], dryRun); err != nil {
				return nil, err
			}
		}
	}
	for _, r := range slices.Concat(replicas, relayed) {
		names = append(names, r.Share)
	}
	if dryRun {
		return names, nil
	}
	if svc.Members.Has(lost.ID) {
		event.ApplianceRemoved(lost.Name, lost.ID.Short(), true, nil).Publish(svc.Log)
		if err := svc.Members.Remove(map[certs.ID]certs.Reason{lost.ID: certs.Lost}); err != nil {
			return nil, err
		}
	}
	if successor.ID.IsZero() {
		return names, nil
	}
	for _, r := range replicas {
		if err := svc.recallGrant(ctx, r, successor.ID); err != nil {
			return nil, err
		}
	}
	for _, r := range replicas {
		if err := svc.reassign(ctx, r, successor.ID); err != nil {
			return nil, err
		}
	}
	for _, r := range relayed {
		if err := svc.bequeath(r, successor.ID); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// deleteIfEmpty makes way for an inherited replica, if the successor has only copied an empty share of that name.
func (svc *Service) deleteIfEmpty(ctx context.Context, r inventory.Replica, dry bool) error {
	pool, leave, err := svc.Pools.Writable(ctx, r.ID.Pool, r.Pool.Name)
	if err != nil {
		return err
	}
	defer leave()
	isEmpty, err := hasNoFiles(ctx, pool, r)
	if err != nil {
		return err
	}
	if !isEmpty {
		return problem.Usage("%s already has its own replica called %s in %s.", r.From, r.Share, phrase.Pool(r.Pool.Name)).
			Fact("move the files of that share elsewhere, disable its task and delete the replica; then repeat the command").
			Hint(hint.TaskDisable.For(r.Newest().Task).On(r.From))
	}
	snapshots := svc.Catalog.In(pool)
	deletion, err := snapshots.PlanReplicaDeletion(ctx, r.Replica, func(btrfs.UUID) bool { return true })
	if err != nil || dry {
		return err
	}
	if err := snapshots.DeleteReplica(ctx, deletion); err != nil {
		return catalog.Explain(r.Address, err)
	}
	return nil
}

// checkLost fails for a member that still runs.
func (svc *Service) checkLost(ctx context.Context, lost state.Peer) error {
	if !svc.Members.Has(lost.ID) {
		return nil
	}
	if svc.Peers.Get(lost.ID).Unreachable {
		return problem.Usage("%s still answers other members. Shut it down before you replace it.", lost.Name).
			Hint(hint.Ping.For(lost.Name))
	}
	if svc.Peers.Get(lost.ID).Online {
		if _, err := svc.Contact.Ping(ctx, lost); err == nil {
			return problem.Usage("%s is online. Shut it down before you replace it.", lost.Name)
		}
	}
	return nil
}

// AdmitSuccessors calls Replace for each member that has joined with the invite for a successor.
func (svc *Service) AdmitSuccessors(ctx context.Context) error {
	invites, err := state.Read(svc.Store, (*state.Tx).Invites)
	if err != nil {
		return fmt.Errorf("read invites: %w", err)
	}
	peer := func(id certs.ID) state.Peer { return state.Peer{ID: id, Name: svc.Peers.NameOf(id)} }
	for _, invite := range invites {
		if invite.Replaces.IsZero() || !svc.Members.Has(invite.UsedBy) {
			continue
		}
		if _, err := svc.Replace(ctx, peer(invite.Replaces), peer(invite.UsedBy), false); err != nil {
			return err
		}
		invite.Replaces = certs.ID{}
		if err := svc.Store.Update(func(tx *state.Tx) error { return tx.PutInvite(invite) }); err != nil {
			return fmt.Errorf("store invite %d: %w", invite.Number, err)
		}
	}
	return nil
}

// IsRelayedFrom reports whether r is a relayed copy of a share of the given appliance, or passed to it.
func (svc *Service) IsRelayedFrom(r inventory.Replica, appliance state.Peer) bool {
	origin := svc.Holders.OriginOf(r)
	if origin.IsZero() && r.Record.Heir.IsZero() { // the relay never reported, so only the name tells
		return strings.HasSuffix(r.Share, "@"+appliance.Name)
	}
	return origin == appliance.ID || r.Record.Heir == appliance.ID
}

// bequeath lets the successor of its origin read a relayed replica, which stays with the relay that writes it.
func (svc *Service) bequeath(r inventory.Replica, successor certs.ID) error {
	return svc.Store.Update(func(tx *state.Tx) error {
		record, _, err := tx.Replica(r.ID.Source, r.ID.Pool, r.Share)
		if err != nil {
			return fmt.Errorf("read the record of %s: %w", r.Address, err)
		}
		record.Source = r.ID.Source
		record.Pool = r.ID.Pool
		record.PoolName = r.Pool.Name
		record.Share = r.Share
		record.Heir = successor
		return tx.PutReplica(record)
	})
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
		return errors.Join(tx.PutReplica(record), svc.passGrant(tx, r, successor), tasks.PassRelays(tx, r, successor))
	})
	if err != nil {
		return err
	}
	if successor == svc.Me {
		if err := svc.inheritSetup(pool, r); err != nil {
			return err
		}
	}
	if err := svc.Catalog.In(pool).PassGuard(r.Replica, successor.String()); err != nil {
		return fmt.Errorf("pass on the guard setting of %s: %w", r.Name, err)
	}
	if err := pool.Reassign(ctx, r.Replica, successor.String()); err != nil {
		return err
	}
	return svc.Store.Update(func(tx *state.Tx) error { return tx.DeleteReplica(r.ID.Source, r.ID.Pool, r.Share) })
}

// recallGrant stores the grant under which r was written, if the removal of its source has ended that. passGrant then moves
// it to the successor.
func (svc *Service) recallGrant(ctx context.Context, r inventory.Replica, successor certs.ID) error {
	isGranted, err := state.Read(svc.Store, func(tx *state.Tx) (bool, error) {
		_, isGranted, err := tx.GrantFor(r.ID.Source, r.ID.Pool)
		return isGranted, err
	})
	if err != nil || isGranted || successor == svc.Me {
		return err
	}
	grant, err := svc.formerGrant(ctx, svc.Pools.Of(r.ID.Pool, r.Pool.Name), r.ID.Source)
	if err != nil {
		return err
	}
	grant.Pool = r.ID.Pool
	return svc.Store.Update(func(tx *state.Tx) error { return tx.PutGrant(grant) })
}

// passGrant gives the successor access to the pool of r, with the limits that its predecessor had.
func (svc *Service) passGrant(tx *state.Tx, r inventory.Replica, successor certs.ID) error {
	if successor == svc.Me {
		return nil
	}
	former, inherited, err := tx.GrantFor(r.ID.Source, r.ID.Pool)
	if err != nil {
		return err
	}
	present, granted, err := tx.GrantFor(successor, r.ID.Pool)
	if err != nil {
		return err
	}
	if granted && (!inherited || former.IsForAll() && present.IsForAll()) {
		return nil
	}
	grant := former.For(successor)
	grant.Pool, grant.PoolName, grant.Given = r.ID.Pool, r.Pool.Name, svc.Now()
	if granted && !present.IsForAll() { // it keeps its own terms, but cannot prune the history sooner
		grant = present
		grant.MinKeep = max(present.MinKeep, former.MinKeep)
	}
	return errors.Join(tx.PutGrant(grant), tx.DeleteGrant(r.ID.Source, r.ID.Pool))
}
