//go:build root

package vault_test

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"testing"

	"btrmesh/test/support/btrfstest"
	"btrmesh/vault/backup"
	"btrmesh/vault/repo"
)

//test:long
func TestResume_RepeatsAtMost64MB(t *testing.T) {
	const size, killedAt, allowed = 176 * mib, 144 * mib, 64_000_000
	f := newFixture(t, btrfstest.PoolOptions{})
	f.write("large", 0, size)
	s := f.snapshot()
	f.storage.killAfter(math.MaxInt, killedAt)
	if _, err := f.tryStore(s, stored{}, backup.Request{}); !errors.Is(err, errKilled) {
		t.Fatalf("got %v, want the kill", err)
	}
	f.loseCache()
	result, err := f.tryStore(s, stored{}, backup.Request{})
	f.check(err)
	repeated := f.storage.takeSavedBytes() - size
	t.Logf("repeated %d bytes", repeated)
	if repeated > allowed {
		t.Errorf("repeated %d bytes, want at most %d", repeated, allowed)
	}
	f.wantRestores(result)
}

func (f *fixture) packs() []string {
	f.Helper()
	packs, err := filepath.Glob(filepath.Join(f.dir, "data", "*", "*"))
	f.check(err)
	return packs
}

// repair checks and repairs the vault.
func (f *fixture) repair() repo.Findings {
	f.Helper()
	findings, err := f.vault.Check(f.Context(), repo.CheckOptions{})
	f.check(err)
	remaining, err := f.vault.Repair(f.Context(), findings)
	f.check(err)
	return remaining
}

func (f *fixture) wantHealed(snapshots ...stored) {
	f.Helper()
	findings, err := f.vault.Check(f.Context(), repo.CheckOptions{ReadAll: true})
	f.check(err)
	if !findings.IsClean() {
		f.Errorf("after healing: %+v", findings)
	}
	f.restic("check", "--read-data", "--no-lock")
	for _, s := range snapshots {
		f.wantRestores(s)
	}
}

// The lost blobs have boundaries that a fresh chunker would not choose. Repair takes the trees from the cache.
//
//test:full
func TestDistrust_HealsOlderSnapshots(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	f.write("dir/large", 0, 6*mib)
	f.write("dir/large", 8*mib, mib)
	f.write("other/small", 0, 1000)
	first := f.store(stored{}, backup.Request{})
	f.write("dir/large", mib+1, 100)
	f.write("dir/large", 9*mib, 100*kib)
	second := f.store(first, backup.Request{})
	f.check(f.vault.Forget(t.Context(), first.id))
	_, err := f.vault.Prune(t.Context(), repo.PruneOptions{})
	f.check(err)
	f.write("other/new", 0, 1000)
	third := f.store(second, backup.Request{})

	for _, pack := range f.packs() {
		f.check(os.Remove(pack))
	}
	if remaining := f.repair(); len(remaining.Damaged) != 2 {
		t.Fatalf("after the repair: %+v, want two damaged snapshots", remaining)
	}
	if found := f.compare(third.local, third); found.Count == 0 {
		t.Error("Compare did not notice the lost blobs")
	}
	f.wantHealed(second, third, f.store(third, backup.Request{Distrust: true}))
}

//test:full
func TestDistrust_RebuildsLostTrees(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	f.write("large", 0, 3*mib)
	f.check(btrfstest.Mutate(f.share, 1, 100))
	first := f.store(stored{}, backup.Request{})
	for _, pack := range f.packs() {
		f.check(os.Remove(pack))
	}
	f.loseCache()
	if remaining := f.repair(); len(remaining.Damaged) != 1 {
		t.Fatalf("after the repair: %+v, want a damaged snapshot", remaining)
	}
	f.wantHealed(first, f.store(first, backup.Request{Distrust: true}))
}

// Nothing has noticed the loss before the run, so the index still lists the trees.
func TestWrite_ParentWithUnreadableTrees(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	f.write("dir/file", 0, mib)
	first := f.store(stored{}, backup.Request{})
	for _, pack := range f.packs() {
		if holdsTrees := f.sizeOf(pack) < 64*kib; holdsTrees {
			f.check(os.Remove(pack))
		}
	}
	f.loseCache()
	f.write("new", 0, 10)
	second := f.store(first, backup.Request{})
	f.loseCache()
	f.wantRestores(second)
}
