package peers

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"btrmesh/certs"
	"btrmesh/internal/jitter"
	"btrmesh/internal/wallclock"
	"btrmesh/mesh/cluster/gossip"
	"btrmesh/mesh/cluster/member"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/event"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

const (
	// pollInterval is the time between liveness checks.
	pollInterval = 2500 * time.Millisecond
	// quietAfter is the idle time after which a connection no longer proves that the peer is alive. It
	// is less than pollInterval, so a peer is pinged at the second poll after its last byte.
	quietAfter = 2 * time.Second
	// pingTimeout is how long an idle peer has to answer. It is long enough to survive a 2.5 s outage,
	// and short enough that, after two polls, a killed peer is marked offline within 10 s.
	pingTimeout = 4 * time.Second
	// doubtTime is how long a connected peer has to disprove that it is dead, as gossip says.
	doubtTime = time.Second
	// pollPause, for each member, delays a requested poll, so that one serves many peers that come and go.
	pollPause = 4 * time.Millisecond
	// infoInterval is the time between status queries to an online peer.
	infoInterval = time.Minute
	// AskTimeout is the timeout of a query to one peer.
	AskTimeout = 4 * time.Second
	// abandonAfter is the silence after which a failed ping ends the connection, so that it is dialled again.
	abandonAfter = 20 * time.Second
)

// View is the last known status of a peer. It is advisory and never decides whether to delete,
// refuse or trust anything. Seen and Back are wall-clock times; the other times are monotonic readings.
type View struct {
	Online      bool     // this appliance can exchange data with it
	Unreachable bool     // it answers other members, but this appliance cannot connect to it
	Via         certs.ID // the gateway that carries the connection; zero if it is direct
	Punched     bool     // the connection is direct, through the NATs of both sides
	Info        wire.Info
	Address     string
	TCP         bool // the connection fell back to TCP because UDP failed
	RTT         time.Duration
	Offset      time.Duration // its clock minus ours
	pinged      time.Time     // last ping of the idle connection
	pingFailed  bool          // the ping failed and nothing has arrived since
	Seen        time.Time     // last sign of life
	Back        time.Time     // when the peer last came online
	asked       time.Time     // last status query
	Rejected    time.Time     // when the peer began rejecting us as a non-member; zero if it has not
	Rejection   string        // the peer's reason; empty if it does not know us

	Linked   time.Time // when the last connection began
	Heard    time.Time // when a poll last found new traffic on a connection
	received uint64    // bytes received on the connection
	webURL   string    // as announced; see Set.WebURL

	answering time.Time // since when it has answered gossip; zero if it does not
	seenAt    time.Time // the monotonic reading of Seen
	doubted   time.Time // since when it has been silent and dead according to gossip; otherwise zero

	instance  [16]byte  // of its daemon
	startedAt time.Time // when that instance first connected
}

// Absence returns the time that has elapsed since Seen, whatever the wall clock has done meanwhile.
func (v View) Absence() time.Duration { return time.Since(v.seenAt) }

// markOnline records a sign of life at the present wall-clock time.
func (v *View) markOnline(wall time.Time) {
	v.Online = true
	v.Seen = wall
	v.seenAt = time.Now()
}

// IsKnownOffline reports whether the peer has been silent for longer than a request would wait.
func (v View) IsKnownOffline() bool {
	return !v.IsAlive() && !v.doubted.IsZero() && time.Since(v.doubted) >= AskTimeout
}

// IsAlive reports whether the peer's daemon is known to be running.
func (v View) IsAlive() bool { return v.Online || v.Unreachable }

// Config holds the dependencies and callbacks of a Set.
type Config struct {
	Me         certs.ID
	Name       func() string // of this appliance
	Store      *state.Store
	Log        *slog.Logger
	Port       uint16                          // of this appliance, for UDP and TCP
	ListenHost netip.Addr                      // configured listen address; zero means all
	Interfaces func() ([]net.Addr, error)      // lists local addresses; nil on a simulated network
	Came       func()                          // called when a peer comes online
	Heard      func(certs.ID, []wire.PoolInfo) // called with the pools that a peer reports
	Looked     func()                          // called after each poll, every few seconds
	Now        func() time.Time                // the wall clock; nil means that of the system

	// Locate searches the local network for FindMoved. It is nil if discovery is off.
	Locate func(context.Context) (map[certs.ID][]string, error)
}

// Set tracks the reachability, addresses and status of peers. It is safe for concurrent use.
type Set struct {
	Config
	Members  *member.Registry
	Net      *stream.Endpoint
	Gossip   *gossip.Gossip
	poll     chan struct{} // requests an immediate poll
	webMoved chan struct{} // signals a change of webURL
	targets  targetSet
	others   atomic.Pointer[sortedMembers]

	punctuality  punctuality
	starvedDials *rate.Limiter

	mu     sync.Mutex
	views  map[certs.ID]View
	webURL string // of this appliance
}

// New returns an empty Set. Set Members and call Connect before using it.
func New(c Config) *Set {
	return &Set{
		Config: c, poll: make(chan struct{}, 1), webMoved: make(chan struct{}, 1), views: map[certs.ID]View{},
		starvedDials: rate.NewLimiter(rate.Every(starvedDialInterval), starvedDialBurst),
	}
}

// Get returns the view of a peer, or the zero View if the peer is unknown.
func (s *Set) Get(id certs.ID) View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.views[id]
}

