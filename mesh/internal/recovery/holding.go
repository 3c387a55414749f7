package recovery

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/remote"
	"btrmesh/state"
	"btrmesh/state/task"
)

// maxHoldingSnapshots limits the snapshots that a Holding names.
const maxHoldingSnapshots = 200

// Holding describes a replica to its source, with all that the holder knows about its task.
type Holding struct {
	Copy      inventory.Copy   `json:"copy"`
	Lineage   btrfs.UUID       `json:"lineage"`
	Set       btrfs.UUID       `json:"set,omitzero"`
	Bytes     int64            `json:"bytes"`     // of the newest snapshot, estimated
	Snapshots []HeldSnapshot   `json:"snapshots"` // the usable ones, newest first
	Task      inventory.Task   `json:"task"`
	Guessed   bool             `json:"guessed,omitempty"`  // the source never reported Task
	Siblings  []inventory.Task `json:"siblings,omitempty"` // the other tasks of the share
	Policy    *state.Policy    `json:"policy,omitempty"`
}

// HeldSnapshot identifies a snapshot of a Holding.
type HeldSnapshot struct {
	Name   string     `json:"name"`
	Origin btrfs.UUID `json:"origin"`
}

// Holdings lists the local replicas of a source.
func (svc *Service) Holdings(ctx context.Context, source certs.ID) (list []Holding, err error) {
	replicas, err := svc.Inventory.Replicas(ctx)
	for _, r := range replicas {
		if r.ID.Source != source {
			continue
		}
		newest := r.Newest()
		h := Holding{
			Copy: svc.Inventory.Describe(r, time.Now()), Lineage: cmp.Or(newest.Lineage, newest.ShareUUID), Set: newest.Set,
			Bytes: cmp.Or(newest.SizeBytes, r.Usage()), Guessed: true,
			Task: inventory.Task{
				Name: newest.Task, Kind: lifecycle.Replicate, Phase: task.Active, Settings: r.Settings(),
				ShareName: cmp.Or(r.Record.Called, newest.SetPath, r.Share),
			},
		}
		for _, s := range slices.Backward(r.Snapshots) {
			if s.Problem == "" && len(h.Snapshots) < maxHoldingSnapshots {
				h.Snapshots = append(h.Snapshots, HeldSnapshot{s.Dir, s.Snapshot})
			}
		}
		if sender, err := certs.ParseID(newest.Source); err == nil {
			h.complete(svc.Inventory.ReportOf(sender))
		}
		list = append(list, h)
	}
	return list, err
}

// complete adds the facts from the last report of the appliance that sent the replica.
func (h *Holding) complete(report inventory.Report) {
	for _, t := range report.Tasks {
		writes := t.Target == h.Copy.ID.Holder && t.TargetPool == h.Copy.PoolName && t.Key == h.Copy.ID.Key
		switch {
		case writes && (h.Guessed || t.Phase != task.Archived):
			h.Task, h.Guessed = t, false
		case t.Share.Subvolume == h.Copy.Share && t.Phase.Runs():
			h.Siblings = append(h.Siblings, t)
		}
	}
	if i := slices.IndexFunc(report.Policies, func(p state.Policy) bool { return p.Name == h.Task.Policy }); i >= 0 {
		h.Policy = &report.Policies[i]
	}
}

// gatherHoldings asks this appliance and all members. It describes those that did not answer in warnings.
func (svc *Service) gatherHoldings(ctx context.Context) (all []Holding, warnings []string, err error) {
	others := svc.Peers.Others()
	answers, failures := make([][]Holding, len(others)), make([]error, len(others))
	var g sync.WaitGroup
	for i, m := range others {
		g.Go(func() {
			failures[i] = svc.Contact.AskPeer(ctx, state.Peer{ID: m.ID, Name: m.Name}, func(ctx context.Context) (err error) {
				answers[i], err = remote.Fetch[Holding](ctx, svc.Contact, m.ID, remote.Request{Section: remote.Holdings})
				return err
			})
		})
	}
	all, err = svc.Holdings(ctx, svc.Me)
	g.Wait()
	for i, m := range others {
		if failures[i] != nil {
			warnings = append(warnings, m.Name+" is offline or too old to answer, and may have newer copies")
		}
		for _, h := range answers[i] {
			h.Copy.ID.Holder = m.ID
			all = append(all, h)
		}
	}
	return all, warnings, err
}
