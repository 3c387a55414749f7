//go:build root

package vault_test

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/test/support/btrfstest"
	"btrmesh/vault/backup"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
)

var (
	seeds     = flag.Uint64("vault.seeds", 3, "number of histories that TestHistories runs")
	firstSeed = flag.Uint64("vault.first", 1, "seed of the first history")
)

const (
	runsPerHistory = 7
	keptSnapshots  = 3
)

// TestHistories stores the snapshots of a share that changes at random, with kills, prunes and recoveries in between.
//
//test:full
func TestHistories(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := newHistory(t, seed)
			for range runsPerHistory {
				h.changeShare()
				h.runWithKills()
				h.retain()
				h.disturb()
			}
			h.wantIntact()
			if seed < *firstSeed+3 || seed%20 == 0 {
				h.wantResticRestores(h.kept[len(h.kept)-1])
			}
		})
	}
}

// history is the state of one seeded test.
type history struct {
	*fixture
	rng    *rand.Rand
	kept   []stored // oldest first
	parent stored   // of the next run
}

func newHistory(t *testing.T, seed uint64) *history {
	t.Helper()
	mounts := []string{"", "compress=zstd:1", "nodatacow", "max_inline=0", "compress-force=lzo"}
	h := &history{
		fixture: newFixture(t, btrfstest.PoolOptions{Mount: mounts[seed%uint64(len(mounts))]}),
		rng:     rand.New(rand.NewPCG(seed, 0)),
	}
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	h.random.Seed(key)
	h.write("large", 0, 2*mib+h.rng.IntN(mib))
	h.createNoCOW("database")
	h.write("database", 0, 512*kib)
	h.check(os.Mkdir(h.path("projects"), 0o755))
	h.createSubvolume(h.path("projects/nested"))
	if h.oneIn(4) {
		h.check(btrfstest.MutateRoot(h.share, seed))
	}
	h.check(btrfstest.Mutate(h.share, h.rng.Uint64(), 40))
	return h
}

func (h *history) oneIn(n int) bool { return h.rng.IntN(n) == 0 }

func (h *history) changeShare() {
	h.check(btrfstest.Mutate(h.share, h.rng.Uint64(), h.rng.IntN(25)))
	for range h.rng.IntN(5) {
		h.changeLargeFile()
	}
	switch h.rng.IntN(16) {
	case 0:
		h.Log("balance")
		h.run("btrfs", "balance", "start", "-d", "-m", h.pool.Path())
	case 1:
		h.Log("nest a subvolume")
		h.createSubvolume(h.path(h.uniqueName("nested")))
	}
}

// runWithKills stores a new snapshot. The attempts before the last are killed, and may commit without knowing it.
func (h *history) runWithKills() {
	s := h.snapshot()
	r := backup.Request{Distrust: h.oneIn(12), Reread: h.oneIn(20)}
	if h.oneIn(12) {
		h.Log("lose the parent")
		r.Hint = h.parent.asParent()
		h.parent = stored{}
	}
	var result stored
	h.withKills(6, func() (err error) {
		result, err = h.tryStore(s, h.parent, r)
		return err
	})
	h.Logf("stored %s: read %d bytes", filepath.Base(s.path), result.ReadBytes)
	h.kept = append(h.kept, result)
	h.parent = result
}

// withKills repeats do until it succeeds. It kills some attempts after fewer than maxChanges changes to the vault.
func (h *history) withKills(maxChanges int, do func() error) {
	h.Helper()
	for h.oneIn(2) {
		changes := h.rng.IntN(maxChanges)
		h.storage.killAfter(changes, math.MaxInt64)
		err := do()
		h.Logf("kill after %d changes: %v", changes, err)
		if err != nil && !errors.Is(err, errKilled) {
			h.Fatal(err)
		}
		h.restart()
		if err == nil {
			return
		}
	}
	h.check(do())
}

