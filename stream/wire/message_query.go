package wire

import (
	"errors"
	"fmt"
	"time"

	"btrmesh/btrfs"
)

// Query is one question between members, on a stream of kind query: asker →
// asked. The answer is an Answer or a Refusal.
type Query struct {
	Kind uint8  `cbor:"1,keyasint"`
	Body []byte `cbor:"2,keyasint"` // CBOR, <= 60 KiB
}

// The kinds of query.
const (
	QueryInfo      uint8 = 1 // asks for an Info; no body
	QueryStatus    uint8 = 2 // bodies are the engine's; a long answer is asked for page by page
	QueryPing      uint8 = 3 // answered by the Endpoint itself; no bodies
	QueryReturn    uint8 = 4 // asks for a snapshot that the asker sent; a Return, answered by a Returned
	QueryInventory uint8 = 5 // an InventoryRequest, answered by an InventoryPage; older daemons refuse it as unknown
)

// Answer is the reply to a Query: asked → asker.
type Answer struct {
	Body []byte `cbor:"1,keyasint"` // CBOR, <= 60 KiB
}

// Info is the body of the answer to QueryInfo.
type Info struct {
	Name      string     `cbor:"1,keyasint"`
	Version   string     `cbor:"2,keyasint"`
	Protocol  Range      `cbor:"3,keyasint"`
	Time      time.Time  `cbor:"4,keyasint"` // the asked appliance's wall clock
	ServiceOn bool       `cbor:"5,keyasint"`
	Pools     []PoolInfo `cbor:"6,keyasint"` // <= 64
	Machines  []Machine  `cbor:"7,keyasint"` // that use the asker's key, if there are several; <= 64
}

// Machine is one start of a daemon, which others may have the key of.
type Machine struct {
	Instance Bytes16 `cbor:"1,keyasint"` // as in Link
	Address  string  `cbor:"2,keyasint"` // host:port
}

// PoolInfo describes a pool of the asked appliance to the asker.
type PoolInfo struct {
	Name     string     `cbor:"1,keyasint"`
	UUID     btrfs.UUID `cbor:"2,keyasint"`
	Size     uint64     `cbor:"3,keyasint"` // bytes
	Free     uint64     `cbor:"4,keyasint"` // bytes
	Profile  string     `cbor:"5,keyasint"` // of the data: single, raid1, …
	ReadOnly bool       `cbor:"6,keyasint"`
	Grant    GrantInfo  `cbor:"7,keyasint"`
	Problem  string     `cbor:"8,keyasint,omitempty"` // why it cannot be used now; empty: it can
}

// GrantInfo is what the asker may do with a pool.
type GrantInfo struct {
	Granted bool     `cbor:"1,keyasint"`
	Quota   uint64   `cbor:"2,keyasint"` // bytes, 0: none
	Used    uint64   `cbor:"3,keyasint"` // bytes
	Shares  []string `cbor:"4,keyasint"` // <= 64; empty: any

	Promoted []btrfs.UUID `cbor:"5,keyasint,omitempty"` // shares of the asker whose place a replica has taken there
}

func (Query) frameType() frameType  { return typeQuery }
func (Answer) frameType() frameType { return typeAnswer }

func (q Query) Check() error { return Within("body", len(q.Body), maxBody) }

func (a Answer) Check() error { return Within("body", len(a.Body), maxBody) }

func (i Info) Check() error {
	return errors.Join(checkNames(i.Name, i.Version), Within("pools", len(i.Pools), maxListed), Within("machines", len(i.Machines), maxListed))
}

// content is what the body of a Query or an Answer holds: Info, Return or Returned.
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
