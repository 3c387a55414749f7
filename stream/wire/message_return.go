package wire

import "btrmesh/btrfs"

// Return is the body of QueryReturn: the source asks its target to send back what it has
// of a share. The target answers when it is going to.
type Return struct {
	Share    string `cbor:"1,keyasint"`           // as in Offer
	Snapshot string `cbor:"2,keyasint"`           // its name, 20261123T100000Z; empty: the newest
	Pool     string `cbor:"3,keyasint"`           // of the asker, into which it comes
	From     string `cbor:"4,keyasint,omitempty"` // the pool of the target that holds the replica; empty: any
}

// Returned is the body of the answer.
type Returned struct {
	Snapshot btrfs.UUID `cbor:"1,keyasint"` // as in Begin
	Share    string     `cbor:"2,keyasint"` // as in the Offer that comes
	Task     string     `cbor:"3,keyasint"` // of the target, that sends it
}

func (r Return) Check() error { return checkNames(r.Share, r.Snapshot, r.Pool, r.From) }

func (r Returned) Check() error { return checkNames(r.Share, r.Task) }
