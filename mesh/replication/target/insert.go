package target

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// An insertion adds an earlier snapshot to the history of a replica. It runs between the runs of the task, and changes
// neither the newest snapshot, nor the label, nor the time at which the replica was last current.

func (r *receiving) isInsertion() bool { return !r.begin.Before.IsZero() }

const (
	// maxTurnWait limits the wait for another stream into the same replica. The source then tries again later.
	maxTurnWait = 10 * time.Second
	// maxBinLead is how far the day of an inserted bin may lie ahead. A later one would not expire in time.
	maxBinLead = 48 * time.Hour
)

// takeTurn waits until no other stream is written to the replica. Two snapshots that grow in the same transaction can get
// inodes that look alike, and the kernel's stream from one to the other is then wrong.
func (r *receiving) takeTurn(ctx context.Context) (done func(), err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, maxTurnWait, &wire.Refusal{Code: wire.Busy, Text: "the replica receives another snapshot"})
	defer cancel()
	id := r.replicaID()
	key := sha256.Sum256(slices.Concat(id.Source[:], id.Pool[:], []byte(id.Key)))
	return r.svc.replicaTurns.Take(ctx, btrfs.UUID(key[:]))
}

// insert receives the announced snapshot in front of another one, or the announced bin.
func (r *receiving) insert(ctx context.Context) error {
	// The guard compares each snapshot with the one before it, which the source could otherwise choose afterwards.
	reviewed, err := r.svc.Guard.Review(ctx, r.pool, r.replicaID())
	if err != nil {
		return err
	}
	if len(reviewed.Snapshots) == 0 || !r.holds(r.begin.Before) {
		return &wire.Refusal{Code: wire.NoParent, Text: fmt.Sprintf("snapshot %s is not in the replica", r.begin.Before)}
	}
	if err := r.accept(ctx); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { r.interrupt(ctx) })()
	got, err := r.apply(ctx)
	if err != nil {
		return err
	}
	if r.begin.Bin.IsZero() {
		r.followPins(r.announcedPin(), got)
	}
	if r.lacksPins {
		return &wire.Refusal{Code: wire.IO, Text: "the pin of the snapshot was not stored"}
	}
	err = r.run.Become(state.Done, func(_ *state.Tx, rec *state.Run) error {
		rec.AppliedBytes = got.StreamBytes
		return nil
	})
	if err != nil {
		return err
	}
	return r.in.Commit(ctx, wire.Committed{Snapshot: got.Snapshot, Received: got.Received, Bytes: got.StreamBytes})
}
