package peers

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/gossip"
	"btrmesh/mesh/internal/event"
	membership "btrmesh/mesh/member"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// the tests here have a type called member

const (
	// lookInterval is how often it is looked who is there.
	lookInterval = 2500 * time.Millisecond
	// quietAfter is how long nothing may come over a connection until it alone is
	// no sign of life. It is less than lookInterval: at the second look after the last
	// byte the peer is pinged.
	quietAfter = 2 * time.Second
	// pingTimeout is how long a quiet peer has to answer: long enough to get through
	// after an outage of 2.5 s, and short enough, after two looks, for a killed peer to be
	// offline within 10 s.
	pingTimeout = 4 * time.Second
	// askInterval is how often a peer that is there is asked how it is.
	askInterval = time.Minute
	// AskTimeout is when a peer that does not answer is not waited for any more.
	AskTimeout = 4 * time.Second
	// closeMesh is the size of a mesh up to which all are near, see there.
	closeMesh = 32
)

// View is what is known of a peer now. It is a hint for people: nothing is
// deleted, refused or trusted because of it.
type View struct {
	Online    bool
	Info      wire.Info
	Address   string
	TCP       bool // its connection goes through TCP, as UDP gets no answer
	RTT       time.Duration
	Offset    time.Duration // its clock minus ours
	pinged    time.Time     // because it was quiet
	mute      bool          // it did not answer that, and nothing has come from it since
	Seen      time.Time     // last sign of life
	Back      time.Time     // when it was found to answer after it had not
	asked     time.Time     // how it is
	Rejected  time.Time     // since when it does not count us as a member; zero: it does, or nothing is known
	Rejection string        // why, in its words; empty: it does not know us

	received uint64    // bytes over the connection, when they last grew
	grown    time.Time // when that was
}

// Config is what peers are found with.
type Config struct {
	Me         certs.ID
	Name       func() string // of this appliance
	Store      *state.Store
	Log        *slog.Logger
	Port       uint16                          // of this appliance, for UDP and TCP
	ListenHost netip.Addr                      // it is told to listen on; zero: all
	Interfaces func() ([]net.Addr, error)      // the addresses of this machine; nil: a simulated network has none
	Came       func()                          // called when a peer came
	Heard      func(certs.ID, []wire.PoolInfo) // called with the pools that a peer has
	Looked     func()                          // called when it has looked at all, every few seconds
}

// Set knows which of the members are there, where, and how they are. Safe for
// concurrent use.
type Set struct {
	Config
	Members *membership.Registry
	Net     *stream.Endpoint
	Gossip  *gossip.Gossip
	look    chan struct{} // who is there

	mu    sync.Mutex
	views map[certs.ID]View
}

func New(c Config) *Set {
	return &Set{Config: c, look: make(chan struct{}, 1), views: map[certs.ID]View{}}
}

func (s *Set) Get(id certs.ID) View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.views[id]
}

// Change applies fn to the view of one peer, and returns it as it was and is.
func (s *Set) Change(id certs.ID, fn func(*View)) (before, after View) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before = s.views[id]
	after = before
	fn(&after)
	s.views[id] = after
	return before, after
}

func (s *Set) Forget(id certs.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.views, id)
}

// WatchPeers looks who is there, for ever. A peer that came back is found by the
// gossip, or finds us.
func (s *Set) WatchPeers(ctx context.Context) error {
	tick := time.NewTicker(lookInterval)
	defer tick.Stop()
	var asking errgroup.Group
	asking.SetLimit(SurveyWidth)
	for ctx.Err() == nil {
		s.lookAll(ctx, &asking)
		s.Looked()
		select {
		case <-ctx.Done():
		case <-tick.C:
		case <-s.look:
		}
	}
	return asking.Wait()
}

// lookAll brings the views up to date, pings who is quiet, and asks who came or was
// not asked lately.
func (s *Set) lookAll(ctx context.Context, asking *errgroup.Group) {
	s.Members.Watch(s.Net.AllLinks())
	links := map[certs.ID]stream.Link{}
	for _, l := range s.Net.Links() {
		links[l.Peer] = l
	}
	members, now := s.Others(), time.Now()
	near, answering := s.Near(), s.Gossip.Answering()
	for _, m := range members {
		l, linked := links[m.ID]
		before, view := s.Change(m.ID, func(v *View) {
			v.look(l, linked, answering[m.ID], now)
		})
		s.reportPeer(m, before, view)
		if linked && now.Sub(view.grown) >= quietAfter && now.Sub(view.pinged) >= pingTimeout && near(m.ID) {
			s.Change(m.ID, func(v *View) { v.pinged = now })
			asking.TryGo(func() error {
				s.pingQuiet(ctx, m)
				return nil
			})
		}
		if view.Online && now.Sub(view.asked) >= askInterval && near(m.ID) {
			s.Change(m.ID, func(v *View) { v.asked = now })
			asking.TryGo(func() error {
				s.ask(ctx, m)
				return nil
			})
		}
	}
}

// pingQuiet asks a quiet peer whether it is there. The gossip would find out as well, but
// whom it asks next is chance.
func (s *Set) pingQuiet(ctx context.Context, m certs.Member) {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if _, err := s.Net.Ping(ctx, m.ID); err != nil {
		s.Log.Debug("quiet appliance does not answer", "peer", m.Name, "err", err)
		s.Change(m.ID, func(v *View) { v.mute = true })
		notify(s.look)
	}
}

