package peers

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/certs"
	"btrmesh/internal/wallclock"
	"btrmesh/stream"
)

// WatchPeers polls the liveness of peers until ctx is done. It does not dial offline peers: gossip
// finds them, or they reconnect.
func (s *Set) WatchPeers(ctx context.Context) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var queries errgroup.Group
	queries.SetLimit(SurveyWidth)
	for ctx.Err() == nil {
		var verdict <-chan time.Time
		if s.pollAll(ctx, &queries) {
			verdict = time.After(doubtTime)
		}
		s.Looked()
		select {
		case <-ctx.Done():
		case <-tick.C:
			s.punctuality.note(time.Now())
		case <-verdict:
		case <-s.poll:
			select {
			case <-ctx.Done():
			case <-tick.C:
				s.punctuality.note(time.Now())
			case <-time.After(pollPause * time.Duration(len(s.Members.Snapshot().Members))):
			}
		}
	}
	return queries.Wait()
}

// pollAll updates all views, pings idle peers and queries peers whose status is missing or stale.
// It reports whether a peer is online only until its doubtTime ends.
func (s *Set) pollAll(ctx context.Context, queries *errgroup.Group) (awaitsVerdict bool) {
	all := s.Net.AllLinks()
	s.Members.Watch(all)
	links := s.linksInUse(all)
	isStarved := s.IsStarved()
	members, now := s.Others(), time.Now()
	wall := wallclock.Read(s.Now)
	answering := s.Gossip.Answering()
	for _, m := range members {
		found := signs{link: links[m.ID], answers: answering[m.ID], isStarved: isStarved}
		if found.link == nil && m.HasDescription { // the addresses of a new member arrive after its admission
			found.unanswered = s.Net.UnansweredAt(m.ID)
		}
		before, view := s.Change(m.ID, func(v *View) { v.poll(found, now, wall) })
		awaitsVerdict = awaitsVerdict || view.Online && now.Sub(view.doubted) < doubtTime
		s.reportPeer(m, before, view)
		silence := now.Sub(view.Heard)
		inDoubt := !isStarved && (!found.answers || view.pingFailed)
		isQuiet := silence >= pingAfter(len(members)) || (inDoubt && silence >= quietAfter)
		switch {
		case found.link == nil:
		case view.pingFailed && silence >= abandonAfter && !isStarved: // otherwise the idle timeout ends it
			s.Net.Abandon(m.ID)
		case isQuiet && now.Sub(view.pinged) >= pingTimeout, view.Online && view.pinged.Before(view.doubted):
			s.Change(m.ID, func(v *View) { v.pinged = now })
			queries.TryGo(func() error {
				s.pingQuiet(ctx, m)
				return nil
			})
		}
		if view.Online && s.needsInfo(m.ID, view, len(members), now) && s.MayContact(m.ID) {
			started := queries.TryGo(func() error {
				s.refreshInfo(ctx, m)
				return nil
			})
			if started {
				s.Change(m.ID, func(v *View) { v.asked = now })
			}
		}
	}
	return awaitsVerdict
}

// linksInUse indexes links by peer, without the superseded ones.
func (s *Set) linksInUse(links []stream.Link) map[certs.ID]*stream.Link {
	index := make(map[certs.ID]*stream.Link, len(links))
	for i, l := range links {
		if index[l.Peer] == nil {
			index[l.Peer] = &links[i]
		} else if best, ok := s.Net.LinkTo(l.Peer); ok {
			index[l.Peer] = &best
		}
	}
	return index
}

// needsInfo reports whether the status of one of so many peers is stale.
func (s *Set) needsInfo(id certs.ID, v View, peers int, now time.Time) bool {
	age := now.Sub(v.asked)
	if age < infoInterval {
		return false
	}
	isNew := v.Info.Time.IsZero() || v.asked.Before(v.startedAt)
	return isNew || age >= infoAfter(peers) || s.isTarget(id)
}

// pingQuiet checks whether an idle peer is alive. Gossip would also detect a failure, but it
// probes peers in random order.
func (s *Set) pingQuiet(ctx context.Context, m certs.Member) {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if _, err := s.Net.Ping(ctx, m.ID); err != nil && !s.IsStarved() {
		s.Log.Debug("ping of idle peer failed", "peer", m.Name, "err", err)
		s.Change(m.ID, func(v *View) { v.pingFailed = true })
		notify(s.poll)
	}
}

// signs are the facts about a peer that one poll finds.
type signs struct {
	link       *stream.Link // nil without a connection
	answers    bool         // according to gossip
	unanswered time.Time    // the start of the latest dial, if that got no answer
	isStarved  bool         // this appliance is
}

// poll updates a peer's liveness. wall is now on the wall clock.
func (v *View) poll(found signs, now, wall time.Time) {
	l, answers := found.link, found.answers
	linked := l != nil
	if !answers {
		v.answering = time.Time{}
	} else if v.answering.IsZero() {
		v.answering = now
	}
	if linked && l.Received != v.received {
		v.received, v.Heard = l.Received, now
	}
	if linked {
		v.linked(*l)
	}
	fresh := linked && now.Sub(v.Heard) < quietAfter
	if fresh {
		v.Rejected, v.Rejection, v.pingFailed = time.Time{}, "", false
	}
	// Gossip also counts the answers that other members pass on.
	v.Unreachable = answers && !linked && !found.unanswered.Before(v.answering)
	switch {
	case answers || fresh || found.isStarved:
		v.doubted = time.Time{}
	case v.doubted.IsZero():
		v.doubted = now
	}
	// Any slow member can start a rumour, so a connected peer gets the time to answer a ping.
	hasTime := found.isStarved || now.Sub(v.doubted) < doubtTime
	mayDisprove := v.Online && linked && hasTime
	isPresumedAlive := mayDisprove || answers && !v.Unreachable
	v.Online = fresh || isPresumedAlive && !v.pingFailed
	if !v.Online {
		v.Back = time.Time{}
		return
	}
	v.markOnline(wall)
	if v.Back.IsZero() {
		v.Back = wall
	}
}

// linked copies the properties of a connection into v.
func (v *View) linked(l stream.Link) {
	v.RTT, v.TCP, v.Linked = l.RTT, l.TCP, l.Since
	v.Via = l.Via
	v.Punched = l.Punched
	if l.Instance != v.instance {
		v.instance = l.Instance
		v.startedAt = l.Since
	}
	if dialable(l) {
		v.Address = l.Addr
	}
}

// dialable reports whether the remote address of l can be dialled. Incoming TCP connections use
// ephemeral ports, and the address of a connection that needs a gateway does not lead to the peer.
func dialable(l stream.Link) bool { return (l.Dialled || !l.TCP) && l.Via.IsZero() && !l.Punched }