// Change applies fn to a peer's view and returns the old and new values.
func (s *Set) Change(id certs.ID, fn func(*View)) (before, after View) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before = s.views[id]
	after = before
	fn(&after)
	s.views[id] = after
	return before, after
}

// MarkOnline records that a peer has just answered.
func (s *Set) MarkOnline(id certs.ID) {
	s.Change(id, func(v *View) { v.markOnline(wallclock.Read(s.Now)) })
}

// Forget discards the view of a peer.
func (s *Set) Forget(id certs.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.views, id)
}

// Connected reports whether a connection to the peer exists.
func (s *Set) Connected(id certs.ID) bool { return s.Net.Connected(id) }

// reportPeer logs and stores a change in a peer's reachability or address.
func (s *Set) reportPeer(m certs.Member, before, now View) {
	switch {
	case now.Online && !before.Online:
		event.ApplianceOnline(m.Name, now.Address).Publish(s.Log)
		s.rememberPeer(m, now)
		s.Came() // retry the tasks that failed to reach it
	case !now.Online && before.Online:
		event.ApplianceOffline(m.Name).Publish(s.Log)
		s.rememberPeer(m, before)
	case now.Online && now.Address != before.Address && now.Address != "":
		s.Log.Info("appliance address changed", "peer", m.Name, "address", now.Address)
		s.rememberPeer(m, now)
	}
}

// rememberPeer stores a peer's name, version, address and last-seen time.
func (s *Set) rememberPeer(m certs.Member, view View) {
	err := s.Store.Update(func(tx *state.Tx) error {
		tx.DeferMirror() // many peers come and go together
		p, _, err := tx.Peer(m.ID)
		if err != nil {
			return err
		}
		p.ID, p.Name, p.Version, p.LastSeen = m.ID, m.Name, m.Description.Version, view.Seen.UTC()
		if view.Address != "" {
			p.LastAddress = view.Address
		}
		if p.Paired.IsZero() {
			p.Paired = m.Admitted
		}
		return tx.PutPeer(p)
	})
	if err != nil {
		s.Log.Warn("cannot store peer", "peer", m.Name, "err", err)
	}
}

// NameOf returns the name of an appliance, or the short form of its ID.
func (s *Set) NameOf(id certs.ID) string {
	if id == s.Me {
		return s.Name()
	}
	if name := s.Members.Snapshot().Name(id); name != id.Short() {
		return name
	}
	known, _ := state.Read(s.Store, func(tx *state.Tx) (string, error) { // on error, fall back to the ID
		p, _, err := tx.Peer(id)
		return p.Name, err
	})
	return cmp.Or(known, id.Short())
}

// ByOurClock converts a peer's timestamp to the local clock, capped at the present. Use it before
// computing an age, because the peer's clock may be wrong.
func (s *Set) ByOurClock(peer certs.ID, peerTime time.Time) time.Time {
	now, here := wallclock.Read(s.Now), peerTime.Add(-s.Get(peer).Offset)
	if here.After(now) {
		return now
	}
	return here.UTC()
}

// Others lists all members except this appliance, sorted by name.
func (s *Set) Others() []certs.Member {
	now, known := s.Members.Snapshot(), s.others.Load()
	if known == nil || known.of != now {
		known = &sortedMembers{of: now, list: now.But(s.Me)}
		s.others.Store(known)
	}
	return slices.Clone(known.list)
}

// sortedMembers saves sorting the members for every poll and gossip packet.
type sortedMembers struct {
	of   *member.Snapshot
	list []certs.Member
}

// Connect attaches the network endpoint and sets up gossip. Call it once, before any query.
func (s *Set) Connect(net *stream.Endpoint) {
	s.Net = net
	s.Gossip = gossip.New(gossip.Config{
		Self: s.Me, Mesh: func() certs.MeshID { return s.Members.Snapshot().Mesh }, Members: s.Others,
		IsMember: s.Members.Has,
		Network:  rationedNetwork{net, s}, Records: s.Members, Changed: func(certs.ID, bool) { notify(s.poll) }, Log: s.Log,
		Random: jitter.New(s.Me).Fraction, IsStarved: s.IsStarved, IsOnline: func(id certs.ID) bool { return s.Get(id).Online },
	})
}

// HearRejection records that a peer rejected this appliance as a non-member. An empty why means
// that the peer does not know it. A removed appliance learns of its removal this way, because only
// members receive records.
func (s *Set) HearRejection(by certs.ID, why string) {
	s.Change(by, func(v *View) {
		if why != "" {
			v.Rejection = why
		}
		if v.Rejected.IsZero() {
			v.Rejected = time.Now()
		}
	})
}

// LanePolicy returns the transport configured for data connections to a peer.
func (s *Set) LanePolicy(id certs.ID) transfer.Kind {
	policy, err := transfer.ParseKind(LanesOf(s.remembered(id)))
	if err != nil {
		s.Log.Error("invalid lanes setting", "peer", id.Short(), "err", err)
	}
	return policy
}

// remembered returns the stored record of a peer.
func (s *Set) remembered(id certs.ID) (p state.Peer) {
	err := s.Store.View(func(tx *state.Tx) (err error) {
		p, _, err = tx.Peer(id)
		return err
	})
	if err != nil {
		s.Log.Error("cannot read peer record", "peer", id.Short(), "err", err)
	}
	return p
}

// LanesOf returns the name of the data transport configured for p, "auto" by default.
func LanesOf(p state.Peer) string { return cmp.Or(p.Lanes, control.LanesAuto) }

// notify signals c without blocking. c must have a buffer of one.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
