package member

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"btrmesh/certs"
)

// Snapshot is this appliance's view of the membership at one moment. It is immutable and can be
// read without a lock.
type Snapshot struct {
	certs.Membership // computed from the records and the rulings

	records *certs.RecordSet
	digest  [32]byte       // of the records
	rulings certs.Rulings  // local overrides of the records
	sorted  []certs.Member // by name
}

// compute derives the digest and membership from the records and local overrides.
func (s *Snapshot) compute() {
	s.digest, s.Membership = s.records.Digest(), certs.Fold(s.records, s.rulings)
	s.sorted = slices.SortedFunc(maps.Values(s.Members), func(a, b certs.Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), a.ID.Compare(b.ID))
	})
}

// clone returns a mutable copy of s. Call compute after changing it.
func (s *Snapshot) clone() *Snapshot {
	return &Snapshot{
		Membership: s.Membership, records: s.records.Clone(), digest: s.digest, rulings: maps.Clone(s.rulings), sorted: s.sorted,
	}
}

// Name returns the name of an appliance, or its short ID if the name is unknown. A removed
// appliance's name gets the short ID as a suffix if another appliance has or had that name, as
// replacement machines often do.
func (s *Snapshot) Name(id certs.ID) string {
	name := cmp.Or(s.Members[id].Name, s.Removed[id].Name)
	if name == "" || s.Has(id) {
		return cmp.Or(name, id.Short())
	}
	for _, other := range slices.Concat(slices.Collect(maps.Keys(s.Members)), slices.Collect(maps.Keys(s.Removed))) {
		if other != id && cmp.Or(s.Members[other].Name, s.Removed[other].Name) == name {
			return name + "-" + id.Short()
		}
	}
	return name
}

// But lists all members except id, sorted by name.
func (s *Snapshot) But(id certs.ID) []certs.Member {
	return slices.DeleteFunc(slices.Clone(s.sorted), func(m certs.Member) bool { return m.ID == id })
}

// AdmittedBy lists the members that id admitted, sorted by name.
func (s *Snapshot) AdmittedBy(id certs.ID) []certs.Member {
	return slices.DeleteFunc(s.But(id), func(m certs.Member) bool { return m.AdmittedBy != id })
}

// Retired returns the former members that still had their shares when they left.
func (s *Snapshot) Retired() (ids []certs.ID) {
	for id, r := range s.Removed {
		if (r.Reason == certs.Left || r.Reason == certs.Retired) && !s.Has(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// WhyOut explains why an appliance is not a member, including who removed it and when.
func (s *Snapshot) WhyOut(id certs.ID) string {
	r, ok := s.Removed[id]
	if !ok || len(r.By) == 0 {
		return "it is not a member"
	}
	why := "removed from the mesh by " + s.Name(r.By[0])
	if r.Fallen {
		why = "removed from the mesh with " + s.Name(r.By[0]) + ", which had admitted it"
	}
	if r.At.IsZero() {
		return why
	}
	return why + " on " + r.At.Format(time.DateOnly)
}
