package certs

import (
	"maps"
	"slices"
)

// issuerGroup is a set of keys that [Brake] treats as a single issuer.
type issuerGroup struct {
	leader     ID
	keys       map[ID]bool
	dependants map[ID]bool // excluded from both the removed count and the total
}

// issuerGroups returns the groups to which a new revocation may be attributed. There is
// one for each issuer's representative. There is also one for each issuer and each
// direct or indirect sponsor, except the founder, together with its dependants. The
// batch is treated as applied, except for the revocations in without. Equal sets
// produce the same order.
func (g *revocationGuard) issuerGroups(without map[RecordHash]bool) []issuerGroup {
	f := g.fold(without)
	reps := f.representatives()
	issuers, leaders := map[ID]bool{}, map[ID]bool{}
	for _, r := range g.fresh {
		issuers[reps[r.id]] = true
		f.ancestors(r.id, leaders)
	}
	var all []issuerGroup
	for _, id := range slices.SortedFunc(maps.Keys(issuers), ID.Compare) {
		all = append(all, issuerGroup{leader: id, keys: representedBy(id, reps)})
	}
	for _, id := range slices.SortedFunc(maps.Keys(leaders), ID.Compare) {
		all = append(all, f.groupWithDependants(id))
	}
	return all
}

// fold evaluates the set with the batch applied, except for the revocations in without.
func (g *revocationGuard) fold(without map[RecordHash]bool) *fold {
	rulings := g.rulings.With(nil)
	for _, r := range g.fresh {
		switch {
		case without[r.hash]:
			rulings[r.hash] = Held
		case g.base[r.id]:
			rulings[r.hash] = Vouched
		}
	}
	f := newFold(g.set, rulings)
	f.markRevoked()
	f.markReachable()
	return f
}

// representatives maps each known key to the key that its revocations are attributed
// to. A reachable key represents itself. Any other key is represented by the nearest
// reachable key in its chain of sponsors, which is always revoked.
func (f *fold) representatives() map[ID]ID {
	reps := make(map[ID]ID, len(f.set.known))
	queue := slices.SortedFunc(maps.Keys(f.reached), ID.Compare)
	for _, id := range queue {
		reps[id] = id
	}
	for ; len(queue) > 0; queue = queue[1:] {
		for _, r := range f.admits[queue[0]] {
			b, ok := r.body.(AdmitBody)
			if _, has := reps[b.Subject]; ok && !has {
				reps[b.Subject] = reps[r.id]
				queue = append(queue, b.Subject)
			}
		}
	}
	return reps
}

// representedBy returns the keys whose representative is leader.
func representedBy(leader ID, reps map[ID]ID) map[ID]bool {
	keys := map[ID]bool{}
	for id, rep := range reps {
		if rep == leader {
			keys[id] = true
		}
	}
	return keys
}

// ancestors adds id and its direct and indirect sponsors, except the founder, to found.
func (f *fold) ancestors(id ID, found map[ID]bool) {
	if id == f.set.founder || found[id] {
		return
	}
	found[id] = true
	for _, r := range f.admitted[id] {
		f.ancestors(r.id, found)
	}
}

// groupWithDependants returns the group of id and the keys whose every chain of
// admissions from the founder passes through id.
func (f *fold) groupWithDependants(id ID) issuerGroup {
	independent := map[ID]bool{f.set.founder: true}
	for queue := []ID{f.set.founder}; len(queue) > 0; queue = queue[1:] {
		for _, r := range f.admits[queue[0]] {
			b, ok := r.body.(AdmitBody)
			if ok && r.id != id && !independent[b.Subject] {
				independent[b.Subject] = true
				queue = append(queue, b.Subject)
			}
		}
	}
	keys := map[ID]bool{id: true}
	dependants := map[ID]bool{}
	for known := range f.set.known {
		if !independent[known] {
			keys[known], dependants[known] = true, true
		}
	}
	delete(dependants, id) // id itself counts towards the total
	return issuerGroup{leader: id, keys: keys, dependants: dependants}
}
