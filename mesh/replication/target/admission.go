package target

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// admission holds the facts from which a target decides whether to accept an offer.
type admission struct {
	offer       wire.Offer
	source      string // the name that the source gave
	here        string
	serviceOff  bool
	cloned      bool // another machine uses this appliance's key
	poolFound   bool
	poolErr     error    // why the pool cannot be written to
	pools       []string // the local pools, listed if the offered one is unknown
	granted     bool
	grant       state.Grant
	reverseTask string // the task that replicates the promoted share back, if any

	// Until the promoted share has a task, only the promotion shows that it needs a copy.
	promotedHasTask bool
}

// decide returns the refusal to send, or nil to accept the offer. Nothing is accepted without
// a local grant.
func (a admission) decide() *wire.Refusal {
	switch {
	case a.cloned:
		return &wire.Refusal{
			Code: wire.ClonedIdentity,
			Text: fmt.Sprintf("the key of %s is also used by another machine; it receives nothing until an operator resolves that", a.here),
		}
	case a.serviceOff:
		return &wire.Refusal{Code: wire.ServiceOff, Text: fmt.Sprintf("the replication service is off on %s", a.here)}
	case !a.poolFound:
		return &wire.Refusal{
			Code: wire.PoolNotFound, Text: fmt.Sprintf("%s has no pool %q", a.here, a.offer.Pool),
			Args: map[string]string{"pools": strings.Join(a.pools, "\n")},
		}
	case a.poolErr != nil:
		return &wire.Refusal{Code: wire.PoolAbsent, Text: a.poolErr.Error() + "; nothing was written"}
	case !a.granted:
		text := fmt.Sprintf("%s does not let %s write into pool %s", a.here, a.source, a.offer.Pool)
		return &wire.Refusal{Code: wire.NotGranted, Text: text}
	case !a.grant.Allows(a.offer.Share):
		return &wire.Refusal{
			Code: wire.NotGranted, Args: map[string]string{"unlisted": a.offer.Share},
			Text: fmt.Sprintf("%s lets %s write into pool %s, but not the share %s", a.here, a.source, a.offer.Pool, a.offer.Share),
		}
	}
	return nil
}

// judge refuses a run into a promoted replica, whose source share is now outdated. It also
// refuses one whose newest snapshot was modified by hand, unless the operator requested a full
// run.
func (a admission) judge(r receive.Replica) *wire.Refusal {
	if p := r.Promoted; p != nil && !endsPromotion(a.offer, *p) && (p.Of == a.offer.ShareUUID || !a.promotedHasTask) {
		since := p.At.Format(time.DateOnly)
		return &wire.Refusal{
			Code: wire.ReplicaPromoted, Text: fmt.Sprintf("%s@%s was promoted on %s on %s", a.offer.Share, a.source, a.here, since),
			Args: map[string]string{"since": since, contact.ArgReverseTask: a.reverseTask, "promoted": p.Share},
		}
	}
	if n := len(r.Snapshots); n > 0 && r.Snapshots[n-1].Modified && !a.offer.Full {
		return &wire.Refusal{
			Code: wire.ReplicaModified,
			Text: fmt.Sprintf("%s@%s on %s was made writable by hand; it was left untouched", a.offer.Share, a.source, a.here),
		}
	}
	return nil
}

// A source may have been removed from the mesh while this appliance was down. For up to
// startupWait after the start, offers therefore wait until another member has been heard.
const (
	startupWait = 5 * time.Second
	startupPoll = 50 * time.Millisecond
)

// awaitMembership waits until a member other than source has shared its membership records, the
// startup wait is over, or ctx is done.
func (svc *Service) awaitMembership(ctx context.Context, source certs.ID) {
	isOther := func(m certs.Member) bool { return m.ID != source }
	isSynced := func(l stream.Link) bool { return l.Peer != source && l.Settled }
	for time.Since(svc.Started) < startupWait {
		if !slices.ContainsFunc(svc.Peers.Others(), isOther) || slices.ContainsFunc(svc.Net.Links(), isSynced) {
			return
		}
		select {
		case <-time.After(startupPoll):
		case <-ctx.Done():
			return
		}
	}
}
