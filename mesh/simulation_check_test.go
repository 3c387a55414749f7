package mesh

import (
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// checkConvergence clears all faults, waits for the mesh to converge and checks its invariants.
func (s *simulation) checkConvergence() {
	s.heal()
	joinedNodes := s.nodes[:s.joined]
	for _, m := range joinedNodes {
		if m.stop == nil {
			m.start()
		}
	}
	time.Sleep(90 * time.Second)
	for _, p := range joinedNodes {
		for _, q := range joinedNodes {
			if p != q && mutual(p, q) {
				s.wantInSync(p, q)
			}
		}
		s.odd = s.odd || len(p.HeldRemovals()) > 0
	}
	for _, gone := range s.removed {
		s.wantStillRemoved(gone)
	}
	if !s.odd {
		s.wantFullMembership(joinedNodes)
	}
	if !s.odd && len(s.removed) == 0 {
		s.wantConsistent()
	}
	s.wantAllRunsGranted()
}

// mutual reports whether p and q consider each other members.
func mutual(p, q *member) bool {
	return p.members.Has(q.identity.ID()) && q.members.Has(p.identity.ID())
}

// wantInSync checks that two members have the same records and see each other.
func (s *simulation) wantInSync(p, q *member) {
	if p.members.Digest() != q.members.Digest() {
		s.t.Errorf("%s and %s have different records", p.name, q.name)
	}
	if got := p.stateOf(q); got != control.Online {
		s.t.Errorf("%s is %s for %s", q.name, got, p.name)
	}
}

// wantStillRemoved checks that a removal took effect on its issuer and the issuer's peers, except where it was
// overridden or is held for the operator.
func (s *simulation) wantStillRemoved(gone removedIdentity) {
	for _, p := range s.nodes[:s.joined] {
		if p != gone.by && !mutual(p, gone.by) || !p.members.Has(gone.id) {
			continue
		}
		if held := p.HeldAgainst(p.nameNow(gone.id)); !p.members.Snapshot().Keeps(gone.id) && len(held) == 0 {
			s.t.Errorf("%s, removed by %s, is a member for %s", gone.id.Short(), gone.by.name, p.name)
		}
	}
}

func (m *member) nameNow(id certs.ID) string { return m.members.Snapshot().Name(id) }

// wantFullMembership checks that all nodes consider each other members, except those that were removed or were
// admitted by a removed node.
func (s *simulation) wantFullMembership(joinedNodes []*member) {
	for _, p := range joinedNodes {
		for _, q := range joinedNodes {
			if p == q || s.isOut(p) || s.isOut(q) || mutual(p, q) {
				continue
			}
			_, fallen := p.revocation(q)
			_, other := q.revocation(p)
			if !fallen && !other && !s.missedAdmission(p, q) && !s.missedAdmission(q, p) {
				s.t.Errorf("%s and %s do not know each other: %q, %q", p.name, q.name, p.memberNames(), q.memberNames())
			}
		}
	}
}

// missedAdmission reports whether p missed q's admission and can no longer accept it because its signer was
// removed.
func (s *simulation) missedAdmission(p, q *member) bool {
	return s.sponsor[q] != nil && s.isOut(s.sponsor[q]) && !p.members.Snapshot().Ever[q.identity.ID()]
}

// isOut reports whether m was removed or was admitted by a non-member.
func (s *simulation) isOut(m *member) bool {
	return s.orphans[m] || slices.ContainsFunc(s.removed, func(o removedIdentity) bool { return o.id == m.identity.ID() })
}

// wantAllRunsGranted checks that a grant covered every successful run from start to end.
func (s *simulation) wantAllRunsGranted() {
	for i, target := range s.nodes {
		for _, run := range target.finished(state.RunFilter{Side: state.Receive}) {
			source := slices.IndexFunc(s.nodes, func(m *member) bool { return m.identity.ID() == run.Peer })
			allowed := slices.ContainsFunc(s.granted[way{source, i}], func(g span) bool {
				return !run.Started.Before(g.begin) && (g.end.IsZero() || !run.Ended.After(g.end.Add(time.Second)))
			})
			if run.State == state.Done && !allowed {
				s.t.Errorf("run %d of %s was written on %s without a grant", run.Number, run.Task, target.name)
			}
		}
	}
}
