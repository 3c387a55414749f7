package state

import (
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
)

// Grant lets one peer write replicas into one pool here. There is one for each
// peer and pool.
type Grant struct {
	Peer       certs.ID      `cbor:"1,keyasint,omitzero"`
	Pool       btrfs.UUID    `cbor:"2,keyasint,omitzero"`
	PoolName   string        `cbor:"3,keyasint,omitzero"`
	QuotaBytes uint64        `cbor:"4,keyasint,omitzero"` // 0: none
	Shares     []string      `cbor:"5,keyasint,omitzero"` // empty: all
	MinKeep    time.Duration `cbor:"6,keyasint,omitzero"` // how long each snapshot stays at least, 0: no promise
	Given      time.Time     `cbor:"7,keyasint,omitzero"`
}

// Allows reports whether the grant covers the named share.
func (g Grant) Allows(share string) bool {
	return len(g.Shares) == 0 || slices.Contains(g.Shares, share)
}

// Grant returns what peer may do in pool, false if nothing.
func (tx *Tx) Grant(peer certs.ID, pool btrfs.UUID) (Grant, bool, error) {
	return get[Grant](tx, keyOf(kindGrant, peer[:], pool[:]))
}

// PutGrant adds g or replaces that of the same peer and pool. It fails without
// both.
func (tx *Tx) PutGrant(g Grant) error { return tx.put(g, kindGrant, g.Peer[:], g.Pool[:]) }

// Grants returns all grants by peer, then pool; see Tx for corrupt ones.
func (tx *Tx) Grants() ([]Grant, error) { return list[Grant](tx, []byte{kindGrant}) }

// GrantsTo returns the grants to peer, by pool; see Tx for corrupt ones.
func (tx *Tx) GrantsTo(peer certs.ID) ([]Grant, error) {
	return list[Grant](tx, keyOf(kindGrant, peer[:]))
}

// DeleteGrant takes the permission away. A grant not there is no error.
func (tx *Tx) DeleteGrant(peer certs.ID, pool btrfs.UUID) error {
	return tx.drop(keyOf(kindGrant, peer[:], pool[:]))
}
