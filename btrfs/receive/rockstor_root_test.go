//go:build root

package receive_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
)

func runTool(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v: %s", name, args, err, out)
	}
	return string(out)
}

// rockstorHazards models how Rockstor treats a pool without nested subvolumes. It returns the
// subvolumes of btrmesh that Rockstor would import as shares, and those that it would list as a
// share's snapshot under a name whose deletion hits a user's subvolume.
func rockstorHazards(t *testing.T, pool string) (hazards []string) {
	t.Helper()
	var snapshots []string
	for line := range strings.Lines(runTool(t, "btrfs", "subvolume", "list", "-s", pool)) {
		snapshots = append(snapshots, field(line, "path"))
	}
	ours := func(path string) bool { return strings.HasPrefix(path, btrfs.DirName+"/") }
	shown := map[string]bool{} // UUIDs of shares and their descendants
	for line := range strings.Lines(runTool(t, "btrfs", "subvolume", "list", "-q", "-u", pool)) {
		path := field(line, "path")
		isShare := !slices.Contains(snapshots, path) || !strings.Contains(path, "/")
		if !isShare && !shown[field(line, "parent_uuid")] {
			continue
		}
		shown[field(line, "uuid")] = true
		victim := slices.IndexFunc(snapshots, func(s string) bool { return !ours(s) && strings.HasSuffix(s, filepath.Base(path)) })
		switch {
		case ours(path) && isShare:
			hazards = append(hazards, path+" is a share")
		case ours(path) && victim >= 0:
			hazards = append(hazards, "deleting "+path+" deletes "+snapshots[victim])
		}
	}
	return hazards
}

func field(line, name string) string {
	words := strings.Fields(line)
	return words[slices.Index(words, name)+1]
}

func wantNoHazards(t *testing.T, pool *btrfs.Pool) {
	t.Helper()
	if hazards := rockstorHazards(t, pool.Path()); len(hazards) > 0 {
		t.Errorf("in Rockstor, %s", strings.Join(hazards, "; "))
	}
}

// rockstorSite returns a site whose pools have a cloned share called appdata.
func rockstorSite(t *testing.T) *site {
	t.Helper()
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	for _, pool := range []string{s.source.Path(), s.pool.Path()} {
		runTool(t, "btrfs", "subvolume", "create", pool+"/apps")
		runTool(t, "btrfs", "subvolume", "snapshot", pool+"/apps", pool+"/appdata")
	}
	must(t, os.WriteFile(s.dir()+"/file", []byte("first"), 0o600))
	return s
}

func TestRockstor_IgnoresStagingAndReplicas(t *testing.T) {
	s := rockstorSite(t)
	var parent btrfs.Snapshot
	for _, text := range []string{"full", "incremental"} {
		must(t, os.WriteFile(s.dir()+"/file", []byte(text), 0o600))
		snap := s.snapshot(t)
		spec := s.spec(snap, parent)
		spec.Progress = func(int64) { wantNoHazards(t, s.pool) }
		s.receiveStream(t, spec, s.send(t, formatV2, snap, parent))
		wantSame(t, s.at(snap), s.latest(t))
		parent = snap
	}
	wantNoHazards(t, s.pool)
	wantNoHazards(t, s.source)
}

// In a failback, the parent is a snapshot of one of the target's own shares.
func TestRockstor_IgnoresReplicaBuiltOnLocalSnapshot(t *testing.T) {
	s := rockstorSite(t)
	s.pool, s.target = s.source, receive.NewTarget(s.source, discard())
	parent := s.snapshot(t)
	must(t, os.WriteFile(s.dir()+"/new", []byte("second"), 0o600))
	snap := s.snapshot(t)
	spec := s.spec(snap, parent)
	spec.Own = []btrfs.Snapshot{parent}
	s.receiveStream(t, spec, s.send(t, formatV2, snap, parent))
	wantSame(t, s.at(snap), s.latest(t))
	wantNoHazards(t, s.pool)
}

// receivePlain stores snap as a plain subvolume, like earlier releases, and returns its path.
func (s *site) receivePlain(t *testing.T, snap btrfs.Snapshot) string {
	t.Helper()
	got := s.receive(t, formatV2, snap, btrfs.Snapshot{})
	data := s.data(t, got)
	must(t, s.pool.DeleteByID(got.ID))
	dir, err := os.Open(filepath.Dir(data))
	must(t, err)
	defer func() { must(t, dir.Close()) }()
	stream := sendstream.NewReader(bytes.NewReader(s.send(t, formatV2, snap, btrfs.Snapshot{})), sendstream.Limits{})
	applied, err := receive.Apply(t.Context(), dir, stream, receive.Options{Name: "data"})
	must(t, err)
	must(t, receive.Seal(applied, snap.Time))
	must(t, applied.Root.Close())
	return data
}

func TestRockstor_SweepConvertsUnusedPlainReplica(t *testing.T) {
	s := rockstorSite(t)
	first := s.snapshot(t)
	data := s.receivePlain(t, first)
	s.receive(t, formatV2, s.snapshot(t), first)
	sweep := func(wantHazards int) {
		t.Helper()
		_, err := s.target.Sweep(t.Context())
		must(t, err)
		if got := rockstorHazards(t, s.pool.Path()); len(got) != wantHazards {
			t.Errorf("hazards are %q, want %d", got, wantHazards)
		}
		wantSame(t, s.at(first), data)
	}

	imported := t.TempDir() + strings.TrimPrefix(data, s.pool.Path())
	must(t, os.MkdirAll(imported, 0o755))
	must(t, unix.Mount(data, imported, "", unix.MS_BIND, ""))
	sweep(2)
	if health, err := s.pool.Health(); err != nil || !slices.Equal(health.Imported, []string{imported}) {
		t.Errorf("Imported = %q, %v, want %s", health.Imported, err, imported)
	}
	must(t, unix.Unmount(imported, unix.MNT_DETACH))

	must(t, s.target.Restore(t.Context(), s.replica(t).Snapshots[0], "restored"))
	sweep(2) // a failback finds its parent through the ancestry of the share
	runTool(t, "btrfs", "subvolume", "delete", s.pool.Path()+"/restored")

	must(t, s.pool.WriteMeta("pins.json", []byte(`[{"snapshot":"`+s.replica(t).Snapshots[0].UUID.String()+`"}]`)))
	sweep(2) // a pin refers to the local UUID
	must(t, s.pool.WriteMeta("pins.json", []byte("[]")))

	runTool(t, "btrfs", "subvolume", "snapshot", "-r", data, filepath.Dir(data)+"/btrmesh-replacement.tmp") // a crash
	sweep(0)
	must(t, os.WriteFile(s.dir()+"/new", []byte("third"), 0o600))
	third := s.snapshot(t)
	wantSame(t, s.at(third), s.data(t, s.receive(t, formatV2, third, first)))
}
