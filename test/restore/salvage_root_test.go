//go:build root

package restore

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// loseShare deletes a share and all source snapshots.
func loseShare(a *lab.Appliance, subvolumes ...string) {
	a.T.Helper()
	a.Kill(syscall.SIGTERM)
	a.InPool("btrfs -q subvolume delete " + strings.Join(subvolumes, " ") + " .btrmesh/snapshots/*/*")
	a.Start()
}

const filesWithOneBad = `mkdir dir; for n in {1..19}; do echo $n >dir/$n; done; sha256sum dir/* >sums
	head -c 3M /dev/urandom >dir/10bad; ln dir/10bad link; btrfs -q subvolume create cache`

// wantSalvaged checks that a restore of filesWithOneBad fails with a list, and has every other file.
func wantSalvaged(a *lab.Appliance, as string, args ...string) {
	a.T.Helper()
	a.Refuses(problem.ExitFailure, "skipped: dir/10bad", append(args, "--skip-damaged", "--allow-missing")...)
	a.InPool(`cd ` + as + `; sha256sum --quiet -c sums; test ! -e dir/10bad; test ! -e link; touch cache/usable`)
}

//test:full
func TestRestore_SkipsFileThatRottedInTheOnlyCopy(t *testing.T) {
	t.Parallel()
	f := lab.NewFileLab(t, lab.PoolSize)
	a, b := f.A, f.B
	f.Commit(filesWithOneBad)
	f.CorruptReplica("dir/10bad", 2<<20)
	loseShare(a, "photos/cache", "photos")

	for at, commands := range map[*lab.Appliance]map[string][]string{
		a: {"by-file": {"restore", "photos", "--to", filepath.Join(a.Pool.Path(), "by-file")}},
		b: {"by-disk": {
			"restore", "photos@nas-a", "--from-disk", b.Pool.Path(), "--as", filepath.Join(b.Pool.Path(), "by-disk"),
		}},
	} {
		for as, args := range commands {
			at.Refuses(problem.ExitFailure, "--skip-damaged", append(args, "--allow-missing")...)
			at.InPool("test ! -e " + as)
			wantSalvaged(at, as, args...)
		}
	}
	wantSalvaged(b, "by-replica", "restore", "photos@nas-a", "--as", "by-replica")
	b.InPool("btrfs subvolume show by-disk")

	// A failed transfer leaves a mark, so status does not suggest the same command again.
	restore := []string{"restore", "photos-nas-b", "--as", "by-task"}
	a.Refuses(problem.ExitFailure, "--skip-damaged", append(restore, "--allow-missing")...)
	a.Eventually(lab.Patience, "status suggests --skip-damaged", func() bool {
		status, _, _ := a.Run("status", "--verbose")
		return strings.Contains(status, "restore photos-nas-b --as photos --skip-damaged")
	})
	wantSalvaged(a, "by-task", restore...)
}

//test:full
func TestRestore_ReadsTheMarkOfReadableDamage(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	f := &lab.FileLab{Tb: t, A: a, B: b, Share: a.Share("photos")}
	for _, one := range l.Nodes {
		one.Start()
	}
	lab.Pair(a, b)
	lab.Pair(b, c)
	lab.MustRun(t, "mount", "-o", "remount,nodatasum", b.Pool.Path())
	f.Commit(filesWithOneBad + `; yes "damage in this file" | head -c 20000 >>dir/10bad`)
	btrfstest.CorruptAt(t, b.Pool, filepath.Join(b.Newest("nas-a", "photos"), "dir/10bad"), 1<<20)
	b.FindsDamage("dir/10bad", "photos@nas-a", "--deep")
	loseShare(a, "photos/cache", "photos")

	for at, commands := range map[*lab.Appliance]map[string][]string{
		a: {
			"by-task": {"restore", "photos-nas-b", "--as", "by-task"},
			"by-file": {"restore", "photos", "--to", filepath.Join(a.Pool.Path(), "by-file")},
		},
		b: {
			"by-replica": {"restore", "photos@nas-a", "--as", "by-replica"},
			"by-disk": {
				"restore", "photos@nas-a", "--from-disk", b.Pool.Path(), "--as", filepath.Join(b.Pool.Path(), "by-disk"),
			},
		},
	} {
		for as, args := range commands {
			at.Refuses(problem.ExitFailure, "damaged: dir/10bad", append(args, "--allow-missing")...)
			at.InPool("test ! -e " + as)
			wantSalvaged(at, as, args...)
		}
	}

	a.Kill(syscall.SIGKILL)
	b.Must("appliance", "replace", "nas-a", "nas-c", "--yes")
	for _, step := range []struct{ flags, want string }{
		{"--allow-missing", "sudo btrmesh recover --allow-missing --skip-damaged"},
		{"--allow-missing --skip-damaged", "skipped: photos/dir/10bad"},
	} {
		if _, stderr, code := c.Run(strings.Fields("recover " + step.flags)...); code == 0 || !strings.Contains(stderr, step.want) {
			t.Errorf("recover %s exits with %d and lacks %q:\n%s", step.flags, code, step.want, stderr)
		}
	}
	c.InPool(`cd photos; sha256sum --quiet -c sums; test ! -e dir/10bad`)
	c.Must("task", "run", "photos-nas-b", "--wait")
	b.Must("verify", "photos@nas-c", "--deep")
}

