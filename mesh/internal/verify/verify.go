// Package verify compares replicas with their sources. Both sides read the same
// snapshot, and only digests cross the network.
package verify

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/fail"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/env"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/operation"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/internal/view"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// MinInterval is the shortest interval between scheduled verifications.
const MinInterval = time.Hour

// Service verifies the replicas of an appliance. It is safe for concurrent use.
type Service struct {
	*env.Env
	Inventory  *inventory.Service
	Operations *operation.Set

	reading atomic.Int64 // snapshots being read for targets
}

// Start starts to compare a replica with its source. If restored is set, it compares a
// temporary restore instead.
func (svc *Service) Start(ctx context.Context, r inventory.Replica, restored bool) (*operation.Operation, error) {
	j := operation.Job{
		Kind: "verify", Subject: r.Address, Description: "the verification of " + r.Address,
		CancelHint: shell.Command("sudo btrmesh replica verify %s --cancel", r.Address),
	}
	if restored {
		j.Description = "the test restore of " + r.Address
	}
	return svc.Operations.Start(ctx, j, func(ctx context.Context, o *operation.Operation) (*control.Verification, error) {
		result, err := svc.compare(ctx, r, o, restored)
		damaged, found := errors.AsType[*control.Error](err)
		found = found && damaged.Code == control.CodeReplicaDamaged
		switch {
		case found:
			event.ReplicaDamaged(r.Address, r.Pool.Name, damaged.Msg).Publish(svc.Log)
			// Not part of the event, which read-only users can see.
			svc.Log.Warn("files that differ", "replica", r.Address, "found", damaged.Facts)
		case err == nil:
			event.ReplicaVerified(r.Address, r.Pool.Name, result.Compared, result.ReadBytes).Publish(svc.Log)
		case ctx.Err() == nil:
			svc.Log.Warn("replica not verified", "replica", r.Address, "pool", r.Pool.Name, "err", err)
		}
		return result, err
	})
}

// Quick checks that each snapshot is read-only and unchanged since it was received. Only a
// fault in the newest is an error, because later runs neither repair nor need older ones.
func Quick(r inventory.Replica) (*control.Verification, error) {
	v := new(control.Verification)
	for _, s := range r.Snapshots {
		if s.Problem == "" {
			v.Snapshots++
			continue
		}
		v.Spoilt = append(v.Spoilt, view.Condition("replica.snapshot_spoilt", s.Dir, control.Note,
			[]string{shell.Command("when you no longer need it: sudo btrfs subvolume delete %s", r.Path+"/"+s.Dir+"/data")},
			"the older snapshot %s changed after it was received: %s. The newest is intact.", s.Dir, s.Problem))
	}
	if newest := r.Newest(); newest.Problem != "" {
		return nil, fail.SnapshotModified(r.Address, newest.Dir, newest.Problem, fullRunHint(r))
	}
	return v, nil
}

// fullRunHint returns the command that sends the replica again in full.
func fullRunHint(r inventory.Replica) string {
	newest := r.Newest()
	return shell.Command("on %s: sudo btrmesh task run %s --full", newest.SourceName, newest.Task)
}

