package gossip

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"btrmesh/certs"
)

const (
	// MaxRecord is the size in bytes of the largest record that is broadcast. A record of
	// this size fits in a memberlist packet by itself.
	MaxRecord = 1024

	maxQueuedRecords = 1024 // capacity of the outgoing and incoming queues

	// A broadcast is sent this many times, multiplied by log10 of the mesh size. Liveness
	// messages are repeated more often: digest comparison recovers a lost record, but a
	// lost suspicion or refutation gets a healthy member declared dead.
	recordRetransmitMult   = 6
	livenessRetransmitMult = 12
)

// Broadcast queues records for all reachable members. It retains the slices and never
// blocks. It skips records larger than MaxRecord and, if the queue is full, drops those
// sent most often. Such records spread through digest comparison instead.
func (g *Gossip) Broadcast(records [][]byte) {
	for _, r := range records {
		if len(r) <= MaxRecord {
			g.outgoing.QueueBroadcast(broadcast(r))
			g.outgoing.Prune(maxQueuedRecords)
		}
	}
}

// broadcast is a queued record. Records never invalidate each other.
type broadcast []byte

var _ memberlist.UniqueBroadcast = broadcast(nil)

func (b broadcast) Invalidates(memberlist.Broadcast) bool { return false }
func (b broadcast) Message() []byte                       { return b }
func (b broadcast) Finished()                             {}
func (b broadcast) UniqueBroadcast()                      {}

// mergeRecords merges incoming records in batches until ctx is done.
func (g *Gossip) mergeRecords(ctx context.Context) error {
	for {
		select {
		case b := <-g.incoming:
			incoming := [][]byte{b}
			for len(g.incoming) > 0 {
				incoming = append(incoming, <-g.incoming)
			}
			if err := g.c.Records.Merge(ctx, certs.ID{}, incoming); err != nil { // the relaying member is irrelevant
				g.c.Log.Debug("failed to merge records", "records", len(incoming), "err", err)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

const (
	syncWorkers   = 4   // concurrent synchronisations
	syncQueueSize = 256 // members awaiting synchronisation; any excess is detected again later

	settleTime = 3 * time.Second  // time for a broadcast to spread before digests are compared
	resyncTime = 30 * time.Second // minimum interval between syncs with one member, and timeout of each
)

// shortDigest is a prefix of the record digest, long enough to detect a difference. It
// is compared on every probe acknowledgement and state exchange.
type shortDigest [8]byte

// driftDetector finds members whose records differ from ours. It is safe for concurrent use.
type driftDetector struct {
	digest func() [32]byte // returns the digest of the local records
	queue  chan certs.ID

	mu    sync.Mutex
	own   shortDigest
	since time.Time // when own last changed
	next  map[certs.ID]time.Time
}

func (d *driftDetector) shortDigest() shortDigest {
	digest := d.digest()
	return shortDigest(digest[:])
}

// observe queues a synchronisation with id if its digest differs from ours and ours has
// been unchanged for at least settled. Without that delay, probes during a broadcast
// would make every member synchronise with every other.
func (d *driftDetector) observe(id certs.ID, theirs shortDigest, settled time.Duration) {
	own, now := d.shortDigest(), time.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	if own != d.own {
		d.own, d.since = own, now
	}
	changedRecently := now.Sub(d.since) < settled
	syncedRecently := now.Before(d.next[id])
	if own == theirs || changedRecently || syncedRecently {
		return
	}
	select {
	case d.queue <- id:
		d.next[id] = now.Add(resyncTime)
	default:
	}
}

// syncRecords synchronises with the members that the detector queues, until ctx is done.
func (g *Gossip) syncRecords(ctx context.Context) error {
	for {
		select {
		case id := <-g.detector.queue:
			ctx, cancel := context.WithTimeout(ctx, resyncTime)
			if err := g.c.Network.SyncRecords(ctx, id); err != nil {
				g.c.Log.Debug("failed to synchronise records", "peer", id.Short(), "err", err)
			}
			cancel()
		case <-ctx.Done():
			return nil
		}
	}
}
