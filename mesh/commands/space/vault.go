package space

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/replication/vaultpool"
)

// vaultMeasurement has the stored bytes that each of some snapshots adds to those before it.
type vaultMeasurement struct {
	order []btrfs.UUID
	bytes map[btrfs.UUID]uint64
}

// MeasureVault divides the data of a vault among its replicas, and each replica's among the reasons that keep it.
// Unless the snapshots are those of the last measurement, it reads all their directories, and adds the bytes to progress.
func (svc *Service) MeasureVault(ctx context.Context, v *vaultpool.Vault, progress *atomic.Int64) ([]Holding, error) {
	subjects, err := svc.vaultSubjects(ctx, v)
	if err != nil {
		return nil, err
	}
	measured := svc.lastMeasurementOf(v)
	if order := claimOrder(subjects); !slices.Equal(order, measured.order) {
		bytes, err := v.Apportion(ctx, order, progress)
		if err != nil {
			return nil, err
		}
		measured = vaultMeasurement{order, bytes}
		svc.mu.Lock()
		svc.vaults[v.Name()] = measured
		svc.mu.Unlock()
	}
	return measured.holdings(subjects), nil
}

// KnownVault is like MeasureVault, but returns nothing if it would have to read the vault.
func (svc *Service) KnownVault(ctx context.Context, v *vaultpool.Vault) ([]Holding, error) {
	measured := svc.lastMeasurementOf(v)
	if len(measured.order) == 0 {
		return nil, nil
	}
	subjects, err := svc.vaultSubjects(ctx, v)
	if err != nil || !slices.Equal(claimOrder(subjects), measured.order) {
		return nil, err
	}
	return measured.holdings(subjects), nil
}

func (svc *Service) lastMeasurementOf(v *vaultpool.Vault) vaultMeasurement {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.vaults[v.Name()]
}

func (svc *Service) vaultSubjects(ctx context.Context, v *vaultpool.Vault) ([]subject, error) {
	pool, leave, err := svc.Pools.Look(ctx, v.View())
	if err != nil {
		return nil, err
	}
	defer leave()
	replicas, err := svc.Inventory.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list replicas: %w", err)
	}
	subjects, err := svc.replicaSubjects(ctx, pool, replicas)
	for _, s := range subjects {
		if last := len(s.snapshots) - 1; last >= 0 {
			s.snapshots[last].reason = Newest // even if it is pinned
		}
	}
	return subjects, err
}

// claimOrder lists the snapshots in the order in which data counts for them: by reason, and then newest first.
func claimOrder(subjects []subject) (order []btrfs.UUID) {
	var all []snapshot
	for _, s := range subjects {
		all = append(all, s.snapshots...)
	}
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b snapshot) int {
		return cmp.Compare(slices.Index(reasons, a.reason), slices.Index(reasons, b.reason))
	})
	for _, s := range all {
		order = append(order, s.entry.Local)
	}
	return order
}

func (m vaultMeasurement) holdings(subjects []subject) (holdings []Holding) {
	for _, s := range subjects {
		h := s.Holding
		h.Snapshots = countSnapshots(s.snapshots)
		for _, reason := range reasons {
			if bytes := m.sum(seq.Filter(s.snapshots, func(snap snapshot) bool { return snap.reason == reason })); bytes > 0 {
				h.Held = append(h.Held, Held{reason, bytes})
				h.Bytes += bytes
			}
		}
		half := len(s.snapshots) / 2
		for half < len(s.snapshots) && s.snapshots[half].isBin() {
			half++
		}
		older := seq.Filter(s.snapshots[:half], func(snap snapshot) bool { return snap.deletable })
		if frees := m.sum(older); frees > 0 {
			kept := s.snapshots[half]
			h.Options = []Option{{
				Action: DeleteOld, Snapshot: kept.name, Taken: kept.taken, Snapshots: countSnapshots(older), Frees: frees,
				DeletedFiles: slices.ContainsFunc(older, snapshot.isBin),
			}}
		}
		holdings = append(holdings, h)
	}
	return holdings
}

func (m vaultMeasurement) sum(snapshots []snapshot) (bytes uint64) {
	for _, s := range snapshots {
		bytes += m.bytes[s.entry.Local]
	}
	return bytes
}
