package runs

import (
	"sync"
	"time"

	"golang.org/x/time/rate"

	"btrmesh/certs"
	"btrmesh/internal/bandwidth"
	"btrmesh/internal/throttle"
	"btrmesh/state"
	"btrmesh/stream/transfer"
)

// Limits holds the bandwidth limits of outgoing runs: one per task, and one per target that all
// runs to that target share. Restores and repairs use them too. Changes apply to active runs immediately.
// It is safe for concurrent use, and initially limits nothing.
type Limits struct {
	localNow func() time.Time
	all      sync.Map // *rate.Limiter by the name of a task, or the ID of a target

	mu    sync.Mutex
	peers map[certs.ID]bandwidth.Limit
}

// NewLimits returns Limits whose hours follow a clock, in the zone of its readings.
func NewLimits(localNow func() time.Time) *Limits {
	return &Limits{localNow: localNow, peers: map[certs.ID]bandwidth.Limit{}}
}

// OfPeer returns the limit for all runs to a target.
func (l *Limits) OfPeer(id certs.ID) bandwidth.Limit {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.peers[id]
}

// SetPeer changes the limit for all runs to a target.
func (l *Limits) SetPeer(id certs.ID, limit bandwidth.Limit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.peers[id] = limit
	SetRate(l.Peer(id), limit.At(l.localNow()))
}

// FollowHours gives each target the rate that its limit has now.
func (l *Limits) FollowHours() {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.localNow()
	for id, limit := range l.peers {
		SetRate(l.Peer(id), limit.At(now))
	}
}

// Task returns the limiter of a task, which is initially unlimited.
func (l *Limits) Task(name string) *rate.Limiter { return l.of(name) }

// Peer returns the limiter shared by all runs to a target.
func (l *Limits) Peer(id certs.ID) *rate.Limiter { return l.of(id) }

func (l *Limits) of(key any) *rate.Limiter {
	known, isKnown := l.all.Load(key)
	if !isKnown {
		known, _ = l.all.LoadOrStore(key, transfer.NewLimit())
	}
	limit, _ := known.(*rate.Limiter)
	return limit
}

// SetRate sets a limit in bytes per second; 0 means unlimited.
func SetRate(r *rate.Limiter, bytesPerSecond int64) {
	throttle.Set(r, bytesPerSecond)
}

// BytesOf converts a limit to bytes per second; 0 means unlimited.
func BytesOf(limit rate.Limit) int64 {
	if limit == rate.Inf {
		return 0
	}
	return int64(limit)
}

// Load reads the per-target limits from the store. Task limits are set each time the scheduler plans.
func (l *Limits) Load(tx *state.Tx) error {
	peers, err := tx.Peers()
	for _, p := range peers {
		l.SetPeer(p.ID, p.Limit())
	}
	return err
}

// Lowest returns the lower of a run's task and target limits, in bytes per second; 0 means unlimited.
func (l *Limits) Lowest(rec state.Run) int64 {
	return BytesOf(min(l.Task(rec.Task).Limit(), l.Peer(rec.Peer).Limit()))
}

// Between returns the limiters for a restore or repair between this appliance and a peer. task names the task of
// this appliance that writes the replica, or is "".
func (l *Limits) Between(peer certs.ID, task string) []*rate.Limiter {
	if task == "" {
		return []*rate.Limiter{l.Peer(peer)}
	}
	return []*rate.Limiter{l.Peer(peer), l.Task(task)}
}

// LowestBetween returns the lowest of the limits of Between in bytes per second; 0 means unlimited.
func (l *Limits) LowestBetween(peer certs.ID, task string) int64 {
	return throttle.Limits(l.Between(peer, task)).Lowest()
}
