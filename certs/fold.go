package certs

import "slices"

// Fold computes the membership of the mesh from the records and the local overrides.
// The result does not depend on arrival order, clocks or vote counts.
//
//  1. A key is revoked if any known key signed a revocation of it, even if the signer
//     is itself revoked. [Held] revocations and revocations of a [Kept] key are
//     ignored.
//  2. The founder and all [Kept] keys are reachable. A key admitted by a reachable
//     sponsor is also reachable if the sponsor is not revoked or the admission is
//     preserved.
//  3. The members are the keys that are reachable and not revoked.
//
// An admission is preserved if a revocation of its sponsor lists it in
// [RevokeBody.Keeps], and that revocation is signed by a reachable key or is marked
// [Vouched] or [Approved]. The list in a self-revocation applies only if no other key
// has revoked the sponsor.
//
// The reachable set is a least fixed point, so a key cannot make itself reachable.
func Fold(s *RecordSet, r Rulings) Membership {
	f := newFold(s, r)
	f.markRevoked()
	f.markReachable()
	return f.membership()
}

// fold holds the state of one call to Fold.
type fold struct {
	set      *RecordSet
	rulings  Rulings
	admits   map[ID][]Record // admissions by issuer
	admitted map[ID][]Record // admissions by subject
	revoked  map[ID][]Record // revocations that are not held, by subject
	signed   map[ID][]Record // revocations that are not held, by issuer
	out      map[ID]bool
	kept     map[RecordHash]bool
	reached  map[ID]bool
	next     []ID // reachable keys that have not been visited yet
}

// newFold indexes the records of s. Every issuer in a set is a known key.
func newFold(s *RecordSet, rulings Rulings) *fold {
	f := &fold{
		set: s, rulings: rulings,
		admits: map[ID][]Record{}, admitted: map[ID][]Record{},
		revoked: map[ID][]Record{}, signed: map[ID][]Record{},
		out: map[ID]bool{}, kept: map[RecordHash]bool{}, reached: map[ID]bool{},
	}
	for _, h := range s.sorted {
		r := s.records[h]
		switch b := r.body.(type) {
		case AdmitBody:
			f.admits[r.id] = append(f.admits[r.id], r)
			f.admitted[b.Subject] = append(f.admitted[b.Subject], r)
		case RevokeBody:
			if !rulings.holds(h) {
				f.revoked[b.Subject] = append(f.revoked[b.Subject], r)
				f.signed[r.id] = append(f.signed[r.id], r)
			}
		}
	}
	return f
}

// markRevoked records the revoked keys in f.out.
func (f *fold) markRevoked() {
	for id := range f.revoked {
		f.out[id] = !f.rulings.keeps(id)
	}
}

// markReachable records the reachable keys in f.reached and the preserved admissions in
// f.kept. Both sets only grow, so the order of traversal does not matter.
func (f *fold) markReachable() {
	f.keepVouched()
	f.add(f.set.founder)
	for id := range f.set.known {
		if f.rulings.keeps(id) {
			f.add(id)
		}
	}
	for len(f.next) > 0 {
		id := f.next[len(f.next)-1]
		f.next = f.next[:len(f.next)-1]
		f.visit(id)
	}
}

// keepVouched preserves the admissions listed in vouched and approved revocations,
// which apply even if their issuer is unreachable.
func (f *fold) keepVouched() {
	for _, rs := range f.revoked {
		for _, r := range rs {
			if f.rulings.vouches(r.hash) {
				f.keep(r)
			}
		}
	}
}

// add marks id as reachable and queues it for a visit.
func (f *fold) add(id ID) {
	if !id.IsZero() && !f.reached[id] {
		f.reached[id] = true
		f.next = append(f.next, id)
	}
}

// visit applies the admissions and the Keeps lists signed by the reachable key id.
func (f *fold) visit(id ID) {
	for _, r := range f.admits[id] {
		f.applyAdmission(r)
	}
	for _, r := range f.signed[id] {
		f.keep(r)
	}
}

// applyAdmission marks the subject of r as reachable if the admission is effective.
func (f *fold) applyAdmission(r Record) {
	if b, ok := r.body.(AdmitBody); ok && f.isEffective(r) {
		f.add(b.Subject)
	}
}

// isEffective reports whether the admission r makes its subject reachable.
func (f *fold) isEffective(r Record) bool {
	return f.reached[r.id] && (!f.out[r.id] || f.kept[r.hash])
}

// keep preserves the admissions that revoke lists, if the revoked key signed them.
func (f *fold) keep(revoke Record) {
	b, ok := revoke.body.(RevokeBody)
	if !ok {
		return
	}
	selfRevocation := b.Subject == revoke.id
	if selfRevocation && f.removedByOthers(b.Subject) {
		return
	}
	for _, h := range b.Keeps {
		if r := f.set.records[h]; r.Kind() == Admit && r.id == b.Subject {
			f.kept[h] = true
			f.applyAdmission(r)
		}
	}
}

// removedByOthers reports whether a key other than id has revoked id.
func (f *fold) removedByOthers(id ID) bool {
	return slices.ContainsFunc(f.revoked[id], func(r Record) bool { return r.id != id })
}
