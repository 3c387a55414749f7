package target

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// receiving is the target's side of one run:
//
//	admit → converse → have → confirm              nothing is new
//	                        → accept → receive     the source sends
//	                        → insert               it sends an earlier snapshot
//	      → fail
type receiving struct {
	svc     *Service
	in      *stream.Inbound
	offer   wire.Offer
	run     *runs.Run
	pool    *pools.Pool
	leave   func() // the pool
	grant   state.Grant
	replica receive.Replica
	own     []btrfs.Snapshot    // snapshots outside the replica that may serve as the parent
	begin   wire.Begin          // zero before it is known
	from    sendstream.Position // where the source begins its stream
	room    pools.Room          // the space available when the run was accepted
	foreign btrfs.UUID          // the receive.Subject.Foreign of the received snapshot

	relatives []relative // see findRelatives
	lacksPins bool       // see followPins
}

// Receive serves one run of a source.
func (svc *Service) Receive(ctx context.Context, in *stream.Inbound) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &receiving{svc: svc, in: in, offer: in.Offer(), leave: func() {}}
	r.offer.Keep = cmp.Or(r.offer.FullKeep, r.offer.Keep)
	rec := state.Run{
		Side: state.Receive, Peer: in.Peer(), State: state.Planned,
		Task: r.offer.Task, Number: r.offer.Run, Share: r.offer.Share, Pool: r.offer.Pool, Started: svc.Now(),
	}
	r.run = runs.New(svc.Store, svc.Log, rec, cancel).WithClock(svc.Now)
	no := r.admit(ctx, cancel)
	defer r.leave()
	if no == nil {
		no = svc.Runs.Replace(ctx, r.run) // end the previous run first, so that the answer includes its commit
	}
	if no != nil {
		r.noteRefusal(no)
		r.refuse(ctx, no)
		return
	}
	full, err := false, r.converse(ctx)
	if err != nil {
		full = r.fail(ctx, err)
	} else if !r.isInsertion() {
		svc.shortages.Clear(r.route())
		svc.Inventory.NoteAdmission(r.route())
	}
	svc.Ended(ctx, r.run)
	if r.isInsertion() { // the next insertion builds on this one, and the next run of the task prunes
		svc.postponed.Store(r.replicaID(), true)
		return
	}
	_, postponed := svc.postponed.LoadAndDelete(r.replicaID())
	hasSurplus := !r.begin.Unchanged || postponed
	if full || (err == nil && hasSurplus) {
		if err := r.prune(ctx); err != nil { // after Ended, so that the next run need not wait
			svc.Log.Warn("replica not pruned", "task", r.offer.Task, "share", r.offer.Share, "err", err)
		}
	}
	if err == nil && !r.foreign.IsZero() {
		svc.Inherited()
	}
}

// admit opens the pool and checks the offer against the grants. The pool stays open for the
// run; cancel is called if it is unmounted.
func (r *receiving) admit(ctx context.Context, cancel context.CancelCauseFunc) *wire.Refusal {
	r.svc.awaitMembership(ctx, r.in.Peer())
	q := admission{offer: r.offer, source: r.in.PeerName(), here: r.svc.Name()}
	v, ok := r.svc.Pools.Named(r.offer.Pool)
	if q.poolFound = ok; !ok {
		q.pools = r.svc.Pools.Names(ctx)
	} else if pool, leave, err := r.svc.Pools.Use(ctx, v, cancel); err != nil {
		q.poolErr = err
	} else {
		r.pool, r.leave = pool, leave
	}
	err := r.svc.Store.View(func(tx *state.Tx) error {
		me, err := tx.Appliance()
		q.serviceOff, q.cloned = me.ServiceOff, me.Duplicate.Open()
		if err != nil || r.pool == nil {
			return err
		}
		q.grant, q.granted, err = tx.GrantFor(r.in.Peer(), r.pool.UUID)
		if r.in.Peer() == r.svc.Me || r.isExpected() { // a local administrator requested this run
			q.grant, q.granted = state.Grant{}, true
		}
		q.granted = q.granted && !r.isAbandonedRestore()
		return err
	})
	if err != nil {
		return &wire.Refusal{Code: wire.Internal, Text: "state not readable"}
	}
	r.grant = q.grant
	return q.decide()
}

// isAbandonedRestore reports whether the offer returns a snapshot that nobody waits
// for. Refusing it ends the sender's task, even if the sender has a grant.
func (r *receiving) isAbandonedRestore() bool {
	isRestore := strings.HasPrefix(r.offer.Task, contact.RestoreTaskPrefix) && strings.HasSuffix(r.offer.Share, "@"+r.svc.Name())
	return isRestore && !r.isExpected()
}

