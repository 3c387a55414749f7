// Package places gives one interface to the places that keep copies: the local pools, the members and the vaults.
// It also serves the local replicas to the members that may read them.
package places

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/replication/target"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/stream"
)

// Holder is a place that keeps copies. Whatever a listing could not read is one of its gaps.
type Holder interface {
	// Replicas lists the replicas that this appliance may read.
	Replicas(context.Context) model.Listing[Replica]
	// Snapshots lists the snapshots of a replica in the order of their commits, oldest first.
	Snapshots(context.Context, Replica) model.Listing[Snapshot]
	// Size counts the bytes in the files of a snapshot. It fails if that takes more than a few seconds.
	Size(ctx context.Context, r Replica, origin btrfs.UUID) (int64, error)
	// Fetch receives a snapshot into a local pool, calls use with it, and deletes it again.
	Fetch(ctx context.Context, order Order, use func(receive.Received) error) error
}

// Replica describes a replica with all that its holder knows about its task. It is sent as JSON, so its
// fields may only be added to.
type Replica struct {
	Copy     inventory.Copy   `json:"copy"`
	Lineage  btrfs.UUID       `json:"lineage"`
	Set      btrfs.UUID       `json:"set,omitzero"`
	Bytes    int64            `json:"bytes"` // of the newest snapshot, estimated
	Task     inventory.Task   `json:"task"`
	Guessed  bool             `json:"guessed,omitempty"`  // the source never reported Task
	Siblings []inventory.Task `json:"siblings,omitempty"` // the other tasks of the share
	Policy   *state.Policy    `json:"policy,omitempty"`

	// Sender is the appliance that sent the newest snapshot. It differs from the source after a replacement.
	Sender certs.ID `json:"sender,omitzero"`
	// Origin is the appliance whose share a relay forwards. It is zero for a direct copy, and if it is unknown.
	Origin certs.ID `json:"origin,omitzero"`
	// OriginalName is the name of the share on Origin. It is empty for a direct copy.
	OriginalName string `json:"original_name,omitempty"`
	// Owner is the appliance that may read a relayed copy besides its source: Origin or its successor.
	Owner certs.ID `json:"owner,omitzero"`
}

// IsRelayed reports whether r is a copy of another replica.
func (r Replica) IsRelayed() bool { return r.Task.Kind == lifecycle.Relay }

// ShareName returns the name of the share on the appliance that took the snapshots.
func (r Replica) ShareName() string { return cmp.Or(r.OriginalName, r.Task.ShareName) }

// IsOfShareCalled reports whether name is SHARE or POOL:SHARE on the appliance that took the snapshots.
func (r Replica) IsOfShareCalled(name string) bool {
	return name == r.ShareName() || name == r.Task.PoolName+":"+r.ShareName()
}

// HasShare reports whether r has snapshots of a subvolume.
func (r Replica) HasShare(share btrfs.UUID) bool { return hasShare(r.Copy, share) }

func hasShare(c inventory.Copy, share btrfs.UUID) bool {
	return !share.IsZero() && (c.Share == share || slices.Contains(c.EarlierShares, share) || slices.Contains(c.DamagedShares, share))
}

// Snapshot is a snapshot of a Replica.
type Snapshot struct {
	model.Snapshot
	// SetPath is the name that its share had, if that belonged to a set. It locates the parts of a
	// snapshot that does not list them.
	SetPath string
}

// Order requests a snapshot.
type Order struct {
	Replica Replica
	Name    string
	Origin  btrfs.UUID // zero: whichever has the name
	IsBin   bool       // Origin is the ID of a Bin, which only a member can send
	Into    *pools.Pool
	// Increment allows a parent that Into already has. It must not be set if that might be damaged.
	Increment bool
	// Parent, unless it is zero, is the snapshot in Into on which an Increment builds. Otherwise the holder chooses one.
	Parent btrfs.Snapshot
	// Progress receives a function that returns the bytes received so far.
	Progress func(func() int64)
}

// Errors of Fetch.
var (
	ErrUnreadable = errors.New("the holder cannot read the snapshot")
	ErrNoSnapshot = errors.New("the holder does not have the snapshot")
)

// IsSendFailure reports whether a Fetch failed because the holder could not produce a stream although it can read the
// snapshot. The kernel fails on some series of directory renames, more often when the parent is the newer snapshot.
func IsSendFailure(err error) bool {
	return err != nil && !errors.Is(err, ErrUnreadable) && problem.AsError(err).Code == problem.CodeRunFailed
}

// Deps are the dependencies of a Service.
type Deps struct {
	Me        certs.ID
	Name      func() string
	Store     *state.Store
	Pools     *pools.Set
	Runs      *runs.Set
	Limits    *runs.Limits
	Peers     *peers.Set
	Net       *stream.Endpoint
	Contact   *contact.Service
	Log       *slog.Logger
	Now       func() time.Time // the wall clock
	Inventory *inventory.Service
	Expected  *target.Expected
	Catalog   *catalog.Catalog
	Vaults    *vaultpool.Set
	// These answer a question about a full pool or vault of this appliance.
	ForecastInPool  func(ctx context.Context, source certs.ID, q thinning.Question) (thinning.Forecast, error)
	ForecastInVault func(context.Context, thinning.Question) (thinning.Forecast, error)
	// StartReturn stores and starts the task that sends a snapshot back.
	StartReturn func(context.Context, state.Task) (state.Task, error)
}

// Service opens holders and answers the requests of members. It is safe for concurrent use.
type Service struct{ Deps }

// New returns a Service.
func New(d Deps) *Service { return &Service{d} }

// Of returns the holder for the pools of an appliance, which may be this one.
func (svc *Service) Of(appliance certs.ID) Holder {
	if appliance == svc.Me {
		return local{svc}
	}
	return member{svc, state.Peer{ID: appliance, Name: svc.Peers.NameOf(appliance)}}
}

// OfCopy returns the holder that has a copy.
func (svc *Service) OfCopy(c inventory.Copy) Holder {
	if c.ID.Holder == svc.Me && model.IsVault(c.PoolName) {
		return vault{local{svc}}
	}
	return svc.Of(c.ID.Holder)
}
