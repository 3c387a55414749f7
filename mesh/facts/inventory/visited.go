package inventory

import (
	"context"
	"strings"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
)

// VisitSource starts the source of a temporary replica that was fetched from a visited vault.
const VisitSource = "visit-"

// IsFromVisit reports whether r is such a replica. No list or report has it.
func IsFromVisit(r receive.Replica) bool { return strings.HasPrefix(r.Source, VisitSource) }

// ListVisited is like List for a place that is not one of this appliance. It remembers nothing.
func (svc *Service) ListVisited(ctx context.Context, p *pools.Pool, view pools.View) ([]Replica, error) {
	records := catalog.New(svc.Catalog.Deps).In(p)
	describe, err := records.Describer()
	if err != nil {
		return nil, err
	}
	found, err := p.Replicas.Replicas(ctx)
	if err != nil {
		return nil, err
	}
	var list []Replica
	for _, onDisk := range found {
		list = append(list, svc.replicaOf(records, p, view, onDisk, describe, func(ReplicaID) state.Replica { return state.Replica{} }))
	}
	assignAddresses(list)
	return list, nil
}
