package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// A relay has one task for each part of its replica. These followers have its settings, and stop with it. A
// follower that the owner adds or changes becomes a relay of its own.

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

// followersOf returns the stored followers of t.
func followersOf(tx *state.Tx, t state.Task) ([]state.Task, error) {
	if !t.RelaysParts || t.Phase == task.Archived {
		return nil, nil
	}
	all, err := tx.Tasks()
	return followers(t, all), err
}

// revisionBetween returns the revision that repeats the owner's change of a relay.
func revisionBetween(old, changed state.Task) Revision {
	r := Revision{Changed: old.Differences(changed.Settings), Settings: changed.Settings}
	switch {
	case changed.Phase == task.Archived:
		r.Commands = []lifecycle.Event{lifecycle.Archive}
	case old.Enabled && !changed.Enabled:
		r.Commands = []lifecycle.Event{lifecycle.Disable}
	case !old.Enabled && changed.Enabled:
		r.Commands = []lifecycle.Event{lifecycle.Enable}
	}
	return r
}

// passOn repeats the owner's change of a task for its followers. If it was a follower, it no longer is.
func (svc *Service) passOn(tx *state.Tx, old state.Task, changed *state.Task) error {
	changed.RelayedWith = ""
	all, err := followersOf(tx, old)
	if err != nil {
		return err
	}
	for _, t := range all {
		if err := svc.reviseAndStore(tx, t, revisionBetween(old, *changed)); err != nil {
			return err
		}
	}
	return nil
}

// editsWithFollowers returns the settings that t and its followers get if the owner gives t new ones.
func (svc *Service) editsWithFollowers(t state.Task, settings task.Settings) ([]snapshots.Edit, error) {
	all, err := state.Read(svc.Store, func(tx *state.Tx) ([]state.Task, error) { return followersOf(tx, t) })
	if err != nil {
		return nil, err
	}
	var revisions []Revision
	for _, edited := range append([]state.Task{t}, all...) {
		revisions = append(revisions, Revision{Task: edited, Changed: t.Differences(settings), Settings: settings})
	}
	return Edits(revisions), nil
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

// followerFor returns the follower that already does the work of a new task.
func (svc *Service) followerFor(added state.Task) (state.Task, bool, error) {
	if lifecycle.KindOf(added) != lifecycle.Relay {
		return state.Task{}, false, nil
	}
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	t, _ := relayOf(added.Received(), seq.Filter(all, func(t state.Task) bool { return lifecycle.RelaysAlong(added, t) }))
	return t, t.RelayedWith != "" && t.Phase != task.Archived, err
}

// adoptFollower turns a follower into the task that the owner has requested.
func (svc *Service) adoptFollower(ctx context.Context, follower state.Task, nt newTask, of Ends, dry bool) (Added, error) {
	name := cmp.Or(nt.given.Name, follower.Name)
	if _, err := svc.Rename(ctx, follower, name, true); err != nil {
		return Added{}, err
	}
	if name != follower.Name && !dry {
		if err := svc.stopAndRename(ctx, follower, name); err != nil {
			return Added{}, err
		}
		follower.Name = name
	}
	change, err := svc.modify(follower.Name, dry, func(tx *state.Tx, t *state.Task) (bool, error) {
		t.Settings = nt.Task.Settings
		t.KeepTarget = cmp.Or(nt.given.Settings.KeepTarget, follower.KeepTarget) // the default must not prune its history
		t.RunRequested = svc.Now()
		_, err := svc.command(tx, t, lifecycle.Enable)
		if of.Adjust != nil {
			of.Adjust(t)
		}
		return false, err
	})
	change.Task.Name = name
	return Added{Task: change.Task, TargetPool: nt.remote}, err
}

// stopAndRename renames a follower that may be running. If it fails, the relay enables the follower again.
func (svc *Service) stopAndRename(ctx context.Context, t state.Task, name string) error {
	if _, err := svc.Revise([]Revision{{Task: t, Commands: []lifecycle.Event{lifecycle.Disable}}}, false); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	isPlanCurrent := svc.Steps.Await() // an earlier plan may still start it
	svc.WakeUp()
	err := operation.Poll(ctx, svc.Runs.Turned, func() (bool, error) {
		return isPlanCurrent() && !svc.isSending(t.Name), nil
	})
	if err != nil {
		return fmt.Errorf("stop %s: %w", t.Name, err)
	}
	_, err = svc.Rename(ctx, t, name, false)
	return err
}
