// Package files connects package browse to an appliance: it finds the copies of each share,
// reads those on other appliances, and serves the replicas in local pools to their sources.
package files

import (
	"context"
	"sync/atomic"

	"btrmesh/internal/browse"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/env"
	"btrmesh/mesh/internal/inventory"
)

// Service is safe for concurrent use.
type Service struct {
	*env.Env
	Inventory *inventory.Service

	serving atomic.Int32 // requests from peers
}

// Browse calls use with a browser for the shares and replicas of this appliance.
func (svc *Service) Browse(ctx context.Context, use func(*browse.Browser) error) error {
	c := &catalog{Service: svc}
	defer c.close()
	if err := c.load(ctx); err != nil {
		return err
	}
	b := &browse.Browser{Shares: c.shares(), Root: control.IsRoot(ctx), Now: svc.Now().In(svc.Zone())}
	for _, v := range svc.Pools.List() {
		if v.Usable(false) {
			b.Pools = append(b.Pools, v.Path)
		} else {
			b.Unavailable = append(b.Unavailable, v.Problem)
		}
	}
	return use(b)
}