func (svc *Service) compare(ctx context.Context, r inventory.Replica, o *operation.Operation, restored bool) (*control.Verification, error) {
	result, err := Quick(r)
	if err != nil {
		return nil, err
	}
	pool, leave, err := svc.Pools.Look(ctx, r.Pool)
	if err != nil {
		return nil, err
	}
	defer leave()
	newest := r.Newest()
	if restored {
		err = pool.Try(ctx, newest, func(root *os.File) error { return svc.compareTree(ctx, r, newest, root, result, restored, o) })
		return result, err
	}
	root, err := pool.OpenUUID(newest.UUID)
	if err != nil {
		return nil, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	return result, svc.compareTree(ctx, r, newest, root, result, restored, o)
}

// compareTree compares the tree at root with the source's snapshot and records the outcome. If
// they match, it completes result.
func (svc *Service) compareTree(ctx context.Context, r inventory.Replica, newest receive.Received, root *os.File,
	result *control.Verification, restored bool, o *operation.Operation,
) error {
	tree := digest.New(root, newest.Stubs)
	o.CountWith(tree.Read)
	defer svc.throttle(ctx, tree, func() {})()
	c := &comparison{tree: tree, of: wire.DigestQuery{Share: r.Share, Snapshot: newest.Snapshot}}
	c.ask = func(ctx context.Context, q wire.DigestQuery, hear func(wire.Digests) error) error {
		if r.ID.Source == svc.Me { // a copy on another disk
			return svc.TellDigests(ctx, r.ID.Source, q, hear)
		}
		return svc.Net.Digests(ctx, r.ID.Source, q, hear)
	}
	tries := 0
	if svc.Peers.Connected(r.ID.Source) { // retry only if the source was reachable at the start
		tries = 15
	}
	if err := c.runWithRetries(ctx, tries); err != nil {
		return svc.Explainer(r.ID.Source, state.Task{}).Explain(err)
	}
	err := svc.record(r, c.found, restored)
	if len(c.found) > 0 {
		return errors.Join(c.damage(r, newest), err)
	}
	result.Compared, result.ReadBytes = newest.Dir, tree.Read()
	return err
}

// runWithRetries runs the comparison and resumes it after a lost connection. It gives up after
// maxRetries attempts in a row without progress.
func (c *comparison) runWithRetries(ctx context.Context, maxRetries int) error {
	for tries := 0; ; tries++ {
		before := c.next
		err := c.run(ctx)
		if c.next != before {
			tries = 0
		}
		isLost := errors.Is(err, stream.ErrLost) || errors.Is(err, stream.ErrGoodbye) || errors.As(err, new(*stream.UnreachableError))
		if !isLost || tries == maxRetries {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(20 * time.Second):
		}
	}
}

// damage returns an error that lists the differences and the side whose disks are at fault.
func (c *comparison) damage(r inventory.Replica, newest receive.Received) *control.Error {
	var found, fault, hints []string
	at := map[digest.What]bool{}
	for _, d := range c.found {
		at[d.What] = true
		found = append(found, d.String())
	}
	if at[digest.DamagedHere] {
		fault = append(fault, fmt.Sprintf("the replica is damaged in pool %s on this appliance", r.Pool.Name))
		hints = append(hints, shell.Command("sudo btrfs scrub start %s", r.Pool.Path))
	}
	if at[digest.DamagedThere] {
		fault = append(fault, "the source is damaged on the disks of "+newest.SourceName)
		hints = append(hints, shell.Command("on %s: sudo btrmesh task restore %s --as %s-restored", r.From, newest.Task, r.Share))
	} else { // a full run cannot read a damaged source
		hints = append(hints, fullRunHint(r))
	}
	count := control.Count(int64(len(c.found)), "difference")
	if len(c.found) == maxDifferences {
		count = "at least " + count
	}
	return fail.ReplicaDiffers(r.Address, newest.SourceName, newest.Dir, count, found, fault, hints)
}

// record stores the result of a comparison. A file that only the source cannot
// read is no fault of the replica.
func (svc *Service) record(r inventory.Replica, found []digest.Difference, restored bool) error {
	onSource := len(seq.Filter(found, func(d digest.Difference) bool { return d.What == digest.DamagedThere }))
	return svc.Store.Update(func(tx *state.Tx) error {
		record, _, err := tx.Replica(r.ID.Source, r.ID.Pool, r.Share)
		if err != nil {
			return err
		}
		record.Source, record.Pool, record.PoolName, record.Share = r.ID.Source, r.ID.Pool, r.Pool.Name, r.Share
		record.VerifiedAt, record.Damaged, record.DamagedSource = svc.Now(), len(found) > onSource, btrfs.UUID{}
		if committed := r.Newest().Received; record.Damaged {
			record.DamagedUntil = committed
		} else if record.MayBeDamaged(committed) {
			record.DamagedUntil = committed.Add(-time.Microsecond)
		}
		if onSource > 0 {
			record.DamagedSource = r.Newest().ShareUUID
		}
		if restored && len(found) == 0 {
			record.RestoredAt = record.VerifiedAt
		}
		return tx.PutReplica(record)
	})
}

// StartDue starts the scheduled verification that has waited longest, if the appliance is idle.
func (svc *Service) StartDue(ctx context.Context) error {
	if len(svc.Runs.All()) > 0 || len(svc.Operations.Running()) > 0 {
		return nil
	}
	all, err := svc.Inventory.Replicas(ctx)
	due := seq.Filter(all, svc.isDue)
	if len(due) == 0 {
		return err
	}
	oldest := slices.MinFunc(due, func(a, b inventory.Replica) int { return a.Record.VerifiedAt.Compare(b.Record.VerifiedAt) })
	_, startErr := svc.Start(ctx, oldest, false)
	return errors.Join(err, startErr)
}

// firstDelay postpones the first verification, so that it does not slow the first copies of other shares.
const firstDelay = 24 * time.Hour

func (svc *Service) isDue(r inventory.Replica) bool {
	every := time.Duration(r.Record.VerifyEverySeconds) * time.Second
	if every == 0 || svc.Now().Sub(r.Record.VerifiedAt) < max(every, MinInterval) {
		return false
	}
	if every > firstDelay && svc.Now().Sub(r.Record.FirstReceived).Abs() < firstDelay {
		return false
	}
	last := svc.Operations.Latest(r.Address)
	triedRecently := last != nil && svc.Now().Sub(last.Status().EndedAt) < MinInterval
	return !triedRecently && (r.ID.Source == svc.Me || svc.Peers.Connected(r.ID.Source))
}
