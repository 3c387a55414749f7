// Package remote reads the status lists of other members, which have the types of the local API.
package remote

import (
	"context"
	"encoding/json"
	"fmt"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/contact"
	"btrmesh/stream/wire"
)

// Section names a list. No section holds a secret, and any member may read it.
type Section string

// The sections, with the type of their items.
const (
	Pools     Section = "pools"     // control.Pool
	Shares    Section = "shares"    // control.Share
	Tasks     Section = "tasks"     // control.Task
	History   Section = "history"   // control.Run
	Replicas  Section = "replicas"  // control.Replica
	Checks    Section = "checks"    // control.Check, those that concern the caller
	Snapshots Section = "snapshots" // control.Snapshot, of one of the caller's replicas
	Holdings  Section = "holdings"  // recovery.Holding, of the caller's replicas
)

// Request is the JSON body of a wire.QueryStatus.
type Request struct {
	Section Section                `json:"section"`
	From    int                    `json:"from"` // the number of items already received
	History control.HistoryRequest `json:"history,omitzero"`
	Replica Replica                `json:"replica,omitzero"`
}

// Replica selects the replica for the section Snapshots.
type Replica struct {
	Pool string `json:"pool"`
	Key  string `json:"key"`
	Keep string `json:"keep,omitempty"` // the policy to evaluate instead of the current one
}

// Page is the JSON body of the answer.
type Page[T any] struct {
	Items  []T               `json:"items"`
	More   bool              `json:"more,omitempty"`
	Silent []control.Silence `json:"silent,omitempty"` // pools that could not be read
}

// Limits of one Fetch, which omits the rest.
const (
	MaxPages = 32
	MaxItems = 16 << 10 // an empty item takes more memory than bytes on the wire
)

// Fetch asks a member for a whole section, page by page.
func Fetch[T any](ctx context.Context, e *contact.Service, peer certs.ID, req Request) ([]T, error) {
	all := []T{}
	for range MaxPages {
		req.From = len(all)
		body, err := json.Marshal(req)
		if err != nil {
			return nil, err
		}
		answer, err := e.Net.Query(ctx, peer, wire.Query{Kind: wire.QueryStatus, Body: body})
		if err != nil {
			return nil, err
		}
		var page Page[T]
		if err := json.Unmarshal(answer.Body, &page); err != nil {
			return nil, fmt.Errorf("read %s of %s: %w", req.Section, peer.Short(), err)
		}
		all = append(all, page.Items...)
		for _, one := range page.Silent {
			one.Appliance = e.Members.Snapshot().Members[peer].Name
			control.NoteSilence(ctx, one)
		}
		if len(all) >= MaxItems {
			return all[:MaxItems], nil
		}
		if !page.More || len(page.Items) == 0 {
			break
		}
	}
	return all, nil
}
