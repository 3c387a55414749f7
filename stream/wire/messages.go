package wire

import (
	"errors"
	"fmt"
)

// Every stream begins with two bytes, StreamMark and stream kind. A
// bidirectional one, but for the gossip's, goes on in frames (frame.go). A message is one CBOR map
// with integer keys; a key that is not known is ignored, a missing one is the
// zero value. None is longer than MaxFrame.
//
// Appliances are upgraded one after the other, so each release speaks the protocol of the one
// before as well: both sides of a connection tell in hello which they know, and it lasts if they
// have one in common. What cannot be told by a key more needs a new version; the two then keep to
// the older one. testdata holds what each version that is spoken looks like.
//
// A run, on a stream of kind session (the source leads, whoever dialled):
//
//	source  offer
//	target  have                 or refused
//	source  begin                if it says unchanged, committed follows
//	target  progress{applied 0}  go, or refused
//	source  chunks on data connections (chunk.go)
//	target  progress             once a second and soon after chunks
//	source  end                  chunks may still be on their way, or be repeated
//	target  committed            or refused
//
// Either side may send abort at any time. Both close their direction last.
//
// Pairing, on a stream of kind pair:
//
//	joiner   join
//	inviter  joined, records…    or refused
//	joiner   stored
//	inviter  confirmed           or refused
//
// What begins a control connection is told in stream/sync.go.

// StreamMark is the first byte of a stream in every protocol after 1.
const StreamMark = 2

// StreamKind is the second byte of a stream.
type StreamKind uint8

const (
	KindSession StreamKind = 1  // bidirectional: one run
	KindQuery   StreamKind = 2  // bidirectional: one question
	KindLane    StreamKind = 3  // unidirectional: chunks of one run
	KindPair    StreamKind = 4  // bidirectional: one invite, pairing connections only
	KindGreet   StreamKind = 5  // bidirectional: first on a mesh connection, once
	KindPacket  StreamKind = 6  // unidirectional: one packet too large for a datagram
	KindGossip  StreamKind = 7  // bidirectional: bytes of the gossip
	KindSink    StreamKind = 9  // bidirectional: bytes to be thrown away (sink.go), on a connection of its own
	KindRecords StreamKind = 8  // bidirectional: one exchange of membership records (sync.go)
	KindTunnel  StreamKind = 10 // TCP alone: packets of one mesh connection (tunnel.go)
	KindDigest  StreamKind = 11 // bidirectional: what a snapshot holds (message_digest.go)
)

// Bounds of message fields.
const (
	maxName     = 255      // bytes of a name, version or address
	maxPath     = 4096     // bytes of a path
	maxPosition = 128      // bytes of a position in a send stream
	maxBody     = 60 << 10 // bytes of a query's or answer's body
	maxListed   = 64       // addresses, pools, shares in one message
	maxRulings  = 256      // removals of one standing in one joined
)

// Message is what a frame carries. check refuses what decoding lets pass.
type Message interface {
	frameType() frameType
	Check() error
}

// Hello makes a connection a control connection: both sides send one on a stream of kind greet,
// the dialler first, <= 600 B. Two instances under one key are two machines: a copied disk.
type Hello struct {
	Protocol Range   `cbor:"1,keyasint"`
	Name     string  `cbor:"2,keyasint"` // the sender's appliance name, a label
	Version  string  `cbor:"3,keyasint"` // of the sender's software
	Instance Bytes16 `cbor:"5,keyasint"` // random, of this start of the sender's daemon
	Digest   bytes32 `cbor:"7,keyasint"` // of the sender's records, when greeting
}

func (Hello) frameType() frameType { return typeHello }

func (h Hello) Check() error { return checkNames(h.Name, h.Version) }

func checkNames(names ...string) error {
	for _, n := range names {
		if err := Within("name", len(n), maxName); err != nil {
			return err
		}
	}
	return nil
}

func checkList(names []string, most int) error {
	return errors.Join(Within("list", len(names), most), checkNames(names...))
}

func Within(what string, n, most int) error {
	if n > most {
		return fmt.Errorf("%s of %d, at most %d", what, n, most)
	}
	return nil
}

func named(what, name string) error {
	if name == "" {
		return fmt.Errorf("no %s", what)
	}
	return nil
}

func notNegative(n int64) error {
	if n < 0 {
		return fmt.Errorf("%d bytes", n)
	}
	return nil
}

// LaneHeader is what a data connection of a run begins with, a unidirectional stream or a connection
// over TCP:
//
//	u8 StreamMark, u8 kind = lane, token [16]
//
// and goes on as package transfer has it.
func LaneHeader(token Bytes16) []byte { return append([]byte{StreamMark, byte(KindLane)}, token[:]...) }
