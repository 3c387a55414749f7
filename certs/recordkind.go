package certs

import "strconv"

// RecordKind is the type of a record. The values appear in signed records and must
// never change. Records of unknown kinds come from later versions; they are stored and
// forwarded but never applied.
type RecordKind uint8

// The kinds of records.
const (
	Genesis  RecordKind = 1 // creates the mesh
	Admit    RecordKind = 2 // adds a key, which must countersign
	Revoke   RecordKind = 3 // removes a key permanently
	Describe RecordKind = 4 // describes the issuer; the latest one applies
)

// String returns the lowercase name of the kind, or "kind-N" if it is unknown.
func (k RecordKind) String() string {
	switch k {
	case Genesis:
		return "genesis"
	case Admit:
		return "admit"
	case Revoke:
		return "revoke"
	case Describe:
		return "describe"
	default:
		return "kind-" + strconv.Itoa(int(k))
	}
}

// Reason explains why an appliance was removed. It is informational and does not affect
// membership. The values appear in signed records and must never change.
type Reason uint8

// The reasons for a removal.
const (
	Left        Reason = 1 // the appliance revoked itself, and still had all its shares
	Removed     Reason = 2 // no longer wanted
	Lost        Reason = 3 // stolen or missing
	Compromised Reason = 4 // its key may have leaked
	Retired     Reason = 5 // no longer wanted, and it still had all its shares
)

// String returns the lowercase name of the reason, or "reason-N" if it is unknown.
func (r Reason) String() string {
	switch r {
	case Left:
		return "left"
	case Removed:
		return "removed"
	case Lost:
		return "lost"
	case Compromised:
		return "compromised"
	case Retired:
		return "retired"
	default:
		return "reason-" + strconv.Itoa(int(r))
	}
}
