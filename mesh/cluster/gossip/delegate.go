package gossip

import (
	"bytes"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"btrmesh/certs"
)

// delegate implements memberlist's callbacks, none of which may block. NotifyAlive and
// the event callbacks run under memberlist's node lock, so they must not call back into
// memberlist.
type delegate struct{ *Gossip }

// NotifyMsg implements memberlist.Delegate. It queues a received record for merging, or
// drops it if the queue is full.
func (d *delegate) NotifyMsg(b []byte) {
	select {
	case d.incoming <- bytes.Clone(b):
	default:
	}
}

// GetBroadcasts implements memberlist.Delegate.
func (d *delegate) GetBroadcasts(overhead, limit int) [][]byte {
	return d.outgoing.GetBroadcasts(overhead, limit)
}

// NodeMeta implements memberlist.Delegate. Nodes have no metadata.
func (d *delegate) NodeMeta(int) []byte { return nil }

// LocalState implements memberlist.Delegate. It sends the record digest, so that a
// joining member immediately fetches the records it missed. It includes the sender's ID
// because memberlist does not identify the peer of a state exchange:
//
//	u8 version = 1, sender's ID (32 bytes), digest of its records (32 bytes)
func (d *delegate) LocalState(bool) []byte {
	digest := d.c.Records.Digest()
	return slices.Concat([]byte{userStateVersion}, d.c.Self[:], digest[:])
}

// MergeRemoteState implements memberlist.Delegate.
func (d *delegate) MergeRemoteState(b []byte, _ bool) {
	const id, digest = 1, 1 + len(certs.ID{})
	if len(b) < digest+len(shortDigest{}) || b[0] != userStateVersion {
		return
	}
	if from := certs.ID(b[id:digest]); d.isPeer(from) {
		d.detector.observe(from, shortDigest(b[digest:]), 0)
	}
}

// NotifyAlive implements memberlist.AliveDelegate. It filters every claim that a node
// is alive, including relayed ones, and accepts only well-formed claims about members.
func (d *delegate) NotifyAlive(n *memberlist.Node) error {
	id, ok := d.transport.names.idOf(n.Name)
	isMember := ok && (id == d.c.Self || d.c.IsMember(id))
	hasPlaceholderAddr := n.Addr.Equal(placeholderIP()) && n.Port == placeholderPort
	if isMember && hasPlaceholderAddr && len(n.Meta) <= memberlist.MetaMaxSize {
		return nil
	}
	return errForeign
}

// NotifyJoin, NotifyLeave and NotifyUpdate implement memberlist.EventDelegate.
func (d *delegate) NotifyJoin(n *memberlist.Node)   { d.changed(n, true) }
func (d *delegate) NotifyLeave(n *memberlist.Node)  { d.changed(n, false) }
func (d *delegate) NotifyUpdate(_ *memberlist.Node) {}

func (d *delegate) changed(n *memberlist.Node, answers bool) {
	d.Wake() // if one member is back, others may be too
	if id, ok := d.transport.names.idOf(n.Name); ok && d.isPeer(id) {
		d.c.Changed(id, answers)
	}
}

// AckPayload implements memberlist.PingDelegate.
func (d *delegate) AckPayload() []byte {
	m := d.detector.shortDigest()
	return m[:]
}

// NotifyPingComplete implements memberlist.PingDelegate.
func (d *delegate) NotifyPingComplete(n *memberlist.Node, _ time.Duration, payload []byte) {
	if id, ok := d.transport.names.idOf(n.Name); ok && len(payload) >= len(shortDigest{}) {
		d.detector.observe(id, shortDigest(payload), settleTime)
	}
}
