package catalog

import (
	"context"
	"errors"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
)

// countingMount counts the listings of a whole pool.
type countingMount struct {
	fakeMount
	version    func() (btrfs.Version, error)
	listings   int
	unreadable error // returned by Replicas, in place of the replicas
}

// countListings also gives the pool a version.
func (f *fixture) countListings(version func() (btrfs.Version, error)) *countingMount {
	m := &countingMount{fakeMount: fakeMount{f.fake, f.mounted}, version: version}
	f.disk.Shares = m
	f.disk.Snapshots = m
	f.disk.Replicas = m
	return m
}

func unchanging() (btrfs.Version, error) { return btrfs.Version{}, nil }

func (m *countingMount) Version() (btrfs.Version, error) { return m.version() }

func (m *countingMount) Snapshots(ctx context.Context) ([]btrfs.Snapshot, error) {
	m.listings++
	return m.Fake.Snapshots(ctx)
}

func (m *countingMount) Replicas(ctx context.Context) ([]receive.Replica, error) {
	m.listings++
	if m.unreadable != nil {
		return nil, m.unreadable
	}
	return m.Fake.Replicas(ctx)
}

// sendWithPart sends versions of the share, each with a snapshot of a nested one.
func (f *fixture) sendWithPart(inner *fixture, versions ...string) {
	for _, version := range versions {
		f.send(version, model.Part{Path: "raw", Snapshot: inner.send(version).Snapshot})
	}
}

// wantReplicaRulings checks the plan that keeps one snapshot.
func (f *fixture) wantReplicaRulings(want string) {
	f.t.Helper()
	retention, err := f.PlanReplicaRetention(f.t.Context(), f.replica(), plan.Keep{Last: 1}, f.task.Base)
	f.wantRulings(retention, err, want)
}

func TestPlanTaskRetentions_ListsThePoolOnce(t *testing.T) {
	f := newFixture(t)
	raw := f.withNested("photos/raw")
	raw.send("0")
	f.sendWithPart(raw, "1", "2")
	mount := f.countListings(unchanging)
	plans, err := f.PlanTaskRetentions(t.Context(), []TaskState{{Task: f.task}, {Task: raw.task}})
	f.check(err)
	f.wantRulings(plans[0], nil, "x, -")
	f.wantRulings(plans[1], nil, "x, "+string(IsPart)+", -")
	if mount.listings != 1 {
		t.Errorf("the pool was listed %d times", mount.listings)
	}
}

func TestPlanReplicaRetention_ListsAnUnchangedPoolOnce(t *testing.T) {
	f := newFixture(t)
	raw := f.withNested("photos/raw")
	f.sendWithPart(raw, "1", "2")
	mount := f.countListings(unchanging)

	mount.unreadable = errors.New("input/output error") // an incomplete listing must not be remembered
	f.wantReplicaRulings("x, -")
	mount.unreadable = nil
	mount.listings = 0

	f.wantReplicaRulings("x, -")
	raw.wantReplicaRulings(string(IsPart) + ", -")
	if mount.listings != 1 {
		t.Errorf("the pool was listed %d times", mount.listings)
	}

	other, err := reading{Pool: f.Pool}.replicaNesting(t.Context(), "another source")
	if len(other.partOf) > 0 || err != nil {
		t.Errorf("another source has the parts %v, %v", other.partOf, err)
	}
}

func TestPruneReplica_ListsThePoolOnlyToDelete(t *testing.T) {
	f := newFixture(t)
	raw := f.withNested("photos/raw")
	f.sendWithPart(raw, "1", "2")
	mount := f.countListings(unchanging)
	wantPruned := func(of *fixture, keep, deleted, listings int) {
		t.Helper()
		if known := f.cache.nesting.Load(); known != nil { // as after a change of the pool, it cannot be reused
			f.cache.nesting.Store(&knownNesting{relations: known.relations})
		}
		replica := of.replica()
		mount.listings = 0
		got, err := f.PruneReplica(t.Context(), replica, plan.Keep{Last: keep}, of.task.Base)
		if err != nil || len(got) != deleted || mount.listings != listings {
			t.Errorf("deleted %d snapshots in %d listings, %v; want %d in %d", len(got), mount.listings, err, deleted, listings)
		}
	}
	wantPruned(raw, 2, 0, 0)
	wantPruned(raw, 1, 0, 1)
	wantPruned(raw, 1, 0, 0) // it is known to be a part
	wantPruned(f, 1, 1, 1)
	wantPruned(raw, 1, 1, 1)
}

func TestPruneTask_KeepsAPartUntilItsShareIsPruned(t *testing.T) {
	f := newFixture(t)
	raw := f.withNested("photos/raw")
	raw.send("0")
	f.sendWithPart(raw, "1", "2")
	for step, want := range []struct {
		of       *fixture
		released int
	}{{raw, 1}, {raw, 0}, {f, 1}, {raw, 1}} {
		released, err := f.PruneTask(t.Context(), TaskState{Task: want.of.task})
		if err != nil || len(released) != want.released {
			t.Errorf("step %d released %d snapshots, %v; want %d", step, len(released), err, want.released)
		}
	}
}