// converse lists the replica for the source, then receives or confirms as the source decides.
func (r *receiving) converse(ctx context.Context) (err error) {
	leave, open := r.svc.Gate.enter(r.replicaID())
	if !open {
		return &wire.Refusal{Code: wire.Busy, Text: "the replica is being repaired"}
	}
	defer leave()
	if r.replica, _, err = r.pool.Find(ctx, r.in.Peer().String(), r.offer.Share); err != nil {
		return &wire.Refusal{Code: wire.IO, Text: "replica not readable: " + err.Error()}
	}
	a := admission{offer: r.offer, source: r.in.PeerName(), here: r.svc.Name()}
	a.reverseTask, a.promotedHasTask = r.promotedTasks()
	if no := a.judge(r.replica); no != nil {
		return no
	}
	pins, err := r.readPins(ctx)
	if err != nil {
		return err
	}
	r.followPins(pins, r.replica.Snapshots...)
	defer r.releaseRelatives(nil)
	have, err := r.have(ctx)
	if err != nil {
		return err
	}
	if err := r.in.Have(ctx, have); err != nil {
		return err
	}
	if r.begin, err = r.in.Begin(ctx); err != nil {
		return err
	}
	r.releaseRelatives(r.usedRelative())
	if r.begin.Unchanged {
		return r.confirm(ctx)
	}
	defer r.holdBases()()
	done, err := r.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer done()
	if r.isInsertion() {
		return r.insert(ctx)
	}
	if err := r.accept(ctx); err != nil {
		return err
	}
	return r.receive(ctx)
}

// promotedTasks returns the task that sends the promoted share back to the source, or to its home, which differs
// if the source is a relay. It also reports whether that share has any task.
func (r *receiving) promotedTasks() (reverseTask string, hasTask bool) {
	if r.replica.Promoted == nil {
		return "", false
	}
	table, err := state.Read(r.svc.Store, shares.Read)
	if err != nil { // the source's task is then not retired automatically
		r.svc.Log.Warn("tasks not read", "err", err)
	}
	for _, t := range table.Tasks {
		home := table.Of(t).Home
		leadsBack := t.Target == r.in.Peer() || (!home.IsZero() && t.Target == home)
		if t.Enabled && leadsBack && t.ShareUUID == r.replica.Promoted.UUID {
			return t.Name, true
		}
		hasTask = hasTask || t.ShareUUID == r.replica.Promoted.UUID || shares.Lineage(t) == r.replica.Promoted.UUID
	}
	return "", hasTask
}

// confirm acknowledges that the replica is unchanged. It writes to the database only if the
// task's settings have changed.
func (r *receiving) confirm(ctx context.Context) error {
	n := len(r.replica.Snapshots)
	if n == 0 || r.replica.Snapshots[n-1].Snapshot != r.begin.Snapshot || r.replica.Snapshots[n-1].Modified {
		return &wire.Refusal{Code: wire.NoParent, Text: "the replica does not hold that snapshot as its newest"}
	}
	newest, now := r.replica.Snapshots[n-1], r.svc.Now()
	r.label(newest)
	var known state.Replica
	err := r.svc.Store.View(func(tx *state.Tx) (err error) {
		known, _, err = tx.Replica(r.in.Peer(), r.pool.UUID, r.offer.Share)
		return err
	})
	o := r.offer
	settingsChanged := known.EverySeconds != o.Every || known.VerifyEverySeconds != o.VerifySeconds ||
		known.Called != o.Called || known.Keep != o.Keep
	if err == nil && settingsChanged {
		err = r.svc.Store.Update(func(tx *state.Tx) error { return r.index(tx, newest, now) })
	}
	if err != nil {
		return err
	}
	if err := r.settlePromotion(ctx); err != nil {
		return err
	}
	r.svc.Fresh.Note(runs.FreshKey{Source: r.in.Peer(), Pool: r.pool.UUID, Share: r.offer.Share}, now)
	return r.in.Commit(ctx, wire.Committed{Snapshot: newest.Snapshot, Received: newest.Received})
}

// receive applies the stream, makes it durable and visible, records it, and only
// then tells the source.
func (r *receiving) receive(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { r.interrupt(ctx) })()
	got, err := r.apply(ctx)
	if err != nil {
		return err
	}
	r.label(got)
	r.followPins(r.announcedPin(), got)
	if err := r.settlePromotion(ctx); err != nil {
		return err
	}
	err = r.run.Become(state.Done, func(tx *state.Tx, rec *state.Run) error {
		rec.AppliedBytes, rec.ResumedBytes = got.StreamBytes, got.ResumedBytes
		asOf := got.Taken
		if r.begin.AsOf.After(asOf) {
			asOf = r.begin.AsOf
		}
		return r.index(tx, got, r.svc.Peers.ByOurClock(r.in.Peer(), asOf))
	})
	if err != nil {
		return err
	}
	if err := r.in.Commit(ctx, wire.Committed{Snapshot: got.Snapshot, Received: got.Received, Bytes: got.StreamBytes}); err != nil {
		r.svc.Log.Warn("answer not delivered, the source asks again", "task", r.offer.Task, "run", r.offer.Run, "err", err)
	}
	return nil
}

