package wire

import (
	"errors"
	"fmt"
)

// Every stream begins with two bytes, StreamMark and the StreamKind. Bidirectional streams other
// than gossip and the owner's continue with frames (see frame.go). A message is a CBOR map with integer keys, at
// most maxFrame bytes long. Unknown keys are ignored and missing keys decode as zero.
//
// Appliances are upgraded one at a time, so each release also supports the previous release's
// protocol. Both sides announce their versions in Hello and stay connected if the ranges overlap,
// unless one of them IsTooOld. A change that a new key cannot express needs a new version; mixed
// pairs then use the older one.
// testdata has sample messages for every supported version.
//
// A run uses a KindSession stream. The source leads, regardless of which side dialled:
//
//	source  offer
//	target  more pins            while the last page of pins says that there are more
//	source  pins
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
// Package stream describes how a control connection begins.

// StreamMark is the first byte of a stream in every protocol after 1.
const StreamMark = 2

// StreamKind is the second byte of a stream.
type StreamKind uint8

// Stream kinds.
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
	KindDigest  StreamKind = 11 // bidirectional: snapshot digests (message_digest.go)
	KindFiles   StreamKind = 12 // bidirectional: files of a replica (message_files.go)
	KindPunch   StreamKind = 13 // through a gateway alone: the addresses for a direct connection (punch.go)
	KindOwner   StreamKind = 14 // bidirectional: TLS between the owner's key and the appliance
)

// Bounds of message fields.
const (
	maxName     = 255      // bytes of a name, version or address
	maxVersion  = 64       // bytes of a version in an error
	maxPath     = 4096     // bytes of a path
	maxPosition = 128      // bytes of a position in a send stream
	maxBody     = 60 << 10 // bytes of a query's or answer's body
	maxListed   = 64       // addresses, pools, shares in one message
	maxRulings  = 256      // held or vouched removals in one JoinAnswer
)

// Message is the content of a frame. Check rejects values that decode but are invalid.
type Message interface {
	frameType() frameType
	Check() error
}

// Hello establishes a control connection (<= 600 B). Both sides send one on a KindGreet stream, the
// dialler first. Two instances with the same key indicate a cloned disk.
type Hello struct {
	Protocol Range   `cbor:"1,keyasint"`
	Name     string  `cbor:"2,keyasint"` // the sender's appliance name, a label
	Version  string  `cbor:"3,keyasint"` // of the sender's software
	Instance Bytes16 `cbor:"5,keyasint"` // random ID of the sender's daemon process
	Digest   bytes32 `cbor:"7,keyasint"` // of the sender's records, when greeting
}

func (Hello) frameType() frameType { return typeHello }

// Check validates the decoded fields.
func (h Hello) Check() error { return checkNames(h.Name, h.Version) }

func checkNames(names ...string) error {
	for _, n := range names {
		if err := Within("name", len(n), maxName); err != nil {
			return err
		}
	}
	return nil
}

func checkList(names []string, limit int) error {
	return errors.Join(Within("list", len(names), limit), checkNames(names...))
}

// Within returns an error naming the field if its size n exceeds limit.
func Within(what string, n, limit int) error {
	if n > limit {
		return fmt.Errorf("%s of %d, at most %d", what, n, limit)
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

// LaneHeader returns the first bytes of a data connection, which is a unidirectional stream or a
// TCP connection:
//
//	u8 StreamMark, u8 kind = lane, token [16]
//
// Package transfer defines the data that follows.
func LaneHeader(token Bytes16) []byte { return append([]byte{StreamMark, byte(KindLane)}, token[:]...) }
