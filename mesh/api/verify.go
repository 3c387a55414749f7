package api

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// VerifyReplica looks whether the snapshots of a replica are as they were received, and,
// if it is asked to, compares the newest with the source's.
func (a *API) VerifyReplica(ctx context.Context, req control.VerifyReplica, send func(control.Operation) error) error {
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return err
	}
	if !req.Deep && !req.Cancel {
		o := control.Operation{Kind: "verify", Subject: r.name, StartedAt: a.Now(), EndedAt: a.Now()}
		if o.Verified, err = r.intact(); err != nil {
			o.Error = control.AsError(err)
		}
		return send(o)
	}
	if req.Cancel {
		o := a.operations.get(r.name)
		if o == nil || !o.now(a.Now()).EndedAt.IsZero() {
			return control.Fail(control.CodeNotRunning, "task", "the verification of "+r.name)
		}
		o.cancel(runs.ErrCancelled)
		return a.follow(ctx, o, send)
	}
	return a.verify(ctx, r, req.Restored, send)
}

// verify compares a replica with its source, or with restored a restored copy of it.
func (a *API) verify(ctx context.Context, r foundReplica, restored bool, send func(control.Operation) error) error {
	j := job{
		kind: "verify", subject: r.name, description: "the verification of " + r.name,
		cancelHint: shell.Command("sudo btrmesh replica verify %s --cancel", r.name),
	}
	if restored {
		j.description = "the test restore of " + r.name
	}
	return a.operate(ctx, j, send, func(ctx context.Context, o *operation) (*control.Verification, error) {
		result, err := a.compare(ctx, r, o, restored)
		damaged, found := errors.AsType[*control.Error](err)
		found = found && damaged.Code == control.CodeReplicaDamaged
		if err == nil || found {
			err = errors.Join(err, a.noteVerified(r, found, restored))
		}
		switch {
		case found:
			a.Log.Warn("replica is not as its source", EventKey, "replica.damaged", "replica", r.name, "pool", r.pool.Name, "err", damaged.Msg)
			// Not part of the event, which read-only users can see.
			a.Log.Warn("files that differ", "replica", r.name, "found", damaged.Facts)
		case err == nil:
			a.Log.Info("replica is as its source", EventKey, "replica.verified", "replica", r.name, "pool", r.pool.Name, "snapshot", result.Compared, "bytes", result.ReadBytes)
		case ctx.Err() == nil:
			a.Log.Warn("replica not verified", "replica", r.name, "pool", r.pool.Name, "err", err)
		}
		return result, err
	})
}

// intact tells whether each snapshot is read-only, and the one that was received. Only the
// newest has to be: a later run does not mend an older one, nor need it.
func (r foundReplica) intact() (*control.Verification, error) {
	v := new(control.Verification)
	for _, s := range r.Snapshots {
		if s.Problem == "" {
			v.Snapshots++
			continue
		}
		v.Spoilt = append(v.Spoilt, condition("replica.snapshot_spoilt", s.Dir, control.Note,
			[]string{shell.Command("when nobody needs it any more: sudo btrfs subvolume delete %s", r.Path+"/"+s.Dir+"/data")},
			"the older snapshot %s is not as it was received: %s. The newest is.", s.Dir, s.Problem))
	}
	if newest := r.newest(); newest.Problem != "" {
		return nil, control.Fail(control.CodeReplicaDamaged, "replica", r.name, "snapshot", newest.Dir, "why", newest.Problem, "cures", r.again())
	}
	return v, nil
}

// again is the command that makes the replica anew.
func (r foundReplica) again() string {
	newest := r.newest()
	return shell.Command("on %s: sudo btrmesh task run %s --full", newest.SourceName, newest.Task)
}