// apply commits the stream to the replica.
func (r *receiving) apply(ctx context.Context) (receive.Received, error) {
	b := r.begin
	data := io.MultiReader(r.in, atEnd(r.run.AllSent)) // marks the start of the commit
	foreign, err := r.unverifiedForeign()
	if err != nil {
		return receive.Received{}, err
	}
	r.foreign = foreign
	about := receive.Subject{
		Source: r.in.Peer().String(), SourceName: r.in.PeerName(), Share: r.offer.Share, ShareUUID: r.offer.ShareUUID,
		Task: r.offer.Task, Run: r.offer.Run, Snapshot: b.Snapshot, CTransID: b.CTransID, Taken: b.Taken, Parent: b.Parent,
		Lineage: r.offer.Lineage, Guarded: !r.isExpected() && !r.isInsertion(), Foreign: foreign, Before: b.Before,
		Set: r.offer.Set, SetPath: r.offer.SetPath, Provenance: b.Provenance, Arrived: r.svc.Now(),
	}
	spec := receive.Spec{Subject: about, Own: r.own, From: r.from, MaxSpace: r.room.Most(), Progress: r.in.Progress}
	spec.ParentIsCopy, spec.Delta = b.ParentIsCopy, b.Delta
	spec.CloneSource = b.CloneSource
	spec.Relative, spec.Checking = r.usedRelative(), r.in.Checking
	spec.ReplaceModified = r.offer.Full // a relay cannot take a new snapshot, so it sends the same one again
	spec.Bin = b.Bin
	spec.NoCheckpoints = r.isInsertion() // the task would resume it as the newest snapshot
	spec.Measure = r.grant.QuotaBytes > 0
	got, err := r.pool.Receive(ctx, spec, data)
	if errors.Is(err, receive.ErrExists) { // already committed: drain the stream, then acknowledge
		_, err = io.Copy(io.Discard, data)
		got.StreamBytes, got.ResumedBytes = r.in.Stats().RawBytes, 0
	}
	if errors.Is(err, sendstream.ErrTooMuch) {
		return receive.Received{}, errors.Join(r.room.Exceeded(err), err)
	}
	return got, err
}

// atEnd is an empty reader that calls the function when it is read.
type atEnd func()

func (f atEnd) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

// index updates the database record of the replica.
func (r *receiving) index(tx *state.Tx, got receive.Received, fresh time.Time) error {
	if r.isExpected() { // the replica of a restore is temporary
		return nil
	}
	known, isKnown, err := tx.Replica(r.in.Peer(), r.pool.UUID, r.offer.Share)
	if err != nil {
		return err
	}
	if !isKnown && !r.buildsOnForeign() {
		known.FirstReceived = got.Received
	}
	damaged := false
	for _, s := range r.replica.Snapshots { // the last match counts, because a repaired copy follows its original
		if s.UUID == got.UUID || s.Snapshot == r.begin.Parent {
			damaged = known.MayBeDamaged(s.Received)
		}
	}
	if damaged {
		known.DamagedUntil = got.Received
	}
	isNew := !got.Received.Equal(known.LastReceived)
	if isNew && got.Parent.IsZero() { // a full copy shares no data with the one that was verified
		known.VerifiedAt = time.Time{}
	}
	return tx.PutReplica(state.Replica{
		Source: r.in.Peer(), Share: r.offer.Share, Pool: r.pool.UUID, PoolName: r.pool.Name, Task: r.offer.Task,
		EverySeconds: r.offer.Every, Path: r.replica.Path, FreshAt: fresh, LastReceived: got.Received,
		LastRun: got.Run, Snapshot: got.Snapshot, VerifyEverySeconds: r.offer.VerifySeconds, VerifiedAt: known.VerifiedAt,
		RestoredAt: known.RestoredAt, FirstReceived: known.FirstReceived, VerifiedForeign: known.VerifiedForeign,
		Damaged: damaged, Repairable: damaged && known.Repairable, DamagedUntil: known.DamagedUntil,
		Keep: r.offer.Keep, Called: r.offer.Called, DamagedSource: known.DamagedSource,
		ScrubbedAt: known.ScrubbedAt, ChecksumErrors: known.ChecksumErrors,
	})
}

func (r *receiving) count(rec *state.Run) {
	stats := r.in.Stats()
	rec.StreamBytes, rec.DataBytes = stats.RawBytes, stats.DataBytes
	rec.MetaOutBytes, rec.MetaInBytes = stats.MetaOutBytes, stats.MetaInBytes
	rec.AppliedBytes = r.in.Applied()
}

// base returns the newest common snapshot: the one just received or, after a failure, its
// parent, which may not be the replica's newest.
func (r *receiving) base() btrfs.UUID {
	if r.run.Stored().State == state.Done || r.begin.Unchanged {
		return r.begin.Snapshot
	}
	return r.begin.Parent
}
