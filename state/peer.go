package state

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/bandwidth"
)

// Peer holds the addresses and last contact of another appliance, which need not be a member.
type Peer struct {
	ID          certs.ID  `cbor:"1,keyasint,omitzero"`
	Name        string    `cbor:"2,keyasint,omitzero"`
	Paired      time.Time `cbor:"4,keyasint,omitzero"`
	Version     string    `cbor:"6,keyasint,omitzero"`
	LastSeen    time.Time `cbor:"7,keyasint,omitzero"`
	LastAddress string    `cbor:"8,keyasint,omitzero"`
	SetByHand   []string  `cbor:"9,keyasint,omitzero"` // host:port

	Lanes      string `cbor:"10,keyasint,omitzero"` // data transport: "quic", "tcp" or empty for automatic
	LimitBytes int64  `cbor:"11,keyasint,omitzero"` // total wire bytes per second to the peer; 0 for no limit
	// LimitHours says when LimitBytes applies.
	LimitHours bandwidth.Hours `cbor:"12,keyasint,omitzero"`

	Draining bool `cbor:"20,keyasint,omitzero"` // this appliance moves its copies away from the peer
	// Successor is the appliance that the owner chose for the copies of a drained or replaced peer. It may be zero.
	Successor certs.ID `cbor:"21,keyasint,omitzero"`
	// MovedHistories lists the replicas on a drained peer whose history another holder has got.
	MovedHistories []MovedHistory `cbor:"22,keyasint,omitzero"`

	Trust Trust `cbor:"30,keyasint,omitzero"`
	// NamedByRecovery means that tasks and policies name the peer only on the word of a holder, so they
	// imply no trust. It is cleared when the owner names the peer.
	NamedByRecovery bool `cbor:"31,keyasint,omitzero"`
	// PredatesTrust means that the peer was a member under a release without trust, and has not been asked for its
	// grants since.
	PredatesTrust bool `cbor:"32,keyasint,omitzero"`
}

// MovedHistory records that a task's replica has got the history of another. The disks cannot tell, because retention
// then thins only the new one.
type MovedHistory struct {
	Pool    btrfs.UUID `cbor:"1,keyasint,omitzero"` // of the old replica
	Replica string     `cbor:"2,keyasint,omitzero"`
	Newest  btrfs.UUID `cbor:"3,keyasint,omitzero"` // its newest snapshot at the time
	Task    string     `cbor:"4,keyasint,omitzero"`
}

// Limit returns the bandwidth limit for all transfers with the peer.
func (p Peer) Limit() bandwidth.Limit {
	return bandwidth.Limit{BytesPerSecond: p.LimitBytes, Hours: p.LimitHours}
}

// SetLimit changes the result of Limit.
func (p *Peer) SetLimit(limit bandwidth.Limit) {
	p.LimitBytes = limit.BytesPerSecond
	p.LimitHours = limit.Hours
}

// Trust says whether policies and drains may choose a peer to hold this appliance's data.
type Trust uint8

// The values are stored.
const (
	TrustUndecided Trust = iota
	TrustGiven
	TrustWithdrawn // only pairing again or the owner's command gives it back
)

// Peer returns the peer with the given ID and reports whether it exists.
func (tx *Tx) Peer(id certs.ID) (Peer, bool, error) { return get[Peer](tx, keyOf(kindPeer, id[:])) }

// PutPeer adds or replaces a peer. ID must be set.
func (tx *Tx) PutPeer(p Peer) error { return tx.put(p, kindPeer, p.ID[:]) }

// Peers returns all peers by ID. See [Tx] for corrupt entries.
func (tx *Tx) Peers() ([]Peer, error) { return list[Peer](tx, []byte{kindPeer}) }
