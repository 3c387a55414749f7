package member

import (
	"maps"
	"slices"

	"btrmesh/certs"
	"btrmesh/state"
)

// Remove permanently removes appliances from the mesh, each for its reason. Members
// that they admitted remain unless they are also listed.
func (r *Registry) Remove(reasons map[certs.ID]certs.Reason) error {
	gone := slices.SortedFunc(maps.Keys(reasons), certs.ID.Compare)
	var signed []certs.Record
	for _, id := range gone {
		records, err := r.cfg.Identity.Revoke(r.Snapshot().Mesh, id, reasons[id], r.Snapshot().keptOf(id, gone), r.cfg.Now())
		if err != nil {
			return err
		}
		signed = append(signed, records...)
	}
	return r.change(r.me, func(_ *state.Tx, next *Snapshot) error {
		for _, id := range gone {
			delete(next.rulings, id) // undo any earlier Keep
		}
		for _, rec := range signed {
			next.rulings[rec.Hash()] = certs.Approved
		}
		_, err := next.records.Add(signed...)
		return err
	})
}

// keptOf returns the admissions issued by id that remain valid after its removal.
func (s *Snapshot) keptOf(id certs.ID, gone []certs.ID) []certs.RecordHash {
	var keeps []certs.RecordHash
	for _, r := range certs.Admitted(s.records, id) {
		if b, ok := r.Admit(); ok && !slices.Contains(gone, b.Subject) {
			keeps = append(keeps, r.Hash())
		}
	}
	return keeps
}

// Keep keeps an appliance as a member locally, overriding past and future removals by other members.
func (r *Registry) Keep(id certs.ID) error {
	return r.change(r.me, func(_ *state.Tx, next *Snapshot) error {
		next.rulings[id] = certs.Kept
		return nil
	})
}

// Keeps reports whether the local operator chose to keep an appliance as a member.
func (s *Snapshot) Keeps(id certs.ID) bool { return s.rulings[id] == certs.Kept }

// Held lists the removals that await the local operator's decision; see [certs.Brake].
func (s *Snapshot) Held() []certs.Record {
	var list []certs.Record
	for _, h := range s.records.Hashes() {
		r, _ := s.records.Get(h)
		if b, ok := r.Revoke(); ok && s.rulings[h] == certs.Held && s.Has(b.Subject) && !s.Keeps(b.Subject) {
			list = append(list, r)
		}
	}
	return list
}
