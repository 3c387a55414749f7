package state

import (
	"time"

	"btrmesh/certs"
)

// GuestVersion is the format of the Guest values that this release writes.
const GuestVersion = 1

// Guest is a non-member that may keep a vault on this appliance. Like an AlertChannel, it is stored under the
// appliance's kind and shares no field number with Appliance.
type Guest struct {
	Version    uint32        `cbor:"210,keyasint,omitzero"`
	Name       string        `cbor:"211,keyasint,omitzero"`
	Directory  string        `cbor:"212,keyasint,omitzero"`
	QuotaBytes int64         `cbor:"213,keyasint,omitzero"`
	MinKeep    time.Duration `cbor:"214,keyasint,omitzero"` // of deleted files
	Key        certs.ID      `cbor:"215,keyasint,omitzero"` // derived from its recovery key; zero until it has used its ticket
	Ticket     Ticket        `cbor:"216,keyasint,omitzero"`
	Invited    time.Time     `cbor:"217,keyasint,omitzero"`
	MountPoint string        `cbor:"218,keyasint,omitzero"` // of Directory when it was prepared; may be empty
}

// guestPart follows kindAppliance in the key of a Guest.
const guestPart = 0x12

// Guests lists the guests by name.
func (tx *Tx) Guests() ([]Guest, error) { return list[Guest](tx, []byte{kindAppliance, guestPart}) }

// PutGuest stores a guest.
func (tx *Tx) PutGuest(g Guest) error {
	g.Version = GuestVersion
	return tx.put(g, kindAppliance, []byte{guestPart}, []byte(g.Name))
}

// DeleteGuest deletes a guest, if it exists.
func (tx *Tx) DeleteGuest(name string) error {
	return tx.drop(keyOf(kindAppliance, []byte{guestPart}, []byte(name)))
}
