package gossip

import (
	"context"
	"log/slog"
	"net"

	"btrmesh/certs"
)

// Network reaches members by ID. All methods are called concurrently.
type Network interface {
	// SendPacket sends a copy of b, which is at most MaxPacket bytes. It never blocks. The
	// packet may be lost, duplicated or delayed.
	SendPacket(to certs.ID, b []byte)
	// OpenGossip opens a stream, dialling if needed. The peer passes its end to
	// [Gossip.Stream]. ctx applies only to opening the stream, and the caller must close
	// it.
	OpenGossip(ctx context.Context, to certs.ID) (net.Conn, error)
	// SyncRecords exchanges all records with a member whose digest differs from ours.
	SyncRecords(ctx context.Context, with certs.ID) error
}

// Records is the set of signed membership records of this appliance. All
// methods are called concurrently, and with no lock of this package held.
type Records interface {
	// Digest returns a hash of the set; equal sets have equal digests. It is called for
	// every probe acknowledgement, so it must be cheap and must not block.
	Digest() [32]byte
	// Merge verifies the records in raw, durably stores and applies the new ones, and
	// passes those to [Gossip.Broadcast]. The same record arrives many times. from is the
	// zero ID, because other members may have relayed the records.
	Merge(ctx context.Context, from certs.ID, raw [][]byte) error
}

// Config configures a Gossip. Fields are required unless noted, and all functions are called
// concurrently. Members and the Network methods are called with no lock held; the other
// functions may be called while memberlist holds a lock.
type Config struct {
	Self certs.ID
	// Mesh returns the mesh that Self currently belongs to. A prefix of this ID separates
	// the traffic of different meshes.
	Mesh func() certs.MeshID
	// Members returns all other members, whether or not they are reachable.
	Members func() []certs.Member
	// IsMember reports whether an ID belongs to the mesh. It must not block or call
	// methods of the Gossip.
	IsMember func(certs.ID) bool
	Network  Network
	Records  Records
	// Changed is called when a member becomes reachable or unreachable. It must not block
	// or call methods of the Gossip.
	Changed func(id certs.ID, answers bool)
	Log     *slog.Logger
	// Random returns a number in [0,1), used to add jitter to retries.
	Random func() float64

	// IsStarved reports whether this appliance is too slow to notice answers in time. It then probes nobody, so that it
	// accuses nobody. It may be nil.
	IsStarved func() bool
	// IsOnline reports whether there is other evidence that a member is reachable. It may be nil.
	IsOnline func(certs.ID) bool
}

func (c Config) isStarved() bool { return c.IsStarved != nil && c.IsStarved() }
