package target

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/mesh/internal/protocol"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// admission is what a target knows of an offer; decide turns it into a verdict.
type admission struct {
	offer      wire.Offer
	source     string // the source's name, as it says
	here       string
	serviceOff bool
	cloned     bool // another machine uses this appliance's key
	poolFound  bool
	poolErr    error    // why the pool cannot be written to
	pools      []string // "tank, 39.3 GiB free", for a source that named another
	granted    bool
	grant      state.Grant
	homeward   string // task that sends what the replica became to its source; empty: none

	// Until the promoted share has a task, only the promotion shows that it needs a copy.
	promotedHasTask bool
}

// decide returns nil when the offer may go on, else the refusal to send. Only a
// grant of this appliance lets anything be written.
func (a admission) decide() *wire.Refusal {
	switch {
	case a.cloned:
		return &wire.Refusal{Code: wire.ClonedIdentity, Text: fmt.Sprintf("the key of %s is also used by another machine; it receives nothing until that is settled there", a.here)}
	case a.serviceOff:
		return &wire.Refusal{Code: wire.ServiceOff, Text: fmt.Sprintf("the replication service is off on %s", a.here)}
	case !a.poolFound:
		return &wire.Refusal{Code: wire.PoolNotFound, Text: fmt.Sprintf("%s has no pool %q", a.here, a.offer.Pool), Args: map[string]string{"pools": strings.Join(a.pools, "\n")}}
	case a.poolErr != nil:
		return &wire.Refusal{Code: wire.PoolAbsent, Text: a.poolErr.Error() + "; nothing was written"}
	case !a.granted:
		return &wire.Refusal{Code: wire.NotGranted, Text: fmt.Sprintf("%s does not let %s write into pool %s", a.here, a.source, a.offer.Pool)}
	case !a.grant.Allows(a.offer.Share):
		return &wire.Refusal{
			Code: wire.NotGranted, Args: map[string]string{"unlisted": a.offer.Share},
			Text: fmt.Sprintf("%s lets %s write into pool %s, but not the share %s", a.here, a.source, a.offer.Pool, a.offer.Share),
		}
	}
	return nil
}

// judge refuses what would go on with a replica that a share took the place of here: the
// share that it was received from is the old one now. And it refuses a replica whose newest
// snapshot somebody made writable or changed: that is left untouched until a person decides
// for a full send beside it.
func (a admission) judge(r receive.Replica) *wire.Refusal {
	if p := r.Promoted; p != nil && (p.Of == a.offer.ShareUUID || !a.promotedHasTask) {
		since := p.At.Format(time.DateOnly)
		return &wire.Refusal{
			Code: wire.ReplicaPromoted, Text: fmt.Sprintf("%s@%s was promoted on %s on %s", a.offer.Share, a.source, a.here, since),
			Args: map[string]string{"since": since, protocol.ArgReverseTask: a.homeward},
		}
	}
	if n := len(r.Snapshots); n > 0 && r.Snapshots[n-1].Modified && !a.offer.Full {
		return &wire.Refusal{Code: wire.ReplicaModified, Text: fmt.Sprintf("%s@%s on %s was made writable by hand; it was left untouched", a.offer.Share, a.source, a.here)}
	}
	return nil
}

// Who was away may be reached first by one that has been removed meanwhile and
// says nothing of it. So the first offers after a start wait until some other
// member was heard, if there is one, but not for longer than firstWord after the
// start.
const (
	firstWord  = 5 * time.Second
	firstAgain = 50 * time.Millisecond
)

// hearOthers waits until this appliance knows what the mesh thinks of source, as
// far as anyone tells in time, or ctx is done.
func (svc *Service) hearOthers(ctx context.Context, source certs.ID) {
	isOther := func(m certs.Member) bool { return m.ID != source }
	hasTold := func(l stream.Link) bool { return l.Peer != source && l.Settled }
	for time.Since(svc.Started) < firstWord && slices.ContainsFunc(svc.Peers.Others(), isOther) && !slices.ContainsFunc(svc.Net.Links(), hasTold) {
		select {
		case <-time.After(firstAgain):
		case <-ctx.Done():
			return
		}
	}
}
