package backfill

import (
	"context"
	"errors"
	"fmt"
	"io"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/places"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// taskPrefix starts the name under which the new holder records the insertions. A run of the same name would end them.
const taskPrefix = "history-"

// errStream means that the kernel of the source could not produce a stream.
var errStream = errors.New("produce the stream")

// offer returns an offer for the new copy. Its run number is the time, because the source records no such run.
func (c *copying) offer() wire.Offer {
	t := c.Task
	return wire.Offer{
		Task: plan.TaskName(taskPrefix+t.Share, c.Contact.Peers.NameOf(t.Target), func(string) bool { return false }),
		Run:  c.nextRun(), Keep: t.KeepTarget, Share: t.Replica(), ShareUUID: t.ShareUUID, Lineage: shares.Lineage(t), Pool: t.TargetPool,
		Pins: wire.Pins{Pool: c.From.ID.Pool},
	}
}

func (c *copying) nextRun() uint64 {
	c.lastRun = max(c.lastRun+1, uint64(max(c.Now().Unix(), 0)))
	return c.lastRun
}

// ask makes an offer and sends nothing.
func (c *copying) ask(ctx context.Context, offer wire.Offer) (wire.Have, error) {
	out, have, leave, err := c.Offer(ctx, c.Task.Target, offer)
	if err != nil {
		return wire.Have{}, c.explain(c.To, err)
	}
	out.Abort(wire.Cancelled, "the source only checked the replica")
	out.Close()
	leave(ctx)
	return have, nil
}

// sendSnapshot inserts snap, the local copy of s, in front of successor. parent may be zero.
func (c *copying) sendSnapshot(ctx context.Context, s model.Snapshot, snap, parent btrfs.Snapshot, successor btrfs.UUID) (err error) {
	offer := c.offer()
	offer.ShareUUID = s.Share
	offer.Lineage = s.Lineage
	if offer.SetPath = c.setPaths[s.Origin]; offer.SetPath != "" {
		offer.Set = c.Task.Set
	}
	begin := wire.Begin{Taken: s.Taken, Before: successor}
	if s.Provenance.Version != 0 {
		if begin.Provenance, err = s.Provenance.Encode(); err != nil {
			return err
		}
	}
	if _, begin.Pinned = c.pins[s.Origin]; begin.Pinned {
		pin := c.stated(s.Origin)
		begin.PinNote = pin.Note
		begin.PinSeconds = pin.Seconds
	}
	return c.send(ctx, offer, begin, snap, parent)
}

// sendBin sends snap, the local copy of a bin.
func (c *copying) sendBin(ctx context.Context, bin places.Bin, snap btrfs.Snapshot) error {
	listed, err := c.list(ctx, c.To)
	if err != nil {
		return err
	}
	begin := wire.Begin{Taken: bin.Day, Before: listed[len(listed)-1].Origin, Bin: bin.ID}
	return c.send(ctx, c.offer(), begin, snap, btrfs.Snapshot{})
}

// send completes begin, and returns once the new holder has committed the stream.
func (c *copying) send(ctx context.Context, offer wire.Offer, begin wire.Begin, snap, parent btrfs.Snapshot) error {
	out, have, leave, err := c.Offer(ctx, c.Task.Target, offer)
	if err != nil {
		return c.explain(c.To, err)
	}
	defer leave(ctx)
	defer out.Close()
	err = c.stream(ctx, out, have, begin, snap, parent)
	if err == nil {
		return nil
	}
	out.Abort(runs.AbortOf(ctx, err))
	if errors.Is(err, errStream) || errors.Is(err, ErrOldRelease) {
		return err
	}
	return c.explain(c.To, err)
}

func (c *copying) stream(ctx context.Context, out *stream.Outbound, have wire.Have, begin wire.Begin, snap, parent btrfs.Snapshot) error {
	if !have.Inserts { // it would commit the snapshot as the newest
		return ErrOldRelease
	}
	version := max(min(c.StreamVersion, have.StreamVersion), 1)
	request := btrfs.SendRequest{
		Snapshot: snap.UUID, Parent: parent.UUID, Version: version, Compressed: version >= 2, Nested: true, Flags: btrfs.ChangedFlags,
	}
	planned, err := c.pool.Plan(ctx, request)
	if err != nil {
		return fmt.Errorf("%w: %w", errStream, err)
	}
	defer planned.Close() //nolint:errcheck // opened for reading
	if begin.EstimateBytes, err = planned.Bytes(ctx); err != nil {
		return fmt.Errorf("%w: %w", errStream, err)
	}
	begin.Snapshot = snap.Origin
	begin.CTransID = snap.CTransID
	begin.Parent = parent.Origin
	begin.ParentIsCopy = parent.UUID != parent.Origin
	begin.StreamVersion = version
	begin.Compressed = request.Compressed
	out.Limit(c.Limits.Task(c.Task.Name), c.Limits.Peer(c.Task.Target))
	if err := out.Begin(ctx, begin); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { out.Abort(runs.AbortOf(ctx, context.Cause(ctx))) })() // unblocks a write
	sink := &watchedWriter{Writer: out}
	if _, err := planned.WriteTo(ctx, sink); sink.err != nil {
		return sink.err
	} else if err != nil {
		return fmt.Errorf("%w: %w", errStream, err)
	}
	_, err = out.End(ctx)
	return err
}

// watchedWriter tells the failures of the connection from those of the kernel.
type watchedWriter struct {
	io.Writer
	err error
}

func (w *watchedWriter) Write(p []byte) (n int, err error) {
	n, w.err = w.Writer.Write(p)
	return n, w.err
}

// explain words an error of the holder of a copy.
func (c *copying) explain(of inventory.Copy, err error) error {
	about := c.Task
	about.TargetPool = of.PoolName
	return c.Contact.Explainer(of.ID.Holder, about).Explain(err)
}
