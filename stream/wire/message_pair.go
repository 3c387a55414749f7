package wire

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"btrmesh/certs"
)

// Join redeems an invite: joiner → inviter, on a pairing connection, <= 4 KiB.
type Join struct {
	Protocol Range     `cbor:"1,keyasint"`
	InviteID bytes5    `cbor:"2,keyasint"`
	Hello    JoinHello `cbor:"3,keyasint"`
	Proof    bytes32   `cbor:"4,keyasint"` // certs.ProofKey.Joiner
}

// JoinHello is how a joiner introduces itself.
type JoinHello struct {
	Name    string  `cbor:"1,keyasint"`
	Version string  `cbor:"2,keyasint"`
	Mesh    bytes32 `cbor:"5,keyasint"` // the joiner's current mesh, or zero
	Members int     `cbor:"6,keyasint"` // of that mesh, the joiner included
}

// JoinRequest is the input to the inviter's handler: the joiner's message and the identity that the
// connection authenticated.
type JoinRequest struct {
	JoinHello
	Peer     certs.ID          // proven by the handshake
	Key      ed25519.PublicKey // Peer is the hash of this key
	Remote   netip.AddrPort    // the joiner's address
	OverTCP  bool              // Remote is a temporary port or a gateway, so it cannot be dialled
	InviteID bytes5
	Exporter []byte  // certs.ExportPairing of this connection
	Proof    bytes32 // to be compared with certs.ProofKey.Joiner
}

// JoinAnswer accepts a joiner: inviter → joiner, <= 32 KiB. The records follow
// it as pages.
type JoinAnswer struct {
	Peer      certs.ID  `cbor:"-"` // the inviter, proven by the handshake
	Via       certs.ID  `cbor:"-"` // the gateway that carried the pairing; zero if it was direct
	Name      string    `cbor:"1,keyasint"`
	Version   string    `cbor:"2,keyasint"`
	Proof     bytes32   `cbor:"3,keyasint"`           // certs.ProofKey.Inviter
	Time      time.Time `cbor:"5,keyasint"`           // the inviter's wall clock
	Granted   []string  `cbor:"6,keyasint"`           // pools the joiner may write into, <= 64
	Admission []byte    `cbor:"8,keyasint"`           // signed by the inviter, the joiner's consent missing; <= 1 KiB
	Records   [][]byte  `cbor:"-"`                    // all membership records; each <= 1 KiB, <= 4 MiB in total
	Held      []bytes32 `cbor:"9,keyasint"`           // removals in Records that are not yet in effect, <= 256
	Vouched   []bytes32 `cbor:"10,keyasint"`          // removals among them that came from members, <= 256
	Replaces  certs.ID  `cbor:"11,keyasint,omitzero"` // the lost appliance that the joiner succeeds
}

// Stored says that the joiner has made its new membership durable: joiner →
// inviter, <= 128 B.
type Stored struct {
	Consent []byte `cbor:"1,keyasint"` // the joiner's signature over the admission: 64 bytes, or none
}

// Confirmed reports that the inviter has also stored the membership (inviter → joiner).
type Confirmed struct{}

func (Join) frameType() frameType       { return typeJoin }
func (JoinAnswer) frameType() frameType { return typeJoined }
func (Stored) frameType() frameType     { return typeStored }
func (Confirmed) frameType() frameType  { return typeConfirmed }

// Check validates the decoded fields.
func (j Join) Check() error {
	if j.Hello.Members < 0 {
		return fmt.Errorf("%d members", j.Hello.Members)
	}
	return checkNames(j.Hello.Name, j.Hello.Version)
}

// Check validates the decoded fields.
func (a JoinAnswer) Check() error {
	return errors.Join(checkNames(a.Name, a.Version), checkList(a.Granted, maxListed),
		Within("admission", len(a.Admission), MaxRecord), Within("removals", max(len(a.Held), len(a.Vouched)), maxRulings))
}

// Check validates the decoded fields.
func (s Stored) Check() error {
	if n := len(s.Consent); n != 0 && n != ed25519.SignatureSize {
		return fmt.Errorf("consent of %d bytes", n)
	}
	return nil
}

// Check always returns nil.
func (Confirmed) Check() error { return nil }
