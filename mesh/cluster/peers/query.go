package peers

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/certs"
	"btrmesh/internal/wallclock"
	"btrmesh/stream/wire"
)

const (
	// SurveyTime is the timeout of a mesh-wide query. It lets status output appear within two seconds.
	SurveyTime = 1800 * time.Millisecond
	// SurveyWidth is the maximum number of members queried concurrently.
	SurveyWidth = 32
)

// AskMembers refreshes the views of the online members in list. It blocks for up to SurveyTime.
func (s *Set) AskMembers(ctx context.Context, list []certs.Member) {
	ctx, cancel := context.WithTimeout(ctx, SurveyTime)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(SurveyWidth)
	for _, m := range list {
		if !s.Get(m.ID).Online {
			continue
		}
		g.Go(func() error {
			s.refreshInfo(ctx, m)
			return nil
		})
	}
	_ = g.Wait() // the goroutines return no errors
}

// TryOffline dials those of some members that count as offline, and updates the views of the ones that answer. A view
// otherwise lags behind the connection. It blocks for up to AskTimeout.
func (s *Set) TryOffline(ctx context.Context, list []certs.Member) {
	ctx, cancel := context.WithTimeout(ctx, AskTimeout)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(SurveyWidth)
	for _, m := range list {
		if s.Get(m.ID).Online {
			continue
		}
		g.Go(func() error {
			s.try(ctx, m)
			return nil
		})
	}
	_ = g.Wait() // the goroutines return no errors
}

func (s *Set) try(ctx context.Context, m certs.Member) {
	if _, err := s.Net.Ping(ctx, m.ID); err != nil {
		s.Log.Debug("offline peer did not answer", "peer", m.Name, "err", err)
		return
	}
	link, isLinked := s.Net.LinkTo(m.ID)
	if !isLinked {
		return
	}
	found := signs{link: &link, answers: s.Gossip.Answering()[m.ID], isStarved: s.IsStarved()}
	before, view := s.Change(m.ID, func(v *View) { v.poll(found, time.Now(), wallclock.Read(s.Now)) })
	s.reportPeer(m, before, view)
}

// refreshInfo queries a peer and updates its view.
func (s *Set) refreshInfo(ctx context.Context, m certs.Member) {
	ctx, cancel := context.WithTimeout(ctx, AskTimeout)
	defer cancel()
	sent := time.Now()
	info, err := s.Info(ctx, m.ID)
	s.Change(m.ID, func(v *View) {
		v.asked = sent
		if err == nil {
			s.answered(v, info, m.ID, sent)
		}
	})
	s.Members.HearDuplicates(m.ID, info.Machines)
	if err != nil {
		s.Log.Debug("peer info query failed", "peer", m.Name, "err", err)
	}
}

// answered updates v with a peer's response to a query sent at the given time.
func (s *Set) answered(v *View, info wire.Info, id certs.ID, sent time.Time) {
	now := wallclock.Read(s.Now)
	v.markOnline(now)
	v.Info = info
	v.RTT = time.Since(sent)
	v.Unreachable = false
	v.Offset = info.Time.Sub(now.Add(-v.RTT / 2))
	if l, ok := s.Net.LinkTo(id); ok {
		v.linked(l)
	}
}

// Info queries a member's status, dialling it if necessary.
func (s *Set) Info(ctx context.Context, peer certs.ID) (wire.Info, error) {
	answer, err := s.Net.Query(ctx, peer, wire.Query{Kind: wire.QueryInfo})
	if err != nil {
		return wire.Info{}, err
	}
	info, err := wire.ParseBody[wire.Info](answer.Body)
	if err == nil {
		s.Change(peer, func(v *View) { v.webURL = info.WebURL })
		s.Heard(peer, info.Pools)
	}
	return info, err
}
