package state

import (
	"slices"

	"btrmesh/certs"
)

// Owner records that a local administrator has given this appliance to an owner. The zero value means none.
// It has no secret.
type Owner struct {
	Record certs.Ownership `cbor:"1,keyasint,omitzero"` // it has the version
	Grant  Grant           `cbor:"2,keyasint,omitzero"` // given to the owner's other appliances if it names a pool

	// Welcomed lists the appliances that have had Grant and trust. Each gets them once, so that a later refusal lasts.
	Welcomed []certs.ID `cbor:"3,keyasint,omitzero"`
	// Left lists the endorsed appliances that have since shown another owner, or none.
	Left []certs.ID `cbor:"4,keyasint,omitzero"`
}

// Has reports whether a member is one of the owner's appliances.
func (o Owner) Has(member certs.ID) bool {
	return o.Record.Endorses(member) && !slices.Contains(o.Left, member)
}
