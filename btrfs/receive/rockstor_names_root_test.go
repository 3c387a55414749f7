//go:build root

package receive_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
)

// confusingPaths returns the paths below .btrmesh that Rockstor misreads, that end like a share, or that end like another.
func confusingPaths(t *testing.T, pool *btrfs.Pool) (paths []string) {
	t.Helper()
	confusing := regexp.MustCompile(`[\pZ\p{Cc}]|@/|[A-Za-z0-9_-].?$`)
	listing := runTool(t, "btrfs", "subvolume", "list", pool.Path())
	for line := range strings.Lines(listing) {
		_, at, isOurs := strings.Cut(strings.TrimSuffix(line, "\n"), " path "+btrfs.DirName)
		if isOurs && (confusing.MatchString(at) || strings.Count(listing, filepath.Base(at)+"\n") > 1) {
			paths = append(paths, at)
		}
	}
	return paths
}

func (s *site) wantRockstorNames(t *testing.T) {
	t.Helper()
	if paths := append(confusingPaths(t, s.source), confusingPaths(t, s.pool)...); len(paths) > 0 {
		t.Errorf("these paths confuse Rockstor: %q", paths)
	}
}

// moveToRockstor converts both pools, and returns the number of changed names.
func (s *site) moveToRockstor(t *testing.T) int {
	t.Helper()
	s.source.UseRockstorNames()
	s.pool.UseRockstorNames()
	snapshots, err := s.source.RenameForRockstor(t.Context())
	must(t, err)
	replicas, err := s.target.RenameForRockstor(t.Context())
	must(t, err)
	return snapshots + replicas
}

// replicateAs writes text, and copies a new snapshot to a replica of each name.
func (s *site) replicateAs(t *testing.T, names []string, text string, parent btrfs.Snapshot) btrfs.Snapshot {
	t.Helper()
	must(t, os.WriteFile(s.dir()+"/file", []byte(text), 0o600))
	snap := s.snapshot(t)
	stream := s.send(t, formatV2, snap, parent)
	for _, name := range names {
		spec := s.spec(snap, parent)
		spec.Share = name
		s.receiveStream(t, spec, stream)
	}
	return snap
}

func (s *site) wantReplicas(t *testing.T, replicas, snapshots int) []receive.Replica {
	t.Helper()
	all, err := s.target.Replicas(t.Context())
	must(t, err)
	if len(all) != replicas {
		t.Fatalf("there are %d replicas, want %d", len(all), replicas)
	}
	for _, r := range all {
		for _, got := range r.Snapshots {
			if got.Problem != "" || len(r.Snapshots) != snapshots {
				t.Fatalf("want %d intact snapshots in %+v", snapshots, r)
			}
			if info, err := os.Lstat(r.DataPath(got)); err != nil || !info.IsDir() {
				t.Errorf("%s is not a directory: %v", r.DataPath(got), err)
			}
		}
	}
	return all
}

func wantFileIn(t *testing.T, dir, want string) {
	t.Helper()
	if got, err := os.ReadFile(dir + "/file"); err != nil || string(got) != want {
		t.Errorf("%s has %q, %v; want %q", dir, got, err, want)
	}
}

func awkwardNames() []string {
	names := []string{"Family Photos", "Family%20Photos", "@", "@/home", "data", strings.Repeat("a ", 127)}
	pieces := []string{"a", "@", " ", "/", "%", ".", "\u00a0", "\u2003"}
	rng := rand.New(rand.NewPCG(1, 2))
	for range 4 {
		names = append(names, "x"+pieces[rng.IntN(len(pieces))]+pieces[rng.IntN(len(pieces))]+pieces[rng.IntN(len(pieces))])
	}
	return names
}

func TestRockstor_NewNamesAreSafeAndLeaveNothing(t *testing.T) {
	s, names := rockstorSite(t), awkwardNames()
	s.moveToRockstor(t)
	snap := s.replicateAs(t, names, "first", btrfs.Snapshot{})
	apps, err := s.source.Share(t.Context(), "apps")
	must(t, err)
	twin, err := s.source.Snapshot(t.Context(), apps, "other", snap.Time)
	must(t, err)
	s.wantRockstorNames(t)
	replicas := s.pool.Path() + "/.btrmesh/replicas/" + sourceName
	wantFileIn(t, replicas+"/Family Photos/latest", "first")
	wantFileIn(t, s.at(snap), "first")
	if listed := runTool(t, "ls", filepath.Dir(s.at(snap))); listed != snap.Name+"\n" {
		t.Errorf("ls lists the source snapshots %q", listed)
	}

	for _, r := range s.wantReplicas(t, len(names), 1) {
		must(t, s.target.Try(t.Context(), r.Snapshots[0], func(*os.File) error { s.wantRockstorNames(t); return nil }))
		must(t, s.target.DeleteAll(t.Context(), r))
	}
	must(t, s.source.ReleaseSnapshot(t.Context(), snap, "task"))
	must(t, s.source.DeleteByID(twin.ID)) // as Rockstor does
	_, err = s.source.SweepSnapshots(t.Context())
	must(t, err)
	_, err = s.target.Sweep(t.Context())
	must(t, err)
	if left := runTool(t, "find", replicas, s.source.Path()+"/.btrmesh/snapshots", "-mindepth", "1"); left != "" {
		t.Errorf("left after the deletions:\n%s", left)
	}
}