// retain forgets all but a few snapshots, and usually prunes.
func (h *history) retain() {
	if len(h.kept) > keptSnapshots {
		victim := h.rng.IntN(len(h.kept) - 1)
		h.kept = slices.Delete(h.kept, victim, victim+1)
	}
	unwanted := slices.DeleteFunc(h.listed(), func(id format.ID) bool {
		return slices.ContainsFunc(h.kept, func(s stored) bool { return s.id == id })
	})
	if len(unwanted) == 0 {
		return
	}
	h.withKills(3, func() error { return h.vault.Forget(h.Context(), unwanted...) })
	if h.oneIn(4) {
		return
	}
	options := repo.PruneOptions{MaxUnusedPercent: []int{0, 5, 50}[h.rng.IntN(3)]}
	h.Log("prune")
	h.withKills(14, func() error {
		_, err := h.vault.Prune(h.Context(), options)
		return err
	})
}

func (h *history) listed() (ids []format.ID) {
	h.check(h.vault.Read(h.Context(), func(ctx context.Context, r *repo.Reader) error {
		list, unreadable, err := r.Snapshots(ctx)
		if len(unreadable) > 0 {
			h.Errorf("unreadable snapshots: %v", unreadable)
		}
		for _, s := range list {
			ids = append(ids, s.ID)
		}
		return err
	}))
	return ids
}

// disturb occasionally does something rare between two runs.
func (h *history) disturb() {
	earlier := h.kept[h.rng.IntN(len(h.kept))]
	switch h.rng.IntN(24) {
	case 0, 1:
		h.Log("lose the cache")
		h.loseCache()
	case 2:
		h.Log("restic prune")
		h.removeLocks()
		h.restic("prune", "--max-unused", "0")
	case 3, 4:
		h.Log("recover", filepath.Base(earlier.local.path))
		h.parent = h.recoverShare(earlier)
	case 5:
		h.Log("replace the share with a copy of", filepath.Base(earlier.local.path))
		h.share = h.copySubvolume(earlier.local.path, filepath.Join(h.pool.Path(), h.uniqueName("share")), false).path
		h.replaceStubs()
	case 6:
		h.Log("store", filepath.Base(earlier.local.path), "again, with a newer parent")
		again, err := h.tryStore(earlier.local, h.parent, backup.Request{})
		h.check(err)
		h.kept = append(h.kept, again)
		h.parent = again
	case 7:
		h.Log("use the older parent", filepath.Base(earlier.local.path))
		h.parent = earlier
	case 8:
		h.Log("revert to", filepath.Base(earlier.local.path))
		share, err := h.pool.Share(h.Context(), filepath.Base(h.share))
		h.check(err)
		_, err = inplace.On(h.pool).Revert(h.Context(), inplace.RevertRequest{Share: share, To: earlier.local.uuid})
		h.Log("result:", err) // nested subvolumes can be in the way, and any state of the share must be stored correctly
	}
}

// replaceStubs removes the placeholders from a share that is a copy of a snapshot, because they cannot be changed.
func (h *history) replaceStubs() {
	h.with(h.share, os.O_RDONLY, func(dir *os.File) error {
		stubs, err := btrfs.OwnStubs(h.Context(), dir)
		for _, stub := range stubs {
			h.check(os.Remove(h.path(stub)))
			h.createSubvolume(h.path(stub))
		}
		return err
	})
}

// removeLocks deletes the locks of killed attempts. restic would honour them, because their process still exists.
func (h *history) removeLocks() {
	locks, err := filepath.Glob(filepath.Join(h.dir, "locks", "*"))
	h.check(err)
	for _, lock := range locks {
		h.check(os.Remove(lock))
	}
}

func (h *history) wantIntact() {
	h.removeLocks()
	h.restic("check", "--read-data", "--no-lock") // a lock would only add a pause
	listed := h.listed()
	for _, s := range h.kept {
		if !slices.Contains(listed, s.id) {
			h.Errorf("the snapshot file of %s is gone", filepath.Base(s.local.path))
		}
		h.wantRestores(s)
	}
	last := h.kept[len(h.kept)-1]
	if found := h.compare(last.local, last); found.Count > 0 || len(found.Unreadable) > 0 {
		h.Errorf("Compare found differences: %+v", found)
	}
}
