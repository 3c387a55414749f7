package certs

import "maps"

// Ruling is a local override for one revocation or one appliance, set by an operator or
// by [Brake]. It applies only on this appliance, where it takes precedence over all
// records.
type Ruling uint8

// The local overrides. The values are stored and must never change.
const (
	Held     Ruling = 1 // the revocation is ignored until an operator approves it
	Approved Ruling = 2 // an operator approved the revocation; it is never held
	Vouched  Ruling = 3 // the issuer was a member when the revocation arrived
	Kept     Ruling = 4 // the appliance remains a member despite any revocation
)

// Rulings maps a revocation's hash or an appliance's ID to its local override. A nil
// map is empty.
//
// The admissions listed in an approved or vouched revocation remain valid even if the
// issuer's own membership depends on the revoked key.
type Rulings map[[32]byte]Ruling

// With returns a copy of r merged with more. Entries in more take precedence.
func (r Rulings) With(more Rulings) Rulings {
	all := make(Rulings, len(r)+len(more))
	maps.Copy(all, r)
	maps.Copy(all, more)
	return all
}

func (r Rulings) holds(revocation RecordHash) bool { return r[revocation] == Held }

func (r Rulings) keeps(id ID) bool { return r[id] == Kept }

// vouches reports whether the revocation's Keeps list applies regardless of its issuer.
func (r Rulings) vouches(revocation RecordHash) bool {
	return r[revocation] == Approved || r[revocation] == Vouched
}
