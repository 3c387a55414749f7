package mesh

import (
	"context"

	"btrmesh/mesh/api"
	"btrmesh/mesh/api/metrics"
	"btrmesh/mesh/api/services"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/platform"
	"btrmesh/mesh/web"
)

// Assembly is a node that has not started, with the entry points that a daemon offers on its sockets.
type Assembly struct {
	Node     *Node
	API      *api.API
	Control  *control.Server
	Web      *web.Server
	Metrics  *metrics.Metrics
	Services *services.Set
}

// Assemble builds a node from resources that the caller has opened. It exists for this module's simulated
// cluster; other programs call [Run].
func Assemble(cfg Config, r platform.Resources) (*Assembly, error) {
	if err := identify(r.Store, cfg.StateDir, r.Identity.ID(), cfg.Name, r.Clock()); err != nil {
		return nil, err
	}
	n, err := newNode(cfg, r)
	if err != nil {
		return nil, err
	}
	return &Assembly{Node: n, API: n.api, Control: n.control, Web: n.web, Metrics: n.metrics, Services: n.services}, nil
}

// Run runs the node until ctx is done.
func (a *Assembly) Run(ctx context.Context) error { return a.Node.run(ctx) }
