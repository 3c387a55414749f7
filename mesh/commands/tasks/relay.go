package tasks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// FollowParts gives each relay the tasks that its parts need now. Status warns of a part that gets none.
func (svc *Service) FollowParts(ctx context.Context) error {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	relays := seq.Filter(all, leadsParts)
	if len(relays) == 0 {
		return nil
	}
	done, err := svc.relays.Take(ctx, btrfs.UUID{})
	if err != nil {
		return err
	}
	defer done()
	if err := svc.followParts(ctx, relays...); err != nil {
		svc.Log.Info("not all nested subvolumes are relayed", "err", err)
	}
	return nil
}

func leadsParts(t state.Task) bool {
	return t.RelaysParts && t.RelayedWith == "" && lifecycle.PhaseOf(t) == task.Active
}

// followParts executes the plans of relays. The caller must have the turn of svc.relays.
func (svc *Service) followParts(ctx context.Context, relays ...state.Task) error {
	replicas, err := svc.Inventory.ListInPools(ctx)
	if err != nil {
		return fmt.Errorf("list replicas: %w", err)
	}
	batch := new(Batch)
	var results []error
	for _, relay := range relays {
		all, err := svc.storedTasks(batch)
		if err != nil {
			return fmt.Errorf("read tasks: %w", err)
		}
		plan := planRelay(relay, all, replicas.Items)
		for _, part := range plan.add {
			results = append(results, svc.addFollower(ctx, batch, relay, part))
		}
		for _, t := range plan.resume {
			results = append(results, svc.switchFollower(relay.Name, t.Name, lifecycle.Enable))
		}
		if slices.ContainsFunc(replicas.Gaps, func(gap model.Gap) bool { return gap.Pool == relay.PoolName }) {
			continue // a part may only seem to be gone
		}
		for _, t := range plan.archive {
			results = append(results, svc.switchFollower(relay.Name, t.Name, lifecycle.Archive))
		}
	}
	if len(results) > 0 {
		svc.Store.FlushMirror()
		svc.WakeUp()
	}
	return errors.Join(results...)
}

func (svc *Service) addFollower(ctx context.Context, batch *Batch, relay state.Task, part inventory.Replica) error {
	pool, leave, err := svc.Pools.Writable(ctx, relay.Pool, relay.PoolName)
	if err != nil {
		return err
	}
	defer leave()
	share, got, err := pool.Received(ctx, part.Source, part.Share, pools.Any)
	if err != nil {
		return err
	}
	share.Name = part.Name
	added, err := svc.add(ctx, Request{Pool: relay.TargetPool}, Ends{
		Pool: pool, Share: share, Origin: got.ShareUUID, From: relay.ReceivedFrom, Settings: relay.Settings, Batch: batch,
		Target: state.Peer{ID: relay.Target, Name: svc.Peers.NameOf(relay.Target)}, Offline: svc.Inventory.IsAway(relay),
		Adjust: func(t *state.Task) {
			t.RelayedWith = relay.Received()
			lifecycle.Record(t, lifecycle.Disable, svc.Now()) // the owner may have stopped the relay while the target was asked
		},
	}, false)
	if err != nil {
		return fmt.Errorf("%s is not relayed: %w", part.Name, err)
	}
	return svc.switchFollower(relay.Name, added.Task.Name, lifecycle.Enable)
}

// switchFollower enables or archives a follower, unless the owner has intervened since that was planned.
func (svc *Service) switchFollower(relayName, name string, command lifecycle.Event) error {
	return svc.Store.Update(func(tx *state.Tx) error {
		tx.DeferMirror()
		relay, err := tx.NamedTask(relayName)
		if err != nil || !leadsParts(relay) {
			return err
		}
		t, err := tx.NamedTask(name)
		if err != nil || t.RelayedWith == "" {
			return err
		}
		if t.Phase == task.Archived {
			if err := svc.checkNotReplaced(tx, t); err != nil {
				return err
			}
		}
		t.RelayedWith = relay.Received()
		impose(&t, effective.Standalone(relay), t)
		return svc.reviseAndStore(tx, t, Revision{Commands: []lifecycle.Event{command}})
	})
}

func (svc *Service) reviseAndStore(tx *state.Tx, t state.Task, r Revision) error {
	if err := svc.revise(tx, &t, r); err != nil {
		return err
	}
	return tx.PutTask(t)
}

// relayedParts returns the enabled tasks of the parts of a relay.
func (svc *Service) relayedParts(ctx context.Context, relay state.Task) ([]state.Task, error) {
	replicas, err := svc.Inventory.ListInPools(ctx)
	if err != nil {
		return nil, fmt.Errorf("list replicas: %w", err)
	}
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	return seq.Filter(planRelay(relay, all, replicas.Items).parts, func(t state.Task) bool { return t.Enabled }), nil
}

// addRelay adds the task of a replica, and those of its parts.
func (svc *Service) addRelay(ctx context.Context, req Request, of Ends, dry bool) (Added, error) {
	done, err := svc.relays.Take(ctx, btrfs.UUID{})
	if err != nil {
		return Added{}, err
	}
	defer done()
	added, err := svc.add(ctx, req, of, dry)
	if err != nil || dry || of.Batch != nil { // the rest of a batch may describe the parts
		return added, err
	}
	if err := svc.followParts(ctx, added.Task); err != nil {
		added.Warnings = append(added.Warnings, strings.Split(err.Error(), "\n")...)
	}
	added.Parts, err = svc.relayedParts(ctx, added.Task)
	return added, err
}
