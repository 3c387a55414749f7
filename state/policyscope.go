package state

import "btrmesh/btrfs"

// ScopeVersion is the format of the PolicyScope values that this release writes.
const ScopeVersion = 1

// PolicyScope records what the lists of a policy stand for, so that no rename and no new disk changes their meaning. The
// zero value belongs to a policy of an earlier release, until placement.Follow gives it the pools that the appliance has.
type PolicyScope struct {
	Version uint32 `cbor:"1,keyasint,omitzero" json:"version,omitzero"`
	// Pools limits "all shares" and the patterns that name no pool.
	Pools    []ProtectedPool `cbor:"2,keyasint,omitzero" json:"pools,omitzero"`
	Selected []Binding       `cbor:"3,keyasint,omitzero" json:"selected,omitzero"` // for the exact names in Policy.Shares
	Excluded []Binding       `cbor:"4,keyasint,omitzero" json:"excluded,omitzero"` // for Policy.Exclude
}

// ProtectedPool is a local pool whose shares the owner has protected.
type ProtectedPool struct {
	Name string     `cbor:"1,keyasint,omitzero" json:"name,omitzero"`
	Disk btrfs.UUID `cbor:"2,keyasint,omitzero" json:"disk,omitzero"` // zero until its file system has been seen
}

// Binding lists the shares of one file system that an entry in a list of a policy stands for.
type Binding struct {
	Entry  string       `cbor:"1,keyasint,omitzero" json:"entry,omitzero"`
	Disk   btrfs.UUID   `cbor:"2,keyasint,omitzero" json:"disk,omitzero"`
	Shares []btrfs.UUID `cbor:"3,keyasint,omitzero" json:"shares,omitzero"` // see Share.ID
	Former string       `cbor:"4,keyasint,omitzero" json:"former,omitzero"` // the exclusion before its share was first renamed
}
