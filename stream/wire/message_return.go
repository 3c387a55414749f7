package wire

import (
	"btrmesh/btrfs"
	"btrmesh/certs"
)

// Return is the body of QueryReturn, with which a source asks its target to send a snapshot back.
// The target answers once it has accepted the request.
type Return struct {
	Share    string `cbor:"1,keyasint"`           // as in Offer
	Snapshot string `cbor:"2,keyasint"`           // its name, 20261123T100000Z; empty: the newest
	Pool     string `cbor:"3,keyasint"`           // destination pool on the requester
	From     string `cbor:"4,keyasint,omitempty"` // the pool of the target that holds the replica; empty: any

	// Increment allows a parent that the requester has. It is not set if that might be damaged.
	Increment bool `cbor:"5,keyasint,omitempty"`

	Origin btrfs.UUID `cbor:"6,keyasint,omitzero"`  // selects the snapshot instead of its name
	Source certs.ID   `cbor:"7,keyasint,omitzero"`  // the relay that wrote the replica; zero: the requester
	Limit  int64      `cbor:"8,keyasint,omitempty"` // bytes per second on the wire; 0: none

	// IsBin means that Origin is the ID of a bin of deleted files. The offer that follows has it as its ShareUUID.
	IsBin bool `cbor:"9,keyasint,omitempty"`
}

// Returned is the body of the answer to QueryReturn.
type Returned struct {
	Snapshot btrfs.UUID `cbor:"1,keyasint"` // as in Begin
	Share    string     `cbor:"2,keyasint"` // as in the Offer that follows
	Task     string     `cbor:"3,keyasint"` // the target's task that sends the snapshot
}

// Check validates the decoded fields.
func (r Return) Check() error { return checkNames(r.Share, r.Snapshot, r.Pool, r.From) }

// Check validates the decoded fields.
func (r Returned) Check() error { return checkNames(r.Share, r.Task) }

// MaxLastRuns limits the tasks in one LastRun.
const MaxLastRuns = 200

// LastRun is the body of QueryLastRun, with which a target asks its source for the latest changes before a failover.
type LastRun struct {
	Tasks []string `cbor:"1,keyasint"` // that send to the requester
}

// Check validates the decoded fields.
func (r LastRun) Check() error { return checkList(r.Tasks, MaxLastRuns) }
