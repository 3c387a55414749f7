//go:build root

package receive_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/testtier"
)

var chainSeed = flag.Uint64("chain.seed", 0, "the one chain that TestReceive_MatchesSource runs; 0: several")

// TestReceive_MatchesSource replicates randomly changing trees as one full and five
// incremental streams. It covers every stream format and source compression, with and without
// interruptions.
//
//test:full
func TestReceive_MatchesSource(t *testing.T) {
	first, count := uint64(1), testtier.Choose(4, 200)
	if *chainSeed != 0 {
		first, count = *chainSeed, 1
	}
	began, sums := time.Now(), &tally{}
	t.Cleanup(func() { // runs after the parallel subtests
		t.Logf("seeds %d to %d in %v: %v", first, first+uint64(count)-1, time.Since(began).Round(time.Second), sums)
		if n := sums.tolerated.Load(); n > 10+sums.shared.Load()>>22 {
			t.Errorf("%d blocks are shared by only one receiver, above the tolerance", n)
		}
	})
	for seed := first; seed < first+uint64(count); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			c := newLineage(t, seed, sums)
			for range 6 {
				c.grow(t)
			}
			if t.Failed() {
				t.Logf("run again with -run TestReceive_MatchesSource -chain.seed %d", seed)
			}
		})
	}
}

// tally accumulates statistics across all chains.
type tally struct{ snapshots, received, sharedAtSource, shared, tolerated atomic.Int64 }

// String formats the statistics for the test log.
func (s *tally) String() string {
	return fmt.Sprintf("%d snapshots, received %d times; reflinks share %d KiB, %d KiB at the sources, %d blocks tolerated",
		s.snapshots.Load(), s.received.Load(), s.shared.Load()>>10, s.sharedAtSource.Load()>>10, s.tolerated.Load())
}

// lineage is a share with its snapshots so far, received in several ways.
type lineage struct {
	*site
	rng      *rand.Rand
	sums     *tally
	variants []variant
	parent   btrfs.Snapshot
}

// variant receives one stream format three times: uninterrupted, with a resume, and with btrfs
// receive in a separate pool.
type variant struct {
	f          format
	whole, cut *replicated
	progs      *btrfs.Pool
}

// replicated is a replica and the differences between its extent sharing and that of btrfs
// receive.
type replicated struct {
	*site
	less, more btrfstest.Sharing
}

func newLineage(t *testing.T, seed uint64, sums *tally) *lineage {
	t.Helper()
	mounts := []string{"", "compress-force=zstd", "compress-force=lzo", "compress-force=zlib"}
	target := btrfstest.PoolOptions{Mount: mounts[seed/4%2]}
	s := newSite(t, btrfstest.PoolOptions{Mount: mounts[seed%4]}, target)
	c := &lineage{site: s, rng: rand.New(rand.NewPCG(seed, 4)), sums: sums}
	for i, f := range []format{formatV1, formatPlain, formatV2} {
		id := fmt.Sprintf("%dWAYAAAAAAAA", i)
		w := variant{
			f: f, whole: &replicated{site: s.as("A" + id)}, cut: &replicated{site: s.as("B" + id)},
			progs: btrfstest.NewPool(t, target),
		}
		w.cut.target.SetPace(often, 0)
		c.variants = append(c.variants, w)
	}
	return c
}

// grow takes the next snapshot and receives it in every variant.
func (c *lineage) grow(t *testing.T) {
	t.Helper()
	must(t, btrfstest.Mutate(c.dir(), c.rng.Uint64(), 20+c.rng.IntN(100)))
	snap := c.snapshot(t)
	want := digest(t, c.at(snap))
	for _, w := range c.variants {
		stream := c.send(t, w.f, snap, c.parent)
		uncompressed := stream // of the same version, because the kernel may clone a range in only one of them
		if w.f.compressed {
			uncompressed = c.send(t, formatPlain, snap, c.parent)
		}
		links := w.byProgs(t, snap, uncompressed)
		whole := w.whole.receiveStream(t, w.whole.spec(snap, c.parent), stream)
		c.compare(t, want, links, w.whole, whole)
		w.cut.cut(t, w.f, snap, c.parent, c.rng)
		spec, rest := w.cut.rest(t, w.f, snap, c.parent)
		c.compare(t, want, links, w.cut, w.cut.receiveStream(t, spec, rest))
		if t.Failed() {
			t.Fatalf("%s of %s", w.f.name, snap.Name)
		}
		c.sums.shared.Add(links.Shared())
		c.sums.sharedAtSource.Add(reflinks(t, c.at(snap)).Shared())
	}
	c.sums.snapshots.Add(1)
	c.parent = snap
}

// byProgs returns the reflinks that btrfs receive creates from a stream. The stream must be
// uncompressed, because btrfs-progs 6.2 crashes on some compressed extents ("double free").
// The source cannot serve as the reference, because the kernel sends some shared ranges, such
// as unaligned file tails, as data.
func (w *variant) byProgs(t *testing.T, snap btrfs.Snapshot, stream []byte) btrfstest.Reflinks {
	t.Helper()
	receiveByProgs(t, w.progs.Path(), stream)
	must(t, w.progs.SyncFS())
	return reflinks(t, filepath.Join(w.progs.Path(), snap.Name))
}

// compare checks that the tree matches the source and shares the same extents as with btrfs
// receive.
func (c *lineage) compare(
	t *testing.T, want btrfstest.Tree, links btrfstest.Reflinks, r *replicated, got receive.Received,
) {
	t.Helper()
	c.sums.received.Add(1)
	path := r.data(t, got)
	wantTree(t, want, path)
	have := reflinks(t, path)
	lost, notHere := r.less.Lost(links, have)
	if lost != "" {
		t.Errorf("no longer shared:\n%s", lost)
	}
	more, notThere := r.more.Lost(have, links)
	if more != "" {
		t.Errorf("unexpectedly shared:\n%s", more)
	}
	c.sums.tolerated.Add(int64(notHere + notThere))
}

func reflinks(t *testing.T, dir string) btrfstest.Reflinks {
	t.Helper()
	links, err := btrfstest.ReadReflinks(dir)
	must(t, err)
	return links
}
