package owner

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/core/event"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// retryInterval is the time between attempts to tell a member that is online.
const retryInterval = time.Minute

// Run exchanges the record with each member after the start and after each change, until ctx is done. An appliance that
// has had no owner since its start sends nothing.
func (s *Service) Run(ctx context.Context) error {
	stored, err := s.Stored()
	if err != nil {
		return err
	}
	if stored.Record.Exists() {
		s.revise()
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.wake:
		case <-time.After(retryInterval):
		}
		s.exchangeWith(ctx, slices.DeleteFunc(s.untold(), func(p state.Peer) bool { return !s.Peers.Get(p.ID).Online }))
	}
}

// Wake makes Run look for members that lack the record. It does not block.
func (s *Service) Wake() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *Service) revise() {
	s.mu.Lock()
	s.revision++
	s.mu.Unlock()
	s.Wake()
}

func (s *Service) untold() []state.Peer {
	members := s.members()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(members, func(p state.Peer) bool { return s.told[p.ID] == s.revision })
}

// Reply is the result of an exchange with one member.
type Reply struct {
	Peer state.Peer
	Err  error // a *problem.Error if it did not answer

	record     certs.Ownership // not verified
	isOutdated bool            // its release knows no owner
}

func (s *Service) exchangeWith(ctx context.Context, members []state.Peer) []Reply {
	replies := make([]Reply, len(members))
	var all sync.WaitGroup
	for i, p := range members {
		all.Go(func() { replies[i] = s.exchange(ctx, p) })
	}
	all.Wait()
	return replies
}

// exchange sends the record to a member, and merges the one in its answer.
func (s *Service) exchange(ctx context.Context, p state.Peer) Reply {
	s.mu.Lock()
	revision := s.revision
	s.mu.Unlock()
	reply := Reply{Peer: p}
	body, err := s.encodedRecord()
	if err != nil {
		reply.Err = err
		return reply
	}
	reply.Err = s.Contact.AskPeer(ctx, p, func(ctx context.Context) error {
		answer, err := s.Net.Query(ctx, p.ID, wire.Query{Kind: wire.QueryOwner, Body: body})
		if refusal, ok := errors.AsType[*wire.Refusal](err); ok && refusal.Code == wire.UnknownQuery {
			reply.isOutdated = true
			return nil
		}
		if err != nil {
			return err
		}
		reply.record, err = wire.ParseBody[certs.Ownership](answer.Body)
		return err
	})
	if reply.Err == nil {
		reply.Err = s.hear(ctx, p, reply.record)
	}
	if reply.Err == nil {
		s.mu.Lock()
		s.told[p.ID] = max(s.told[p.ID], revision)
		s.mu.Unlock()
	}
	return reply
}

func (s *Service) encodedRecord() ([]byte, error) {
	stored, err := s.Stored()
	if err != nil {
		return nil, err
	}
	return wire.BodyOf(stored.Record)
}

// Answer answers a member's wire.QueryOwner.
func (s *Service) Answer(ctx context.Context, peer certs.ID, body []byte) (wire.Answer, error) {
	record, err := wire.ParseBody[certs.Ownership](body)
	if err != nil {
		return wire.Answer{}, err
	}
	if err := s.hear(ctx, state.Peer{ID: peer, Name: s.Peers.NameOf(peer)}, record); err != nil {
		return wire.Answer{}, err
	}
	body, err = s.encodedRecord()
	return wire.Answer{Body: body}, err
}

// afterHearing returns o with what a member's record proves, and with a note of whether that member still has this owner.
func afterHearing(o state.Owner, member certs.ID, heard certs.Ownership) state.Owner {
	o.Record = o.Record.Merge(heard)
	isEndorsed := o.Record.Endorses(member)
	hasLeft := isEndorsed && !o.Record.Includes(heard)
	switch {
	case !hasLeft:
		o.Left = slices.DeleteFunc(slices.Clone(o.Left), func(id certs.ID) bool { return id == member })
	case !slices.Contains(o.Left, member):
		o.Left = append(slices.Clone(o.Left), member)
	}
	return o
}

func awaitsWelcome(o state.Owner, member certs.ID) bool {
	return o.Has(member) && !slices.Contains(o.Welcomed, member)
}

// isNews reports whether afterHearing has changed anything.
func isNews(before, after state.Owner) bool {
	isSameRecord := after.Record.KeyID() == before.Record.KeyID() && slices.Equal(after.Record.Endorsements, before.Record.Endorsements)
	return !isSameRecord || !slices.Equal(after.Left, before.Left)
}

// hear stores the news in a member's record. Without news it writes nothing: any member may send a record, and the owner must
// reach an appliance whose state disk is full.
func (s *Service) hear(ctx context.Context, p state.Peer, heard certs.Ownership) error {
	stored, err := s.Stored()
	if err != nil {
		return err
	}
	informed := afterHearing(stored, p.ID, heard)
	mayWelcome := awaitsWelcome(informed, p.ID) && s.hasPassedOn(ctx, informed.Record.PredecessorOf(p.ID), p)
	if !mayWelcome && !isNews(stored, informed) {
		return nil
	}
	var granted state.Grant
	err = s.change(func(tx *state.Tx, o *state.Owner) (err error) {
		*o = afterHearing(*o, p.ID, heard)
		if mayWelcome && awaitsWelcome(*o, p.ID) {
			o.Welcomed = append(slices.Clone(o.Welcomed), p.ID)
			granted, err = s.welcome(tx, p, o.Grant)
		}
		return err
	})
	if err == nil && !granted.Pool.IsZero() {
		event.GrantGiven(p.Name, granted.PoolName, int64(granted.QuotaBytes)).Publish(s.Log)
	}
	return err
}

// hasPassedOn gives a successor the copies and tasks of its predecessor, which may be zero, and reports whether nothing is left to
// give. With a grant before that, the successor would start new replicas, and the history would stay with the lost appliance.
func (s *Service) hasPassedOn(ctx context.Context, predecessor certs.ID, successor state.Peer) bool {
	isMember := slices.ContainsFunc(s.members(), func(m state.Peer) bool { return m.ID == predecessor })
	if predecessor.IsZero() || predecessor == s.Identity.ID() || isMember { // only an inviter has named it
		return true
	}
	lost := state.Peer{ID: predecessor, Name: s.Peers.NameOf(predecessor)}
	if err := s.Replace(ctx, lost, successor); err != nil {
		s.Log.Warn("successor not admitted", "peer", successor.Name, "err", err) // the next exchange tries again
		return false
	}
	return true
}

// welcome trusts another appliance of the owner, and gives it the chosen pool. Earlier decisions about it stay.
// It returns the grant if that is new.
func (s *Service) welcome(tx *state.Tx, p state.Peer, grant state.Grant) (state.Grant, error) {
	peer, isKnown, err := tx.Peer(p.ID)
	if err != nil {
		return state.Grant{}, err
	}
	if !isKnown {
		peer = p
	}
	if peer.Trust == state.TrustUndecided {
		peer.Trust = state.TrustGiven
	}
	if err := tx.PutPeer(peer); err != nil || grant.Pool.IsZero() {
		return state.Grant{}, err
	}
	_, isGranted, err := tx.GrantFor(p.ID, grant.Pool)
	if err != nil || isGranted {
		return state.Grant{}, err
	}
	grant = grant.For(p.ID)
	grant.Given = s.Now()
	return grant, tx.PutGrant(grant)
}
