package certs

import (
	"cmp"
	"maps"
	"slices"
)

// membership returns the result of the fold.
func (f *fold) membership() Membership {
	m := Membership{
		Mesh: f.set.mesh, Founder: f.set.founder,
		Members: map[ID]Member{}, Removed: map[ID]Removal{}, Ever: maps.Clone(f.set.known),
	}
	for id := range f.set.known {
		member := f.reached[id] && !f.out[id]
		if member {
			m.Members[id] = f.member(id)
		}
		if !member || len(f.revoked[id]) > 0 {
			m.Removed[id] = f.removal(id)
		}
	}
	return m
}

// member describes a known key. If it has several effective admissions, the one with
// the earliest timestamp is used.
func (f *fold) member(id ID) Member {
	if id == f.set.founder {
		return f.withDescription(f.founderMember())
	}
	admits := slices.SortedFunc(slices.Values(f.admitted[id]), compareByTime)
	r := admits[0]
	if i := slices.IndexFunc(admits, f.isEffective); i >= 0 {
		r = admits[i]
	}
	b, _ := r.Admit()
	return f.withDescription(Member{ID: id, Key: b.Key, Name: b.Name, AdmittedBy: r.id, Admitted: r.At()})
}

func (f *fold) founderMember() Member {
	r := f.set.records[RecordHash(f.set.mesh)]
	b, _ := r.Genesis()
	return Member{ID: b.Founder, Key: b.Key, Name: b.Name, Admitted: r.At()}
}

// withDescription returns m with its latest self-description, if there is one.
func (f *fold) withDescription(m Member) Member {
	r := f.set.records[f.set.newest[m.ID]]
	m.Description, m.HasDescription = r.Describe()
	if m.HasDescription {
		m.Name = m.Description.Name
	}
	return m
}

// removal describes why a known key is not a member, or would not be one without a
// local override.
func (f *fold) removal(id ID) Removal {
	r := Removal{Name: f.member(id).Name, Kept: f.rulings.keeps(id)}
	revokes := slices.SortedFunc(slices.Values(f.revoked[id]), compareByTime)
	for _, revoke := range revokes {
		r.By = appendUnique(r.By, revoke.id)
	}
	if len(revokes) > 0 {
		b, _ := revokes[0].Revoke()
		r.Reason, r.At = b.Reason, revokes[0].At()
		return r
	}
	r.Fallen, r.By = true, f.sponsors(id)
	return r
}

// sponsors returns the keys that admitted id, earliest first.
func (f *fold) sponsors(id ID) []ID {
	var ids []ID
	for _, r := range slices.SortedFunc(slices.Values(f.admitted[id]), compareByTime) {
		ids = appendUnique(ids, r.id)
	}
	return ids
}

func appendUnique(ids []ID, id ID) []ID {
	if slices.Contains(ids, id) {
		return ids
	}
	return append(ids, id)
}

// compareByTime orders records by timestamp. The order is used only for display.
func compareByTime(a, b Record) int {
	return cmp.Or(cmp.Compare(a.head.At, b.head.At), a.hash.Compare(b.hash))
}
