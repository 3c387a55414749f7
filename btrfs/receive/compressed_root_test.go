//go:build root

package receive_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/testtier"
)

// formatPlain is formatV2 without compression.
var formatPlain = format{"v2 plain", 2, false}

// chain is a sequence of received snapshots, each the parent of the next.
type chain struct {
	dir  string
	made int
}

func newChain(t *testing.T, dir string) *chain {
	t.Helper()
	must(t, os.Mkdir(dir, 0o700))
	return &chain{dir: dir}
}

// add applies a stream and returns the path of the new subvolume.
func (c *chain) add(t *testing.T, stream []byte) string {
	t.Helper()
	var parent *os.File
	if c.made > 0 {
		var err error
		parent, err = os.Open(filepath.Join(c.dir, fmt.Sprint(c.made-1)))
		must(t, err)
		defer func() { must(t, parent.Close()) }()
	}
	path, err := apply(t, c.dir, fmt.Sprint(c.made), stream, 0, parent)
	must(t, err)
	c.made++
	return path
}

// TestApply_CompressedMatchesPlain compares snapshots of randomly changed files with
// their copies from full and incremental streams, both plain and compressed.
//
//test:full
func TestApply_CompressedMatchesPlain(t *testing.T) {
	for _, algorithm := range []string{"zstd", "lzo", "zlib"} {
		for seed := range uint64(testtier.Choose(2, 40)) {
			t.Run(fmt.Sprint(algorithm, seed), func(t *testing.T) { compareFormats(t, algorithm, seed) })
		}
	}
}

func compareFormats(t *testing.T, algorithm string, seed uint64) {
	t.Helper()
	s := newSite(t, compressed(algorithm), btrfstest.PoolOptions{})
	p := &inlineMutator{
		t: t, dir: filepath.Join(s.dir(), "pinched"), rng: rand.New(rand.NewPCG(seed, 413)), grows: seed%2 == 1,
	}
	mutated := filepath.Join(s.dir(), "mutated")
	must(t, errors.Join(os.Mkdir(p.dir, 0o755), os.Mkdir(mutated, 0o755)))
	plain, packed := newChain(t, filepath.Join(s.pool.Path(), "plain")), newChain(t, filepath.Join(s.pool.Path(), "packed"))
	var parent btrfs.Snapshot
	encoded := 0
	for round := range 4 {
		for range 80 {
			p.change()
		}
		if p.grows {
			must(t, btrfstest.Mutate(mutated, seed*100+uint64(round), 60))
		}
		snap := s.snapshot(t)
		full := newChain(t, filepath.Join(s.pool.Path(), fmt.Sprint("full", round)))
		s.compare(t, snap, parent, plain, packed)
		encoded += encodedWrites(t, s.compare(t, snap, btrfs.Snapshot{}, full, full))
		parent = snap
	}
	// Unless files grow, the zero tails that force plain data are rare.
	if encoded == 0 && !p.grows {
		t.Error("compressed stream has no encoded writes")
	}
}

// compare receives snap in both formats and returns the compressed stream.
func (s *site) compare(t *testing.T, snap, parent btrfs.Snapshot, plain, packed *chain) []byte {
	t.Helper()
	a, b := s.send(t, formatPlain, snap, parent), s.send(t, formatV2, snap, parent)
	want := digest(t, s.at(snap))
	for _, path := range []string{plain.add(t, a), packed.add(t, b)} {
		if diff := btrfstest.Diff(want, digest(t, path)); diff != "" {
			t.Errorf("%s differs from its source:\n%s", path, diff)
		}
	}
	return b
}

// tail creates a one-block file whose extent ends within the block, followed by implicit
// zeros.
func tail(t *testing.T, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644)
	must(t, err)
	_, err = f.WriteString(strings.Repeat("so little ", 42)[:413])
	must(t, errors.Join(err, f.Sync(), unix.Fallocate(int(f.Fd()), 0, 413, 4096-413), f.Close()))
}

// With a compressed stream from Linux 6.18, such a 4096-byte file would shrink to 413 bytes or
// keep stale data in its tail.
func TestApply_GrownInlineExtentKeepsTail(t *testing.T) {
	s := newSite(t, compressed("zstd"), btrfstest.PoolOptions{})
	at := func(name string) string { return filepath.Join(s.dir(), name) }
	text := bytes.Repeat([]byte("all work and no play "), 2000)
	must(t, os.WriteFile(at("changed"), text[:4096], 0o644))
	must(t, os.WriteFile(at("other"), text[:8192], 0o644))
	share(t, at("shared"), at("other"), 0)
	chain := newChain(t, filepath.Join(s.pool.Path(), "chain"))
	first := s.snapshot(t)
	wantSame(t, s.at(first), chain.add(t, s.send(t, formatV2, first, btrfs.Snapshot{})))

	tail(t, at("made"))
	tail(t, at("changed"))
	tail(t, at("shared"))
	share(t, at("shared"), at("other"), 4096) // unchanged, so not in the incremental stream
	second := s.snapshot(t)
	wantSame(t, s.at(second), chain.add(t, s.send(t, formatV2, second, first)))
	full := newChain(t, filepath.Join(s.pool.Path(), "full"))
	wantSame(t, s.at(second), full.add(t, s.send(t, formatV2, second, btrfs.Snapshot{})))
}

// share clones the range from offset to EOF from one file to another.
func share(t *testing.T, to, from string, offset int64) {
	t.Helper()
	source, err := os.Open(from)
	must(t, err)
	f, err := os.OpenFile(to, os.O_RDWR|os.O_CREATE, 0o644)
	must(t, err)
	must(t, btrfs.CloneRange(f, offset, source, offset, 0))
	must(t, errors.Join(source.Close(), f.Close()))
}
