//go:build root

package receive_test

import (
	"os/exec"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
)

func (s *site) shell(t *testing.T, script string) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", `put() { dd if=/dev/urandom of=$1 bs=4096 count=$2 seek=${3:-0} conv=notrunc; }; `+script)
	cmd.Dir = s.dir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

//test:full
func TestCountChanges_OnSourceAndTarget(t *testing.T) {
	const block = 4096
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	var parent btrfs.Snapshot
	var previous receive.Received
	for _, step := range []struct {
		name, script string
		full         bool
		want         btrfs.Changes
	}{
		{"first", "mkdir -p a/b; for i in $(seq 20); do put a/b/$i 1; done; put vm 64; ln vm vm2", true, btrfs.Changes{Added: 21, Bytes: 84 * block}},
		{"import", "seq 900 | (cd a; xargs touch)", false, btrfs.Changes{Added: 900}},
		{"renamed folder", "mv a c; mv c/1 c/one", false, btrfs.Changes{}},
		{"chown and touch", "chown -R 7:7 .; touch c/b/*", false, btrfs.Changes{}},
		{"VM image", "put vm 1 3; put vm 1 40", false, btrfs.Changes{Modified: 1, Bytes: 2 * block}},
		{"defragment", "btrfs filesystem defragment -f vm", false, btrfs.Changes{}},
		{"forged time", "touch -r vm t; put vm 1 50; touch -r t vm; rm t", false, btrfs.Changes{Modified: 1, Bytes: block}},
		{"truncate", ": > c/b/1", false, btrfs.Changes{Modified: 1}},
		{"save by rename", "put t 1; mv t c/b/2", false, btrfs.Changes{Modified: 1, Bytes: block}},
		{"encrypt and delete", "put c/b/x 1; rm c/b/3", false, btrfs.Changes{Added: 1, Deleted: 1, Bytes: block}},
		{"unchanged full", "true", true, btrfs.Changes{}},
		{"forged full", "touch -r c/b/4 t; put c/b/4 1; touch -r t c/b/4; rm t c/b/5", true, btrfs.Changes{Modified: 1, Deleted: 1, Bytes: block}},
		{"delete all but one", "mv c/b/6 .; rm -r c vm vm2", false, btrfs.Changes{Deleted: 919}},
	} {
		s.shell(t, step.script)
		snap := s.snapshot(t)
		onSource, err := s.source.CountChanges(t.Context(), btrfs.CountRequest{Before: parent.UUID, After: snap.UUID})
		must(t, err)
		if step.full {
			parent = btrfs.Snapshot{}
		}
		got := s.receive(t, formatV2, snap, parent)
		onTarget, err := s.pool.CountChanges(t.Context(), btrfs.CountRequest{Before: previous.UUID, After: got.UUID, Incremental: !step.full})
		must(t, err)
		if onSource != step.want || onTarget != step.want {
			t.Errorf("%s: source %+v, target %+v, want %+v", step.name, onSource, onTarget, step.want)
		}
		parent, previous = snap, got
	}
}

//test:full
func TestCountChanges_TracksFileCountOfRandomTrees(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	var parent btrfs.Snapshot
	var previous receive.Received
	var files int64
	for seed := range uint64(8) {
		must(t, btrfstest.Mutate(s.dir(), seed, 150))
		snap := s.snapshot(t)
		got := s.receive(t, formatV2, snap, parent)
		changes, err := s.pool.CountChanges(t.Context(), btrfs.CountRequest{Before: previous.UUID, After: got.UUID, Incremental: true})
		must(t, err)
		all, err := s.pool.CountChanges(t.Context(), btrfs.CountRequest{After: got.UUID})
		must(t, err)
		if files += changes.Added - changes.Deleted; files != all.Added {
			t.Fatalf("seed %d: the changes add up to %d files, want %d", seed, files, all.Added)
		}
		parent, previous = snap, got
	}
}
