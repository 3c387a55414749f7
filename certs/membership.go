package certs

import (
	"crypto/ed25519"
	"time"
)

// Membership is one appliance's view of the members of a mesh, as computed by [Fold].
// It must not be modified and is safe for concurrent reads.
type Membership struct {
	Mesh    MeshID
	Founder ID
	Members map[ID]Member
	// Removed holds every admitted key that is no longer a member, and every revoked key
	// that remains a member through a local override.
	Removed map[ID]Removal
	// Ever holds every key that was ever admitted, including the founder's.
	Ever map[ID]bool
}

// Has reports whether id is a member.
func (m Membership) Has(id ID) bool {
	_, ok := m.Members[id]
	return ok
}

// Member is an appliance that belongs to the mesh.
type Member struct {
	ID         ID
	Key        ed25519.PublicKey
	Name       string    // from the latest description, or else from the admission
	AdmittedBy ID        // zero for the founder
	Admitted   time.Time // by the sponsor's clock, in UTC
	// Description is the member's latest self-description, if HasDescription is true.
	Description    Description
	HasDescription bool
}

// Removal describes why a key lost its membership.
type Removal struct {
	Name   string    // from the latest description, or else from the admission
	By     []ID      // who revoked the key, earliest first; if Fallen is set, the removed members who had admitted it
	Reason Reason    // from the earliest revocation; 0 if there is none
	At     time.Time // time of the earliest revocation by its issuer's clock; zero if there is none
	Fallen bool      // the key is not revoked, but all of its sponsors were removed
	Kept   bool      // the key remains a member through a local override
}
