package certs

import (
	"maps"
	"slices"
)

// Brake guards against mass revocation. Call it before adding batch to the set; it
// returns local overrides for the batch's revocations.
//
// If an issuer would remove more than half of the members, all of its new revocations
// are marked [Held]. Its earlier revocations, applied or held, count towards the limit,
// so many small batches achieve no more than one large one. Members that are removed
// only because their sponsor is removed count too. Approved revocations and members
// that leave do not count, and nothing is held if the set has no members. A member's
// revocation that is not held and preserves at least one admission is marked [Vouched].
//
// Two rules stop an issuer from evading the limit by admitting more keys:
//   - A key admitted only by removed keys counts as the nearest of those keys.
//   - Any key other than the founder's forms a group with the keys whose admission
//     depends on it. The group may not remove more than half of the members that do not
//     depend on that key.
//
// The caller should mark this appliance's own revocations [Approved] first, and pass
// records that arrived together as one batch. Arrival order determines which side of a
// conflict is held, so appliances can disagree until an operator decides.
func Brake(before *RecordSet, batch []Record, rulings Rulings) Rulings {
	if !slices.ContainsFunc(batch, func(r Record) bool { return r.Kind() == Revoke }) {
		return nil
	}
	g := newRevocationGuard(before, batch, rulings)
	if len(g.base) == 0 {
		return nil
	}
	// The first pass groups issuers as if no new revocation applied. Later passes apply
	// those that are not held, which regroups issuers whose sponsor is removed.
	g.holdExcessive(g.isFresh)
	for g.holdExcessive(g.held) {
	}
	overrides := Rulings{}
	for _, r := range g.fresh {
		body, ok := r.body.(RevokeBody)
		switch {
		case g.held[r.hash]:
			overrides[r.hash] = Held
		case ok && len(body.Keeps) > 0 && g.base[r.id]:
			overrides[r.hash] = Vouched
		}
	}
	return overrides
}

// revocationGuard holds the state of one call to Brake.
type revocationGuard struct {
	set     *RecordSet // includes the batch
	rulings Rulings
	base    map[ID]bool         // members before the batch
	fresh   []Record            // new, unapproved revocations in the batch
	isFresh map[RecordHash]bool // hashes of the records in fresh
	held    map[RecordHash]bool // the subset of fresh held so far
	leaves  map[ID]bool         // keys that revoke themselves
}

func newRevocationGuard(before *RecordSet, batch []Record, rulings Rulings) *revocationGuard {
	g := &revocationGuard{
		set: before.Clone(), rulings: rulings, base: before.members(rulings),
		isFresh: map[RecordHash]bool{}, held: map[RecordHash]bool{}, leaves: map[ID]bool{},
	}
	added, _ := g.set.Add(batch...) // the caller gets these errors when it adds the batch itself
	for _, r := range added {
		if r.Kind() == Revoke && rulings[r.hash] != Approved {
			g.fresh = append(g.fresh, r)
			g.isFresh[r.hash] = true
		}
	}
	for _, r := range g.set.records {
		if body, ok := r.body.(RevokeBody); ok && body.Subject == r.id {
			g.leaves[r.id] = true
		}
	}
	return g
}

// holdExcessive holds the new revocations of every issuer group that exceeds the limit,
// and reports whether it held any. The revocations in without are ignored when forming
// the groups.
func (g *revocationGuard) holdExcessive(without map[RecordHash]bool) bool {
	heldAny := false
	for _, group := range g.issuerGroups(without) {
		if signed := g.unheldRevocations(group); len(signed) > 0 && g.removesMajority(group) {
			for _, h := range signed {
				g.held[h] = true
			}
			heldAny = true
		}
	}
	return heldAny
}

// unheldRevocations returns the group's new revocations that are not yet held.
func (g *revocationGuard) unheldRevocations(group issuerGroup) []RecordHash {
	var hashes []RecordHash
	for _, r := range g.fresh {
		if group.keys[r.id] && !g.held[r.hash] {
			hashes = append(hashes, r.hash)
		}
	}
	return hashes
}

// removesMajority reports whether the group's revocations would remove more than half
// of the members. The group's dependants are ignored, and a member that leaves does not
// count as removed.
func (g *revocationGuard) removesMajority(group issuerGroup) bool {
	members, lost := 0, 0
	without := g.members(group.keys, func(RecordHash) bool { return false })
	withAll := g.members(group.keys, func(RecordHash) bool { return true })
	// A revocation that stays held preserves no admission, so this can be the smaller set.
	withUnheld := g.members(group.keys, func(h RecordHash) bool { return !g.rulings.holds(h) })
	for id := range without {
		if group.dependants[id] {
			continue
		}
		members++
		if stays := withAll[id] && withUnheld[id]; !stays && !g.leaves[id] {
			lost++
		}
	}
	return 2*lost > members
}

// members returns the members that result from those revocations signed by keys
// for which applies returns true. Approved revocations always apply. New revocations
// by other issuers are ignored, so that two issuers revoking the same members cannot
// mask each other.
func (g *revocationGuard) members(keys map[ID]bool, applies func(RecordHash) bool) map[ID]bool {
	rulings := g.rulings.With(nil)
	for _, h := range g.set.sorted {
		r := g.set.records[h]
		if r.Kind() != Revoke || rulings[h] == Approved {
			continue
		}
		held := rulings[h] == Held || g.isFresh[h]
		if keys[r.id] {
			held = !applies(h)
		}
		switch {
		case held:
			rulings[h] = Held
		case g.base[r.id]:
			rulings[h] = Vouched
		case rulings[h] == Held:
			delete(rulings, h)
		}
	}
	return g.set.members(rulings)
}

// members returns the IDs of the members that Fold would compute.
func (s *RecordSet) members(rulings Rulings) map[ID]bool {
	f := newFold(s, rulings)
	f.markRevoked()
	f.markReachable()
	maps.DeleteFunc(f.reached, func(id ID, _ bool) bool { return f.out[id] })
	return f.reached
}
