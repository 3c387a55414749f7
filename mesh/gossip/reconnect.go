package gossip

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"
	"golang.org/x/sync/errgroup"
)

const maxConcurrentJoins = 8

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
			g.joinUnreachable(list)
			backoff = min(2*backoff, maxBackoff)
			next = within(backoff)
		case <-g.wakes:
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

// joinUnreachable attempts a state exchange with each unreachable member. An attempt
// ends after twice streamTimeout, or when the transport stops.
func (g *Gossip) joinUnreachable(list *memberlist.Memberlist) {
	answering := g.Answering()
	var work errgroup.Group
	work.SetLimit(maxConcurrentJoins)
	for _, m := range g.c.Members() {
		if answering[m.ID] {
			continue
		}
		work.Go(func() error {
			// Failures are expected, and Answering reflects the outcome.
			_, _ = list.Join([]string{fmt.Sprintf("%s/%s:%d", m.ID, placeholderHost, placeholderPort)})
			return nil
		})
	}
	_ = work.Wait()
}
