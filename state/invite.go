package state

import (
	"time"

	"btrmesh/certs"
)

// Invite is an invitation issued by this appliance. A used invite is kept until it expires, so that
// the joiner can retry and a second joiner can be told which appliance used it.
type Invite struct {
	ID        [5]byte        `cbor:"1,keyasint,omitzero"` // part of its code
	Number    uint64         `cbor:"2,keyasint,omitzero"` // shown to the operator
	Key       certs.ProofKey `cbor:"3,keyasint,omitzero"`
	Created   time.Time      `cbor:"4,keyasint,omitzero"`
	Expires   time.Time      `cbor:"5,keyasint,omitzero"`
	TriesLeft uint8          `cbor:"6,keyasint,omitzero"` // 0 if revoked or after too many wrong attempts
	Grant     Grant          `cbor:"7,keyasint,omitzero"` // given to the joiner if it names a pool
	UsedBy    certs.ID       `cbor:"8,keyasint,omitzero"` // zero while unused
	UsedAt    time.Time      `cbor:"9,keyasint,omitzero"`
	UsedFrom  string         `cbor:"10,keyasint,omitzero"` // address
	Admission []byte         `cbor:"11,keyasint,omitzero"` // signed for UsedBy; lacks the joiner's signature
	Replaces  certs.ID       `cbor:"12,keyasint,omitzero"` // the lost appliance whose replicas UsedBy has yet to get
}

// Expired reports whether the invite has expired. If the clock was set back to before Created, the
// invite's age is unknown and it counts as expired.
func (i Invite) Expired(now time.Time) bool {
	return now.Before(i.Created) || !now.Before(i.Expires)
}

// Invite returns the invite with that ID and whether it exists.
func (tx *Tx) Invite(id [5]byte) (Invite, bool, error) {
	return get[Invite](tx, keyOf(kindInvite, id[:]))
}

// PutInvite adds or replaces an invite. ID must be set.
func (tx *Tx) PutInvite(i Invite) error { return tx.put(i, kindInvite, i.ID[:]) }

// Invites returns all invites by ID. See [Tx] for corrupt entries.
func (tx *Tx) Invites() ([]Invite, error) { return list[Invite](tx, []byte{kindInvite}) }

// DeleteInvite deletes an invite if it exists.
func (tx *Tx) DeleteInvite(id [5]byte) error { return tx.drop(keyOf(kindInvite, id[:])) }