//test:full
func TestRestore_NestedPartsAndStubsAreUsable(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.InPool(`cd photos; mkdir -m 750 dir; chown 7:8 dir; for s in raw raw/year cache; do btrfs -q subvolume create dir/$s; done
		echo raw >dir/raw/file; echo year >dir/raw/year/file; btrfs -q subvolume snapshot -r dir/cache frozen; touch -d 2020-01-01 dir`)
	a.Must("policy", "add", "everything", "--all", "--exclude", "photos/dir/cache", "--copies", "1", "--every", "5m", "--yes")
	a.Eventually(lab.Patience, "the tree is copied", func() bool { return len(lab.Items[control.Replica](b, "replica", "list")) == 3 })
	a.Must("task", "run", "photos-nas-b", "--wait")
	const whole = `; test "$(cat dir/raw/file dir/raw/year/file | xargs)" = "raw year"; touch dir/cache/usable frozen/usable
		test $(stat -c %u dir/cache) = 7`

	a.Must("restore", "photos-nas-b", "--as", "local")
	a.InPool(`cd local` + whole + `; btrfs subvolume show dir/raw/year; btrfs subvolume show dir/cache; test ! dir -nt frozen`)
	b.Must("restore", "photos@nas-a", "--as", "received")
	b.InPool(`cd received` + whole)
	a.Must("restore", "photos", "--to", filepath.Join(a.Pool.Path(), "files"))
	a.InPool(`cd files` + whole)
	b.Must("restore", "photos@nas-a", "--from-disk", b.Pool.Path(), "--as", filepath.Join(b.Pool.Path(), "disk"))
	b.InPool(`cd disk` + whole + `; btrfs subvolume show dir/raw/year`)

	b.Kill(syscall.SIGTERM)
	b.InPool(`btrfs -q subvolume delete .btrmesh/replicas/*/*year/2*/data
		mkdir .btrmesh/incoming/assembly-left; cd .btrmesh/incoming/assembly-left
		btrfs -q subvolume create share; btrfs -q subvolume create share/inner`)
	b.Start()
	a.Kill(syscall.SIGTERM)
	b.Refuses(problem.ExitFailure, "missing: dir/raw/year", "restore", "photos@nas-a", "--as", "lacking")
	b.Refuses(problem.ExitFailure, "missing: dir/raw/year",
		"restore", "photos@nas-a", "--to", filepath.Join(b.Pool.Path(), "lacking"))
	b.InPool(`test ! -e lacking; test ! -e .btrmesh/incoming/assembly-left`)
	b.Must("restore", "photos@nas-a", "--as", "lacking", "--allow-missing")
	b.InPool(`test $(cat lacking/dir/raw/file) = raw; touch lacking/dir/raw/year/usable`)
}

//test:full
func TestRestore_FetchesFromPreviousRelease(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Start()
	b.StartRelease(lab.PreviousRelease())
	lab.Pair(a, b)
	a.MakeShares(lab.NestedSet...)
	a.Must("policy", "add", "everything", "--all", "--exclude", "restored*", "--copies", "1", "--every", "1h", "--yes")
	var names []string
	for _, version := range []string{"first", "second"} {
		a.Stamp(version, lab.NestedSet...)
		a.RunAll()
		names = append(names, lab.Items[control.Snapshot](b, "snapshot", "list", "photos@nas-a")[0].Name)
	}
	loseShare(a, "photos/raw", "photos")
	a.WantRestored("second", "restore", "photos-nas-b")
	a.WantRestored("first", "restore", "photos-nas-b", "--at", names[0])
	a.Refuses(problem.ExitNotFound, names[0], "restore", "photos-nas-b", "--at", "20010101T000000Z", "--as", "none")
}

//test:full
func TestTaskRestore_FetchesGoodCopyOfDamagedSnapshot(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	marker := []byte("on the disk of the source ")
	content := bytes.Repeat(marker, 1000)
	if err := os.WriteFile(filepath.Join(share, "file"), content, 0o600); err != nil {
		t.Fatal(err)
	}
	lab.Fill(t, share, "large", 4<<20)
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "photos-nas-b", "--wait")
	btrfstest.Corrupt(t, a.Pool, marker)

	_, hints, _ := b.Run("verify", "photos@nas-a", "--deep")
	if !strings.Contains(hints, "on nas-a: sudo btrmesh restore photos-nas-b") || strings.Contains(hints, "--full") {
		t.Errorf("verify should suggest a restore and no full run:\n%s", hints)
	}
	a.Must("restore", "photos-nas-b", "--as", "photos-restored")
	if got, err := os.ReadFile(share + "-restored/file"); err != nil || !bytes.Equal(got, content) {
		t.Fatalf("the restored file has %d bytes, %v", len(got), err)
	}

	lab.MustRun(t, "mv", share, share+"-damaged")
	lab.MustRun(t, "mv", share+"-restored", share)
	a.Must("task", "run", "photos-nas-b", "--wait")
	if run := lab.Items[control.Run](a, "task", "history", "photos-nas-b")[0]; run.StreamBytes > 1<<20 {
		t.Errorf("the run after the restore sent %d bytes", run.StreamBytes)
	}
	b.Must("verify", "photos@nas-a", "--deep")
}
