package wire

import (
	"errors"
	"fmt"
	"time"

	"btrmesh/btrfs"
)

// Query is a request from one member to another on a KindQuery stream. The reply is an Answer or a
// Refusal.
type Query struct {
	Kind uint8  `cbor:"1,keyasint"`
	Body []byte `cbor:"2,keyasint"` // CBOR, <= 60 KiB
}

// The kinds of query.
const (
	QueryInfo      uint8 = 1 // asks for an Info; no body
	QueryStatus    uint8 = 2 // the engine defines the bodies; long answers are paginated
	QueryPing      uint8 = 3 // answered by the Endpoint itself; no bodies
	QueryReturn    uint8 = 4 // requests a snapshot back; a Return, answered by a Returned
	QueryInventory uint8 = 5 // an InventoryRequest, answered by an InventoryPage
	QueryGranted   uint8 = 6 // the sender's grants or web URL changed, so its Info is worth asking for; no bodies
	QueryWatch     uint8 = 7 // a WatchRequest, answered by a WatchResult; sent only to members whose reports have a version
	QueryLastRun   uint8 = 8 // a LastRun, answered without a body when the runs have ended
	QueryOwner     uint8 = 9 // the sender's certs.Ownership, answered by the responder's
)

// Answer is the reply to a Query.
type Answer struct {
	Body []byte `cbor:"1,keyasint"` // CBOR, <= 60 KiB
}

// Info is the body of the answer to QueryInfo.
type Info struct {
	Name      string     `cbor:"1,keyasint"`
	Version   string     `cbor:"2,keyasint"`
	Protocol  Range      `cbor:"3,keyasint"`
	Time      time.Time  `cbor:"4,keyasint"` // the responder's wall clock
	ServiceOn bool       `cbor:"5,keyasint"`
	Pools     []PoolInfo `cbor:"6,keyasint"`            // <= 64
	Machines  []Machine  `cbor:"7,keyasint"`            // set if several machines use the requester's key; <= 64
	Site      string     `cbor:"20,keyasint,omitempty"` // the responder's location
	WebURL    string     `cbor:"21,keyasint,omitempty"` // of its web UI; the requester ignores a malformed one
}

// Machine identifies one daemon process among several that may share a key.
type Machine struct {
	Instance Bytes16 `cbor:"1,keyasint"` // as in Link
	Address  string  `cbor:"2,keyasint"` // host:port
}

// PoolInfo describes one of the responder's pools.
type PoolInfo struct {
	Name     string     `cbor:"1,keyasint"`
	UUID     btrfs.UUID `cbor:"2,keyasint"`
	Size     uint64     `cbor:"3,keyasint"` // bytes
	Free     uint64     `cbor:"4,keyasint"` // bytes
	Profile  string     `cbor:"5,keyasint"` // of the data: single, raid1, …
	ReadOnly bool       `cbor:"6,keyasint"`
	Grant    GrantInfo  `cbor:"7,keyasint"`
	Problem  string     `cbor:"8,keyasint,omitempty"` // why the pool is unusable; empty if usable
}

// GrantInfo describes the requester's access to a pool.
type GrantInfo struct {
	Granted bool     `cbor:"1,keyasint"`
	Quota   uint64   `cbor:"2,keyasint"` // bytes, 0: none
	Used    uint64   `cbor:"3,keyasint"` // bytes
	Shares  []string `cbor:"4,keyasint"` // <= 64; empty: any

	Promoted []btrfs.UUID `cbor:"5,keyasint,omitempty"` // the requester's shares whose replicas were promoted

	Nested bool `cbor:"6,keyasint,omitzero"` // Shares include the subvolumes inside them
	ForAll bool `cbor:"7,keyasint,omitzero"` // the grant is for all members
}

func (Query) frameType() frameType  { return typeQuery }
func (Answer) frameType() frameType { return typeAnswer }

// Check validates the decoded fields.
func (q Query) Check() error { return Within("body", len(q.Body), maxBody) }

// Check validates the decoded fields.
func (a Answer) Check() error { return Within("body", len(a.Body), maxBody) }

// Check validates the decoded fields.
func (i Info) Check() error {
	return errors.Join(checkNames(i.Name, i.Version), Within("pools", len(i.Pools), maxListed),
		Within("machines", len(i.Machines), maxListed))
}

// content is the decoded body of a Query or an Answer, such as Info.
type content interface{ Check() error }

// BodyOf encodes c. It fails if that exceeds 60 KiB.
func BodyOf(c content) ([]byte, error) {
	body, err := encode(c)
	return body, errors.Join(err, c.Check(), Within("body", len(body), maxBody))
}

// ParseBody decodes a body. The error wraps ErrBadStream.
func ParseBody[T content](body []byte) (c T, err error) {
	if err = decode(body, &c); err == nil {
		err = c.Check()
	}
	if err != nil {
		err = fmt.Errorf("decode %T: %w: %w", c, ErrBadStream, err)
	}
	return c, err
}