// look judges a peer by what its connection shows, and by whether it answers as the
// gossip says.
func (v *View) look(l stream.Link, linked, answers bool, now time.Time) {
	if linked && l.Received != v.received {
		v.received, v.grown = l.Received, now
	}
	if linked {
		v.linked(l)
	}
	fresh := linked && now.Sub(v.grown) < quietAfter
	if fresh {
		v.Rejected, v.Rejection, v.mute = time.Time{}, "", false
	}
	v.Online = fresh || answers && !v.mute
	if !v.Online {
		v.Back = time.Time{}
		return
	}
	v.Seen = now
	if v.Back.IsZero() {
		v.Back = now
	}
}

// linked notes the connection to a peer.
func (v *View) linked(l stream.Link) {
	v.RTT, v.TCP = l.RTT, l.TCP
	if dialable(l) {
		v.Address = l.Addr
	}
}

// dialable says whether the peer may listen where l comes from.
func dialable(l stream.Link) bool { return l.Dialled || !l.TCP }

// Connected tells whether there is a connection with a peer.
func (s *Set) Connected(id certs.ID) bool {
	return slices.ContainsFunc(s.Net.Links(), func(l stream.Link) bool { return l.Peer == id })
}

// Hold says whether an idle connection to a peer is kept alive.
func (s *Set) Hold(id certs.ID) bool { return s.Near()(id) }

// Near tells whose connections are kept alive, and who is asked how it is: in a large mesh
// only those with a task or a replica between them and us.
func (s *Set) Near() func(certs.ID) bool {
	if len(s.Members.Snapshot().Members) <= closeMesh {
		return func(certs.ID) bool { return true }
	}
	partners := map[certs.ID]bool{}
	err := s.Store.View(func(tx *state.Tx) error {
		tasks, err := tx.Tasks()
		for _, t := range tasks {
			partners[t.Target] = true
		}
		replicas, more := tx.Replicas()
		for _, r := range replicas {
			partners[r.Source] = true
		}
		return errors.Join(err, more)
	})
	if err != nil {
		s.Log.Error("partners not listed", "err", err)
	}
	return func(id certs.ID) bool { return partners[id] }
}

// reportPeer acts on a peer that came, went or moved.
func (s *Set) reportPeer(m certs.Member, before, now View) {
	switch {
	case now.Online && !before.Online:
		event.ApplianceOnline(m.Name, now.Address).Publish(s.Log)
		s.rememberPeer(m, now)
		s.Came() // tasks that failed against it come back to it
	case !now.Online && before.Online:
		event.ApplianceOffline(m.Name).Publish(s.Log)
		s.rememberPeer(m, before)
	case now.Online && now.Address != before.Address && now.Address != "":
		s.Log.Info("appliance at another address", "peer", m.Name, "address", now.Address)
		s.rememberPeer(m, now)
	}
}

// rememberPeer stores where and as what a peer was last seen.
func (s *Set) rememberPeer(m certs.Member, view View) {
	err := s.Store.Update(func(tx *state.Tx) error {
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
		s.Log.Warn("peer not remembered", "peer", m.Name, "err", err)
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
	known, _ := state.Read(s.Store, func(tx *state.Tx) (string, error) { // else the ID has to do
		p, _, err := tx.Peer(id)
		return p.Name, err
	})
	return cmp.Or(known, id.Short())
}

// ByOurClock returns when it was here what a peer says the time of. Whatever is
// judged by its age goes through it, as the peer's clock may be wrong.
func (s *Set) ByOurClock(peer certs.ID, told time.Time) time.Time {
	now, here := time.Now(), told.Add(-s.Get(peer).Offset)
	if here.After(now) {
		return now.UTC()
	}
	return here.UTC()
}

// Others lists the members but this appliance, by name.
func (s *Set) Others() []certs.Member { return s.Members.Snapshot().But(s.Me) }

// Connect gives the set the network and the gossip. It is called once, before anything is
// asked.
func (s *Set) Connect(net *stream.Endpoint) {
	s.Net = net
	s.Gossip = gossip.New(gossip.Config{
		Self: s.Me, Mesh: func() certs.MeshID { return s.Members.Snapshot().Mesh }, Members: s.Others, IsMember: s.Members.Has,
		Network: net, Records: s.Members, Changed: func(certs.ID, bool) { notify(s.look) }, Log: s.Log, Random: rand.Float64,
	})
}

// HearRejection notes that a member does not count this appliance as one. Without a why
// it does not know it. The record of a removal goes to members only.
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

// LanePolicy is what the operator chose to carry data to a peer.
func (s *Set) LanePolicy(id certs.ID) transfer.Kind {
	policy, err := transfer.ParseKind(LanesOf(s.remembered(id)))
	if err != nil {
		s.Log.Error("choice of lanes not readable", "peer", id.Short(), "err", err)
	}
	return policy
}

// remembered returns what is stored of a peer.
func (s *Set) remembered(id certs.ID) (p state.Peer) {
	err := s.Store.View(func(tx *state.Tx) (err error) {
		p, _, err = tx.Peer(id)
		return err
	})
	if err != nil {
		s.Log.Error("peer not readable", "peer", id.Short(), "err", err)
	}
	return p
}

// LanesOf is what carries data to a peer, in a word.
func LanesOf(p state.Peer) string { return cmp.Or(p.Lanes, control.LanesAuto) }

// notify leaves a note in a channel that has room for one.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
