package gossip

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"golang.org/x/sync/errgroup"

	"btrmesh/certs"
)

const (
	// Linger is how long memberlist's goroutines may outlive Run. memberlist does not
	// cancel a running probe, which takes up to 2 × probeInterval. A process need not wait
	// for them, but a test in a synctest bubble must.
	Linger = 4 * time.Second

	leaveTimeout = 2 * time.Second // time allowed for announcing the shutdown
)

// Gossip runs the gossip protocol for this appliance. All methods may be called
// concurrently, before, during and after Run.
type Gossip struct {
	c         Config
	list      atomic.Pointer[memberlist.Memberlist] // nil before Run
	transport *transport
	outgoing  memberlist.TransmitLimitedQueue // records to broadcast
	incoming  chan []byte                     // records to merge
	detector  driftDetector
	wakes     chan struct{} // see Wake
}

// New returns a Gossip. It sends nothing until Run is called.
func New(c Config) *Gossip {
	g := &Gossip{
		c: c, transport: newTransport(c), incoming: make(chan []byte, maxQueuedRecords),
		wakes: make(chan struct{}, 1),
	}
	g.outgoing.RetransmitMult = recordRetransmitMult
	g.outgoing.NumNodes = func() int { return len(c.Members()) + 1 }
	g.detector = driftDetector{
		digest: c.Records.Digest, queue: make(chan certs.ID, syncQueueSize),
		next: map[certs.ID]time.Time{},
	}
	return g
}

// Run gossips until ctx is done, retrying unreachable members indefinitely. It then
// announces its shutdown and returns nil. The announcement takes up to two seconds,
// during which the Network must remain usable. Run may be called only once.
//
// Nothing is sent after Run returns, but memberlist's goroutines may still call the
// Config functions for up to [Linger].
func (g *Gossip) Run(ctx context.Context) error {
	g.transport.serve(ctx)
	list, err := memberlist.Create(settings(g.transport, &delegate{g}, g.c.Log))
	if err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	g.list.Store(list)
	work, ctx := errgroup.WithContext(ctx)
	work.Go(func() error { return g.mergeRecords(ctx) })
	work.Go(func() error { return g.reconnect(ctx, list) })
	work.Go(func() error { return g.exchangeStates(ctx, list) })
	for range syncWorkers {
		work.Go(func() error { return g.syncRecords(ctx) })
	}
	work.Go(func() error {
		<-ctx.Done()
		return g.shutdown(list)
	})
	return work.Wait()
}

// shutdown announces that this appliance is going offline and stops memberlist.
func (g *Gossip) shutdown(list *memberlist.Memberlist) error {
	if err := list.Leave(leaveTimeout); err != nil {
		g.c.Log.Debug("failed to announce shutdown", "err", err)
	}
	if err := list.Shutdown(); err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	return nil
}

// Answering returns the other members that are currently considered reachable.
func (g *Gossip) Answering() map[certs.ID]bool {
	list := g.list.Load()
	if list == nil {
		return map[certs.ID]bool{}
	}
	nodes := list.Members()
	answering := make(map[certs.ID]bool, len(nodes))
	for _, n := range nodes {
		if id, ok := g.transport.names.idOf(n.Name); ok && g.isPeer(id) {
			answering[id] = true
		}
	}
	return answering
}

// isPeer reports whether id is a member other than this appliance.
func (g *Gossip) isPeer(id certs.ID) bool { return id != g.c.Self && g.c.IsMember(id) }

// Wake triggers an early retry of unreachable members. Call it when the membership
// changes or a new address becomes known. It never blocks.
func (g *Gossip) Wake() {
	select {
	case g.wakes <- struct{}{}:
	default: // a wake-up is already pending
	}
}
