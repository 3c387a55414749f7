// Package failover moves shares between appliances: handover, promotion, failover, failback and their undoing.
//
// Failover and failback are one operation. It works in place if the appliance had the share before. The subvolume's UUID then
// stays the same, so its offers name the promotion that they end.
//
// A source ends a failover by itself only if sharetree.Link.FailoverHasEnded finds the share in use nowhere else.
//
// "failover --undo" and "handover --for-good" change the role first and freeze the share last, so status can report an interruption.
package failover

import (
	"context"
	"log/slog"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/cluster/contact"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/pooladmin"
	"btrmesh/mesh/commands/recovery"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/guard"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/replication/source"
	"btrmesh/state"
	"btrmesh/stream"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Runs    *runs.Set
	Members *membership.Registry
	Peers   *peers.Set
	Net     *stream.Endpoint
	Contact *contact.Service
	Log     *slog.Logger
	Now     func() time.Time // the wall clock
	Zone    func() *time.Location

	Keys     shares.Keys
	Rockstor bool // it manages the shares of this machine

	Inventory *inventory.Service
	Holders   *places.Service
	Source    *source.Service
	Guard     *guard.Service
	Tasks     *tasks.Service
	Storage   *pooladmin.Service
	Restores  *restore.Service
	Reverts   *revert.Service
	Recovery  *recovery.Service
}

// Service is safe for concurrent use.
type Service struct {
	Deps
	pending pendingHandovers
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// treeWith derives the shares of this appliance and another from their last reports. The other may have left the mesh.
func (svc *Service) treeWith(other state.Peer) *sharetree.Tree {
	return sharetree.Of(inventory.Of(
		inventory.Member{ID: svc.Me, Report: svc.Inventory.ReportOf(svc.Me)},
		inventory.Member{ID: other.ID, Report: svc.Inventory.ReportOf(other.ID)}))
}

// rescan is like treeWith, but first reads the local pools.
func (svc *Service) rescan(ctx context.Context, other state.Peer) (*sharetree.Tree, error) {
	if _, err := svc.Inventory.Ask(ctx, svc.Me); err != nil {
		return nil, err
	}
	return svc.treeWith(other), nil
}

func (svc *Service) adviser() advice.Adviser {
	return advice.Adviser{Me: svc.Me, NameOf: svc.Peers.NameOf}
}
