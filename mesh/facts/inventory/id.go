package inventory

import (
	"btrmesh/btrfs"
	"btrmesh/certs"
)

// ShareID identifies a share regardless of its name.
type ShareID struct {
	Appliance certs.ID   `json:"appliance"`
	Subvolume btrfs.UUID `json:"subvolume,omitzero"`
}

// ReplicaKey is the name under which a target stores a replica. It starts as
// the name of the share and does not follow renames.
type ReplicaKey string

// ReplicaID identifies a replica in the mesh.
type ReplicaID struct {
	Source certs.ID   `json:"source"`
	Holder certs.ID   `json:"holder"`
	Pool   btrfs.UUID `json:"pool"`
	Key    ReplicaKey `json:"key"`
}

// Route is the way in which a task addresses its replica. Unlike a ReplicaID,
// it names the pool, so it stays the same when the target's disk is replaced.
type Route struct {
	Source, Target certs.ID
	Pool           string
	Key            ReplicaKey
}

// Route returns the route of the replica that t writes.
func (t Task) Route() Route { return Route{t.Share.Appliance, t.Target, t.TargetPool, t.Key} }

// Route returns the route by which tasks reach c.
func (c Copy) Route() Route { return Route{c.ID.Source, c.ID.Holder, c.PoolName, c.ID.Key} }
