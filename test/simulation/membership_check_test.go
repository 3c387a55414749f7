package simulation

import (
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// checkConvergence clears all faults, waits for the mesh to converge and checks its invariants.
func (s *simulation) checkConvergence() {
	s.heal()
	joinedNodes := s.Nodes[:s.joined]
	for _, m := range joinedNodes {
		if m.Stop == nil {
			m.Start()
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
		s.WantConsistent()
	}
	s.wantAllRunsGranted()
}

// mutual reports whether p and q consider each other members.
func mutual(p, q *meshtest.Member) bool {
	return p.Members.Has(q.Identity.ID()) && q.Members.Has(p.Identity.ID())
}

// wantInSync checks that two members have the same records and see each other.
func (s *simulation) wantInSync(p, q *meshtest.Member) {
	if p.Members.Digest() != q.Members.Digest() {
		s.T.Errorf("%s and %s have different records", p.Name, q.Name)
	}
	if got := p.StateOf(q); got != control.Online {
		s.T.Errorf("%s is %s for %s", q.Name, got, p.Name)
	}
}

// wantStillRemoved checks that a removal took effect on its issuer and the issuer's peers, except where it was
// overridden or is held for the operator.
func (s *simulation) wantStillRemoved(gone removedIdentity) {
	for _, p := range s.Nodes[:s.joined] {
		if p != gone.by && !mutual(p, gone.by) || !p.Members.Has(gone.id) {
			continue
		}
		if held := p.HeldAgainst(nameNow(p, gone.id)); !p.Members.Snapshot().Keeps(gone.id) && len(held) == 0 {
			s.T.Errorf("%s, removed by %s, is a member for %s", gone.id.Short(), gone.by.Name, p.Name)
		}
	}
}

func nameNow(m *meshtest.Member, id certs.ID) string { return m.Members.Snapshot().Name(id) }

// wantFullMembership checks that all nodes consider each other members, except those that were removed or were
// admitted by a removed node.
func (s *simulation) wantFullMembership(joinedNodes []*meshtest.Member) {
	for _, p := range joinedNodes {
		for _, q := range joinedNodes {
			if p == q || s.isOut(p) || s.isOut(q) || mutual(p, q) {
				continue
			}
			_, fallen := p.Revocation(q)
			_, other := q.Revocation(p)
			if !fallen && !other && !s.missedAdmission(p, q) && !s.missedAdmission(q, p) {
				s.T.Errorf("%s and %s do not know each other: %q, %q", p.Name, q.Name, p.MemberNames(), q.MemberNames())
			}
		}
	}
}

// missedAdmission reports whether p missed q's admission and can no longer accept it, because its signer was
// removed or is in the same position.
func (s *simulation) missedAdmission(p, q *meshtest.Member) bool {
	sponsor := s.sponsor[q]
	if sponsor == nil || p.Members.Snapshot().Ever[q.Identity.ID()] {
		return false
	}
	return s.isOut(sponsor) || s.missedAdmission(p, sponsor)
}

// isOut reports whether m was removed or was admitted by a non-member.
func (s *simulation) isOut(m *meshtest.Member) bool {
	return s.orphans[m] || slices.ContainsFunc(s.removed, func(o removedIdentity) bool { return o.id == m.Identity.ID() })
}

// wantAllRunsGranted checks that a grant covered every successful run from start to end.
func (s *simulation) wantAllRunsGranted() {
	for i, target := range s.Nodes {
		for _, run := range target.Finished(state.RunFilter{Side: state.Receive}) {
			source := slices.IndexFunc(s.Nodes, func(m *meshtest.Member) bool { return m.Identity.ID() == run.Peer })
			allowed := slices.ContainsFunc(s.granted[way{source, i}], func(g span) bool {
				return !run.Started.Before(g.begin) && (g.end.IsZero() || !run.Ended.After(g.end.Add(time.Second)))
			})
			if run.State == state.Done && !allowed {
				s.T.Errorf("run %d of %s was written on %s without a grant", run.Number, run.Task, target.Name)
			}
		}
	}
}
