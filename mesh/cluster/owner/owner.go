// Package owner lets a person run several appliances from any one of them. Rights belong to the owner's key, never to a member.
//
// The key is derived from a generated passphrase (see certs.OwnerKey). An appliance stores only the public certs.Ownership,
// and only after a local administrator has claimed it (claim.go). Members exchange that record (exchange.go), which brings
// a new passphrase to one that was off. An unlocked [Key] calls another appliance with mutual TLS inside a stream of the
// mesh (key.go), and that appliance serves its API and pages there (serve.go).
package owner

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/event"
	"btrmesh/state"
	"btrmesh/stream"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Identity *certs.Identity
	Name     func() string
	Store    *state.Store
	Peers    *peers.Set
	Net      *stream.Endpoint
	Contact  *contact.Service
	Log      *slog.Logger
	Now      func() time.Time // the wall clock
	// Replace gives the local copies and tasks of a lost appliance to its successor. Repeating it changes nothing.
	Replace func(ctx context.Context, lost, successor state.Peer) error
}

// Service keeps the ownership of this appliance. It is safe for concurrent use.
type Service struct {
	Deps
	// API and Pages serve the owner's requests from other appliances. Set them before the endpoint runs.
	API, Pages http.Handler

	wake      chan struct{}
	unlocking sync.Mutex // each derivation needs 19 MiB

	mu       sync.Mutex
	revision int                   // counts the changes of the record since the start
	told     map[certs.ID]int      // the revision that each member has
	serving  map[net.Conn]certs.ID // the open calls, with the key of each
}

// New returns a Service.
func New(d Deps) *Service {
	return &Service{Deps: d, wake: make(chan struct{}, 1), told: map[certs.ID]int{}, serving: map[net.Conn]certs.ID{}}
}

// Stored returns the ownership of this appliance.
func (s *Service) Stored() (state.Owner, error) {
	me, err := state.Read(s.Store, (*state.Tx).Appliance)
	if err != nil {
		return state.Owner{}, fmt.Errorf("read the owner: %w", err)
	}
	return me.Owner, nil
}

// Others returns the owner's other appliances, by name.
func (s *Service) Others() ([]state.Peer, error) {
	stored, err := s.Stored()
	if err != nil {
		return nil, err
	}
	return s.othersOf(stored), nil
}

func (s *Service) othersOf(stored state.Owner) []state.Peer {
	return slices.DeleteFunc(s.members(), func(p state.Peer) bool { return !stored.Has(p.ID) })
}

func (s *Service) members() (list []state.Peer) {
	for _, m := range s.Peers.Others() {
		list = append(list, state.Peer{ID: m.ID, Name: m.Name})
	}
	return list
}

// change updates the ownership in one transaction. It then ends the calls of a former key, and has Run tell the members.
func (s *Service) change(edit func(*state.Tx, *state.Owner) error) error {
	var before, after certs.Ownership
	err := s.Store.Update(func(tx *state.Tx) error {
		me, err := tx.Appliance()
		if err != nil {
			return err
		}
		before = me.Owner.Record
		if err := edit(tx, &me.Owner); err != nil {
			return err
		}
		after = me.Owner.Record
		return tx.PutAppliance(me)
	})
	if err != nil {
		return fmt.Errorf("store the owner: %w", err)
	}
	hasNewKey := after.KeyID() != before.KeyID()
	if hasNewKey {
		event.OwnerChanged(shortKey(after)).Publish(s.Log)
		s.endCallsExcept(after.KeyID())
	}
	if hasNewKey || len(after.Endorsements) != len(before.Endorsements) {
		s.revise()
	}
	return nil
}

func shortKey(record certs.Ownership) string {
	if !record.Exists() {
		return ""
	}
	return record.KeyID().Short()
}
