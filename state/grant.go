package state

import (
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
)

// Grant allows a peer to write replicas into a local pool. There is at most one per peer and pool.
// If Peer is AllMembers, each member gets the limits separately.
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

	// Except lists the peers that a grant for all members leaves out.
	Except []certs.ID `cbor:"130,keyasint,omitzero"`

	Scope GrantScope `cbor:"131,keyasint,omitzero"` // of Shares
}

// GrantScope says whether the shares that a grant lists include the subvolumes inside them.
type GrantScope uint8

// The values are stored.
const (
	ScopeUnrecorded GrantScope = iota // like ScopeNested
	ScopeNested
	ScopeExact
)

// AllMembers returns the Peer of a grant for all members. It is a text rather than the ID of a key, so no appliance has it.
func AllMembers() (id certs.ID) {
	copy(id[:], "all members")
	return id
}

// IsForAll reports whether g is the grant for all members.
func (g Grant) IsForAll() bool { return g.Peer == AllMembers() }

// For returns a grant to one peer with the limits of g.
func (g Grant) For(peer certs.ID) Grant {
	g.Peer = peer
	g.Except = nil
	return g
}

// Limits returns the terms of g that a replica records.
func (g Grant) Limits() model.GrantLimits {
	return model.GrantLimits{
		QuotaBytes: g.QuotaBytes, MinKeep: g.MinKeep, GuardPercent: g.GuardPercent, GuardOff: g.GuardOff, ListsShares: len(g.Shares) > 0,
	}
}

// GrantFor returns the grant that applies to a peer in a pool: its own, or else the one for all members.
// Every decision about access and limits uses it. The transport admits only members, so it does not check membership.
func (tx *Tx) GrantFor(peer certs.ID, pool btrfs.UUID) (Grant, bool, error) {
	own, exists, err := tx.Grant(peer, pool)
	if err != nil || exists {
		return own, exists, err
	}
	general, exists, err := tx.Grant(AllMembers(), pool)
	if err != nil || !exists {
		return Grant{}, false, err
	}
	me, err := tx.Appliance()
	if err != nil {
		return Grant{}, false, fmt.Errorf("read appliance: %w", err)
	}
	if peer == me.ID || slices.Contains(general.Except, peer) {
		return Grant{}, false, nil
	}
	return general, true, nil
}

// GrantsFor returns the result of GrantFor for each pool in which a peer has one.
func (tx *Tx) GrantsFor(peer certs.ID) ([]Grant, error) {
	grants, err := tx.GrantsTo(peer)
	if err != nil {
		return nil, err
	}
	general, err := tx.GrantsTo(AllMembers())
	if err != nil {
		return nil, err
	}
	for _, candidate := range general {
		g, applies, err := tx.GrantFor(peer, candidate.Pool)
		if err != nil {
			return nil, err
		}
		if applies && g.IsForAll() {
			grants = append(grants, g)
		}
	}
	return grants, nil
}

// Allows reports whether the grant covers the named share.
func (g Grant) Allows(share string) bool {
	return model.AllowedShares{Names: g.Shares, ExactOnly: g.Scope == ScopeExact}.Allows(share)
}

// Grant returns the grant that is stored for peer and pool, and whether it exists. See also GrantFor.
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
