package state

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/model"
)

// Grant allows a peer to write replicas into a local pool. There is at most one per peer and pool.
type Grant struct {
	Peer       certs.ID      `cbor:"1,keyasint,omitzero"`
	Pool       btrfs.UUID    `cbor:"2,keyasint,omitzero"`
	PoolName   string        `cbor:"3,keyasint,omitzero"`
	QuotaBytes uint64        `cbor:"4,keyasint,omitzero"` // 0: none
	Shares     []string      `cbor:"5,keyasint,omitzero"` // empty: all
	MinKeep    time.Duration `cbor:"6,keyasint,omitzero"` // minimum snapshot retention; 0 for none
	Given      time.Time     `cbor:"7,keyasint,omitzero"`

	GuardPercent int64 `cbor:"70,keyasint,omitzero"` // threshold of the mass-change guard; 0: the default
	GuardOff     bool  `cbor:"71,keyasint,omitzero"`
}

// Allows reports whether the grant covers the named share. A listed share includes the subvolumes inside it.
func (g Grant) Allows(share string) bool {
	return model.AllowedShares{Names: g.Shares}.Allows(share)
}

// Grant returns the grant for peer and pool, and whether it exists.
func (tx *Tx) Grant(peer certs.ID, pool btrfs.UUID) (Grant, bool, error) {
	return get[Grant](tx, keyOf(kindGrant, peer[:], pool[:]))
}

// PutGrant adds or replaces a grant. Peer and Pool must be set.
func (tx *Tx) PutGrant(g Grant) error { return tx.put(g, kindGrant, g.Peer[:], g.Pool[:]) }

// Grants returns all grants by peer, then pool. See [Tx] for corrupt entries.
func (tx *Tx) Grants() ([]Grant, error) { return list[Grant](tx, []byte{kindGrant}) }

// GrantsTo returns the grants to peer, by pool. See [Tx] for corrupt entries.
func (tx *Tx) GrantsTo(peer certs.ID) ([]Grant, error) {
	return list[Grant](tx, keyOf(kindGrant, peer[:]))
}

// DeleteGrant deletes a grant if it exists.
func (tx *Tx) DeleteGrant(peer certs.ID, pool btrfs.UUID) error {
	return tx.drop(keyOf(kindGrant, peer[:], pool[:]))
}