func (a *API) compare(ctx context.Context, r foundReplica, o *operation, restored bool) (*control.Verification, error) {
	result, err := r.intact()
	if err != nil {
		return nil, err
	}
	pool, leave, err := a.Engine.Pools.Look(ctx, r.pool)
	if err != nil {
		return nil, err
	}
	defer leave()
	newest := r.newest()
	if restored {
		err = pool.Try(ctx, newest, func(root *os.File) error { return a.compareTree(ctx, r, newest, root, result, o) })
		return result, err
	}
	root, err := pool.OpenUUID(newest.UUID)
	if err != nil {
		return nil, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	return result, a.compareTree(ctx, r, newest, root, result, o)
}

// compareTree compares what is below root with a snapshot of the source, and adds to the
// result what it found to be right.
func (a *API) compareTree(ctx context.Context, r foundReplica, newest receive.Received, root *os.File, result *control.Verification, o *operation) error {
	tree := digest.New(root, newest.Stubs)
	o.reads(tree.Read)
	defer a.giveWay(ctx, tree, func() {})()
	c := &comparison{tree: tree, of: wire.DigestQuery{Share: r.Share, Snapshot: newest.Snapshot}}
	c.ask = func(ctx context.Context, q wire.DigestQuery, hear func(wire.Digests) error) error {
		if r.from == a.Me { // a copy on another disk
			return a.TellDigests(ctx, r.from, q, hear)
		}
		return a.Net.Digests(ctx, r.from, q, hear)
	}
	tries := 0
	if a.Peers.Connected(r.from) { // it is worth while to wait for it
		tries = 15
	}
	if err := c.runOn(ctx, tries); err != nil {
		return a.Explainer(r.from, state.Task{}).Explain(err)
	}
	if len(c.found) > 0 {
		return c.damage(r, newest)
	}
	result.Compared, result.ReadBytes = newest.Dir, tree.Read()
	return nil
}

// runOn runs the comparison, and goes on with it when a lost connection is there again.
// That many tries in a row may bring nothing.
func (c *comparison) runOn(ctx context.Context, most int) error {
	for tries := 0; ; tries++ {
		before := c.next
		err := c.run(ctx)
		if c.next != before {
			tries = 0
		}
		isLost := errors.Is(err, stream.ErrLost) || errors.Is(err, stream.ErrGoodbye) || errors.As(err, new(*stream.UnreachableError))
		if !isLost || tries == most {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(20 * time.Second):
		}
	}
}

// damage says what is different, and whose disks are at fault.
func (c *comparison) damage(r foundReplica, newest receive.Received) *control.Error {
	var found, fault, cures []string
	at := map[digest.What]bool{}
	for _, d := range c.found {
		at[d.What] = true
		found = append(found, d.String())
	}
	if at[digest.DamagedHere] {
		fault = append(fault, fmt.Sprintf("what cannot be read here was spoilt by the disks of pool %s on this appliance", r.pool.Name))
		cures = append(cures, shell.Command("sudo btrfs scrub start %s", r.pool.Path))
	}
	if at[digest.DamagedThere] {
		fault = append(fault, "what cannot be read there was spoilt by the disks of "+newest.SourceName)
		cures = append(cures, shell.Command("on %s: sudo btrmesh task restore %s --as %s-restored", r.source, newest.Task, r.Share))
	} else { // a full run cannot read a damaged source
		cures = append(cures, r.again())
	}
	count := control.Count(int64(len(c.found)), "difference")
	if len(c.found) == mostFound {
		count = "at least " + count
	}
	return control.Fail(control.CodeReplicaDamaged, "replica", r.name, "source", newest.SourceName, "snapshot", newest.Dir, "count", count,
		"found", found, "fault", fault, "cures", cures)
}

func (a *API) noteVerified(r foundReplica, damaged, restored bool) error {
	return a.Store.Update(func(tx *state.Tx) error {
		known, found, err := tx.Replica(r.from, r.pool.UUID, r.Share)
		if err != nil || !found {
			return err
		}
		known.VerifiedAt, known.Damaged = a.Now(), damaged
		if restored && !damaged {
			known.RestoredAt = known.VerifiedAt
		}
		return tx.PutReplica(known)
	})
}

// Explainer puts into words what went wrong between this appliance and another one, with
// a task if it was about one.
func (a *API) Explainer(other certs.ID, t state.Task) runs.Explainer {
	return runs.Explainer{Here: a.Name(), There: a.Peers.NameOf(other), Task: t}
}

// VerifyDue begins to verify the replica that has waited longest, if nothing else goes on
// here.
func (a *API) VerifyDue(ctx context.Context) error {
	if len(a.Runs.All()) > 0 || len(a.Operations()) > 0 {
		return nil
	}
	all, err := state.Read(a.Store, (*state.Tx).Replicas)
	due := keep(all, func(r state.Replica) bool {
		every := time.Duration(max(r.VerifyEverySeconds, leastVerifySeconds)) * time.Second
		return r.VerifyEverySeconds > 0 && a.Now().Sub(r.VerifiedAt) >= every && (r.Source == a.Me || a.Peers.Connected(r.Source))
	})
	slices.SortStableFunc(due, func(a, b state.Replica) int { return a.VerifiedAt.Compare(b.VerifiedAt) })
	for _, index := range due {
		r, notFound := a.findReplica(ctx, index.Share+"@"+a.Peers.NameOf(index.Source))
		if notFound != nil {
			continue
		}
		if last := a.operations.get(r.name); last != nil && a.Now().Sub(last.now(a.Now()).EndedAt) < time.Hour { // that did not come to its end
			continue
		}
		return a.verify(ctx, r, false, nil)
	}
	return err
}
