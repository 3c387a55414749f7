// Package roster carries out the commands that invite, join, configure and remove appliances.
package roster

import (
	"log/slog"
	"slices"
	"time"

	"btrmesh/certs"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/stream"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	SetName func(string)
	Store   *state.Store
	Runs    *runs.Set
	Limits  *runs.Limits
	Members *membership.Registry
	Peers   *peers.Set
	Net     *stream.Endpoint
	Log     *slog.Logger
	Now     func() time.Time // the wall clock

	Inventory *inventory.Service
}

// Service changes the membership of the mesh and the settings of its members.
type Service struct {
	Deps
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// NamesOf returns the sorted names of the members in list.
func NamesOf(list []certs.Member) []string {
	var names []string
	for _, m := range list {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return names
}