func TestRockstor_RenamingKeepsPathsAndParents(t *testing.T) {
	s, names := rockstorSite(t), awkwardNames()
	first := s.replicateAs(t, names, "first", btrfs.Snapshot{})
	before := s.wantReplicas(t, len(names), 1)
	if got := confusingPaths(t, s.pool); len(got) != len(names) {
		t.Fatalf("only %q confuse Rockstor before the renaming", got)
	}
	s.moveToRockstor(t)
	if again := s.moveToRockstor(t); again != 0 {
		t.Errorf("a second call changed %d names", again)
	}
	held, err := s.source.Snapshots(t.Context())
	if err != nil || len(held) != 1 || held[0].CTransID != first.CTransID || !held[0].HeldBy("task") {
		t.Errorf("the source has %+v, %v; want %+v", held, err, first)
	}

	s.replicateAs(t, names, "second", first)
	s.wantRockstorNames(t)
	s.wantReplicas(t, len(names), 2)
	wantFileIn(t, s.at(first), "first")
	for _, r := range before {
		wantFileIn(t, r.Path+"/latest", "second")
		wantFileIn(t, r.Path+"/"+first.Name+"/data", "first")
		if now, _, err := s.target.Find(t.Context(), s.id, r.Share); err != nil || now.Path != r.Path {
			t.Errorf("the path %q is now %q, %v", r.Path, now.Path, err)
		}
		must(t, s.target.Delete(t.Context(), r, r.Snapshots[0]))
	}
	s.wantReplicas(t, len(names), 1)
}

// Each name changes in two system calls, so there is only one state in between.
func TestRockstor_RenamingCompletesAfterKill(t *testing.T) {
	s, names := rockstorSite(t), []string{"Family Photos"}
	first := s.replicateAs(t, names, "first", btrfs.Snapshot{})
	r := s.wantReplicas(t, 1, 1)[0]
	for entry, to := range map[string]string{
		s.at(first):                ".btrmesh-v1-" + first.Name + "-" + first.ShareUUID.String() + "..",
		r.DataPath(r.Snapshots[0]): "btrmesh-v1-data-" + r.Snapshots[0].UUID.String() + "..",
		r.Path:                     "Family%20Photos",
	} {
		must(t, os.Symlink(to, filepath.Dir(entry)+"/"+to))
	}
	_, err := s.target.Sweep(t.Context())
	must(t, err)
	s.wantReplicas(t, 1, 1)

	s.moveToRockstor(t)
	s.replicateAs(t, names, "second", first)
	s.wantRockstorNames(t)
	if broken := runTool(t, "find", s.source.Path(), s.pool.Path(), "-xtype", "l"); broken != "" {
		t.Errorf("broken links:\n%s", broken)
	}
}

func TestRockstor_RenamingKeepsCheckpoint(t *testing.T) {
	for _, f := range []format{formatV1, formatV2} {
		s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
		var parent btrfs.Snapshot
		for _, text := range []string{"cut before the renaming", "cut after the renaming"} {
			text = strings.Repeat(text, 50000)
			must(t, os.WriteFile(s.dir()+"/file", []byte(text), 0o600))
			snap := s.snapshot(t)
			stream := s.send(t, f, snap, parent)
			s.receiveCut(t, s.spec(snap, parent), stream, len(stream)/2)
			if parent.ID == 0 {
				s.moveToRockstor(t)
			}
			s.wantRockstorNames(t)
			spec, rest := s.rest(t, f, snap, parent)
			if got := s.receiveStream(t, spec, rest); got.ResumedBytes == 0 {
				t.Errorf("the %s stream did not resume", f.name)
			}
			wantSame(t, s.at(snap)+"/.", s.latest(t))
			parent = snap
		}
	}
}

func TestRockstor_PoolContinuesOnOtherSystem(t *testing.T) {
	s, names := rockstorSite(t), []string{"Family Photos"}
	s.moveToRockstor(t)
	first := s.replicateAs(t, names, "first", btrfs.Snapshot{})
	for _, pool := range []**btrfs.Pool{&s.source, &s.pool} {
		plain, err := btrfs.OpenPool((*pool).Path())
		must(t, err)
		t.Cleanup(func() { must(t, plain.Close()) })
		*pool = plain
	}
	s.target = receive.NewTarget(s.pool, discard())
	s.replicateAs(t, names, "second", first)
	wantFileIn(t, s.wantReplicas(t, 1, 2)[0].Path+"/latest", "second")
	if all, err := s.source.SnapshotsOf(t.Context(), s.share.UUID); err != nil || len(all) != 2 {
		t.Errorf("the source has %+v, %v; want both snapshots", all, err)
	}
}
