package gossip

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
	"golang.org/x/sync/errgroup"

	"btrmesh/certs"
	"btrmesh/internal/seq"
)

const (
	maxConcurrentJoins = 8

	// retriesPerRound is the number of unreachable members that all reachable ones together try in a round. One
	// success ends a partition, and a member that starts contacts the others itself.
	retriesPerRound = 4
	// retriesAfterChange replaces it in the first round after a wake-up. Each attempt passes on the suspicions of both
	// sides, so without a limit one false death would cause the next.
	retriesAfterChange = 16
)

// Bounds of the exponential backoff between attempts to contact unreachable members.
const (
	initialBackoff = time.Second
	maxBackoff     = 30 * time.Second
)

// reconnect retries unreachable members until ctx is done. memberlist contacts only
// nodes that it considers alive, so without this loop a partition longer than
// GossipToTheDeadTime would never heal. Each delay is random, up to the current
// backoff, so that members do not all reconnect at once. An appliance that has just
// joined a mesh does not wait.
func (g *Gossip) reconnect(ctx context.Context, list *memberlist.Memberlist) error {
	within := func(backoff time.Duration) time.Time {
		return time.Now().Add(time.Duration(g.c.Random() * float64(backoff)))
	}
	backoff, next, alone := initialBackoff, time.Now(), true
	for {
		select {
		case <-time.After(time.Until(next)):
			g.rejoin(list, g.retries(backoff))
			backoff = min(2*backoff, maxBackoff)
			next = within(backoff)
		case <-g.wakes:
			if !alone && g.c.isStarved() {
				continue
			}
			backoff = initialBackoff
			soon := within(backoff)
			if alone {
				soon = time.Now()
			}
			alone = len(g.c.Members()) == 0
			if soon.Before(next) {
				next = soon
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// retries selects the unreachable members to try in the round with the given backoff.
func (g *Gossip) retries(backoff time.Duration) []certs.ID {
	ids, reachable := g.unreachable()
	switch {
	case backoff == initialBackoff && reachable == 1:
		return ids
	case backoff == initialBackoff:
		return g.sample(ids, retriesAfterChange/float64(reachable))
	}
	// The news that a member is alive has had time to arrive, so it was lost. One exchange repairs all such losses.
	var misjudged []certs.ID
	if g.c.IsOnline != nil && backoff > 2*initialBackoff {
		misjudged = seq.Filter(ids, g.c.IsOnline)
	}
	ids = g.sample(ids, retriesPerRound/float64(reachable))
	if len(misjudged) > 0 {
		ids = append(ids, g.pick(misjudged))
	}
	return ids
}

// pick returns a random one of ids, which must not be empty.
func (g *Gossip) pick(ids []certs.ID) certs.ID { return ids[int(g.c.Random()*float64(len(ids)))] }

// unreachable returns the members that do not answer, and the number of those that do, including this one.
func (g *Gossip) unreachable() (ids []certs.ID, reachable int) {
	answering := g.Answering()
	for _, m := range g.c.Members() {
		if !answering[m.ID] {
			ids = append(ids, m.ID)
		}
	}
	return ids, len(answering) + 1
}

// sample returns a random subset of ids whose average size is want.
func (g *Gossip) sample(ids []certs.ID, want float64) []certs.ID {
	share := want / float64(len(ids))
	return slices.DeleteFunc(ids, func(certs.ID) bool { return g.c.Random() >= share })
}

// rejoin joins each member. Those that must wait for their turn are skipped if another has reported them alive.
func (g *Gossip) rejoin(list *memberlist.Memberlist, ids []certs.ID) {
	var work errgroup.Group
	work.SetLimit(maxConcurrentJoins)
	for i, id := range ids {
		work.Go(func() error {
			if i < maxConcurrentJoins || !g.Answering()[id] {
				join(list, id)
			}
			return nil
		})
	}
	_ = work.Wait()
}

// join attempts a state exchange with a member. It ends after twice streamTimeout, or when the transport stops.
// Failures are expected, and Answering reflects the outcome.
func join(list *memberlist.Memberlist, id certs.ID) {
	_, _ = list.Join([]string{fmt.Sprintf("%s/%s:%d", id, placeholderHost, placeholderPort)})
}

// exchangeStates repairs lost broadcasts by a state exchange with a random member, until ctx is done. A state
// lists all members, so the interval grows with their number.
func (g *Gossip) exchangeStates(ctx context.Context, list *memberlist.Memberlist) error {
	for {
		interval := max(minExchangeInterval, time.Duration(list.NumMembers())*exchangeTimePerMember)
		select {
		case <-time.After(time.Duration((0.5 + g.c.Random()) * float64(interval))):
		case <-ctx.Done():
			return nil
		}
		if ids := slices.Collect(maps.Keys(g.Answering())); len(ids) > 0 {
			join(list, g.pick(ids))
		}
	}
}
