// Package gateways keeps this appliance registered at the gateways that it uses, and decides whom it serves when it is a
// gateway itself.
package gateways

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/certs"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/event"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/gateway"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Store   *state.Store
	Members *membership.Registry
	Peers   *peers.Set
	Log     *slog.Logger
	Now     func() time.Time // the wall clock
}

// Service is safe for concurrent use.
type Service struct {
	Deps
	// The endpoint is built from the Service, so these two are set afterwards, before Run.
	Net       *stream.Endpoint
	GuestKeys func() []certs.ID // the non-members that may call, apart from those with an invite to the mesh

	server   *gateway.Server
	settings atomic.Pointer[state.Gateways] // as stored; never modified
	changing chan struct{}                  // held while the settings change
	refresh  chan struct{}

	mu            sync.Mutex
	registrations map[certs.ID]*registration
	callers       []certs.ID
}

// New reads the stored settings.
func New(d Deps) (*Service, error) {
	settings, err := state.Read(d.Store, (*state.Tx).Gateways)
	if err != nil {
		return nil, fmt.Errorf("read the gateway settings: %w", err)
	}
	svc := &Service{
		Deps: d, changing: make(chan struct{}, 1), refresh: make(chan struct{}, 1), registrations: map[certs.ID]*registration{},
	}
	svc.settings.Store(&settings)
	svc.server = gateway.NewServer(svc)
	svc.server.SetLimit(settings.LimitBytes)
	return svc, nil
}

// Server returns this appliance's own gateway, which may be off.
func (svc *Service) Server() *gateway.Server { return svc.server }

// Settings returns a copy of the stored settings.
func (svc *Service) Settings() state.Gateways {
	settings := *svc.settings.Load()
	settings.Clients = slices.Clone(settings.Clients)
	settings.Used = slices.Clone(settings.Used)
	return settings
}

// change applies edit to the settings. Unless isDry, it stores them and puts them into effect.
func (svc *Service) change(what string, isDry bool, edit func(*state.Gateways) error) error {
	svc.changing <- struct{}{}
	defer func() { <-svc.changing }()
	settings := svc.Settings()
	if err := edit(&settings); err != nil || isDry {
		return err
	}
	if err := svc.Store.Update(func(tx *state.Tx) error { return tx.PutGateways(settings) }); err != nil {
		return fmt.Errorf("store the gateway settings: %w", err)
	}
	svc.settings.Store(&settings)
	event.GatewayChanged(what).Publish(svc.Log)
	svc.server.SetLimit(settings.LimitBytes)
	svc.server.Enforce()
	svc.Refresh()
	return svc.Members.Describe()
}

// maxAnnounced is the room for addresses in a membership record, in bytes.
const maxAnnounced = peers.MostAddresses * len("[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:65535")

// Announce adds the entries for gateways to this appliance's addresses. It drops the last addresses if it needs room.
func (svc *Service) Announce(addresses []string) []string {
	settings := svc.settings.Load()
	var entries []string
	if settings.On {
		entries = append(entries, gateway.Offer)
	}
	for _, used := range settings.Used {
		if entry, err := gateway.Announcement(used.ID, used.Address); err == nil { // Use has checked it
			entries = append(entries, entry)
		}
	}
	for len(addresses) > 0 && totalLength(addresses)+totalLength(entries) > maxAnnounced {
		addresses = addresses[:len(addresses)-1]
	}
	return slices.Concat(addresses, entries)
}

func totalLength(texts []string) (n int) {
	for _, text := range texts {
		n += len(text)
	}
	return n
}
