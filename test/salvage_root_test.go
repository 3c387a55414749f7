//go:build root

package test

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// inPool runs a script in the pool of a.
func (a *appliance) inPool(script string) {
	a.t.Helper()
	mustRun(a.t, "bash", "-exc", `cd "$0"; `+script, a.pool.Path())
}

// loseShare deletes a share and all source snapshots.
func (a *appliance) loseShare(subvolumes ...string) {
	a.t.Helper()
	a.kill(syscall.SIGTERM)
	a.inPool("btrfs -q subvolume delete " + strings.Join(subvolumes, " ") + " .btrmesh/snapshots/*/*")
	a.start()
}

const filesWithOneBad = `mkdir dir; for n in {1..19}; do echo $n >dir/$n; done; sha256sum dir/* >sums
	head -c 3M /dev/urandom >dir/10bad; ln dir/10bad link; btrfs -q subvolume create cache`

// wantSalvaged checks that a restore of filesWithOneBad fails with a list, and has every other file.
func (a *appliance) wantSalvaged(as string, args ...string) {
	a.t.Helper()
	a.refuses(control.ExitFailure, "skipped: dir/10bad", append(args, "--skip-damaged", "--allow-missing")...)
	a.inPool(`cd ` + as + `; sha256sum --quiet -c sums; test ! -e dir/10bad; test ! -e link; touch cache/usable`)
}

func TestRestore_SkipsFileThatRottedInTheOnlyCopy(t *testing.T) {
	t.Parallel()
	f := newFileLab(t, poolSize)
	a, b := f.a, f.b
	f.commit(filesWithOneBad)
	f.corruptReplica("dir/10bad", 2<<20)
	a.loseShare("photos/cache", "photos")

	for at, commands := range map[*appliance]map[string][]string{
		a: {"by-file": {"file", "restore", "photos", "--to", filepath.Join(a.pool.Path(), "by-file")}},
		b: {"by-disk": {
			"replica", "restore", "photos@nas-a", "--from-disk", b.pool.Path(), "--as", filepath.Join(b.pool.Path(), "by-disk"),
		}},
	} {
		for as, args := range commands {
			at.refuses(control.ExitFailure, "--skip-damaged", append(args, "--allow-missing")...)
			at.inPool("test ! -e " + as)
			at.wantSalvaged(as, args...)
		}
	}
	b.wantSalvaged("by-replica", "replica", "restore", "photos@nas-a", "--as", "by-replica")
	b.inPool("btrfs subvolume show by-disk")

	// A failed transfer leaves a mark, so status does not suggest the same command again.
	restore := []string{"task", "restore", "photos-nas-b", "--as", "by-task"}
	a.refuses(control.ExitFailure, "--skip-damaged", append(restore, "--allow-missing")...)
	a.eventually(patience, "status suggests --skip-damaged", func() bool {
		status, _, _ := a.run("status")
		return strings.Contains(status, "task restore photos-nas-b --as photos --skip-damaged")
	})
	a.wantSalvaged("by-task", restore...)
}

func TestRestore_ReadsTheMarkOfReadableDamage(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.nodes[0], l.nodes[1], l.nodes[2]
	f := &fileLab{tb: t, a: a, b: b, share: a.share("photos")}
	for _, one := range l.nodes {
		one.start()
	}
	pair(a, b)
	pair(b, c)
	mustRun(t, "mount", "-o", "remount,nodatasum", b.pool.Path())
	f.commit(filesWithOneBad + `; yes "damage in this file" | head -c 20000 >>dir/10bad`)
	btrfstest.CorruptAt(t, b.pool, filepath.Join(b.newest("nas-a", "photos"), "dir/10bad"), 1<<20)
	b.refuses(control.ExitFailure, "dir/10bad", "replica", "verify", "photos@nas-a", "--deep")
	a.loseShare("photos/cache", "photos")

	for at, commands := range map[*appliance]map[string][]string{
		a: {
			"by-task": {"task", "restore", "photos-nas-b", "--as", "by-task"},
			"by-file": {"file", "restore", "photos", "--to", filepath.Join(a.pool.Path(), "by-file")},
		},
		b: {
			"by-replica": {"replica", "restore", "photos@nas-a", "--as", "by-replica"},
			"by-disk": {
				"replica", "restore", "photos@nas-a", "--from-disk", b.pool.Path(), "--as", filepath.Join(b.pool.Path(), "by-disk"),
			},
		},
	} {
		for as, args := range commands {
			at.refuses(control.ExitFailure, "damaged: dir/10bad", append(args, "--allow-missing")...)
			at.inPool("test ! -e " + as)
			at.wantSalvaged(as, args...)
		}
	}

	a.kill(syscall.SIGKILL)
	b.must("appliance", "replace", "nas-a", "nas-c", "--yes")
	for _, step := range []struct{ flags, want string }{
		{"--allow-missing", "sudo btrmesh recover --allow-missing --skip-damaged"},
		{"--allow-missing --skip-damaged", "skipped: photos/dir/10bad"},
	} {
		if _, stderr, code := c.run(strings.Fields("recover " + step.flags)...); code == 0 || !strings.Contains(stderr, step.want) {
			t.Errorf("recover %s exits with %d and lacks %q:\n%s", step.flags, code, step.want, stderr)
		}
	}
	c.inPool(`cd photos; sha256sum --quiet -c sums; test ! -e dir/10bad`)
	c.must("task", "run", "photos-nas-b", "--wait")
	b.must("replica", "verify", "photos@nas-c", "--deep")
}

func TestRestore_NestedPartsAndStubsAreUsable(t *testing.T) {
	t.Parallel()
	a, b, _ := twoPaired(t)
	a.inPool(`cd photos; mkdir -m 750 dir; chown 7:8 dir; for s in raw raw/year cache; do btrfs -q subvolume create dir/$s; done
		echo raw >dir/raw/file; echo year >dir/raw/year/file; btrfs -q subvolume snapshot -r dir/cache frozen; touch -d 2020-01-01 dir`)
	a.must("policy", "add", "everything", "--all", "--exclude", "photos/dir/cache", "--copies", "1", "--every", "5m", "--yes")
	a.eventually(patience, "the tree is copied", func() bool { return len(items[control.Replica](b, "replica", "list")) == 3 })
	a.must("task", "run", "photos-nas-b", "--wait")
	const whole = `; test "$(cat dir/raw/file dir/raw/year/file | xargs)" = "raw year"; touch dir/cache/usable frozen/usable
		test $(stat -c %u dir/cache) = 7`

	a.must("task", "restore", "photos-nas-b", "--as", "local")
	a.inPool(`cd local` + whole + `; btrfs subvolume show dir/raw/year; btrfs subvolume show dir/cache; test ! dir -nt frozen`)
	b.must("replica", "restore", "photos@nas-a", "--as", "received")
	b.inPool(`cd received` + whole)
	a.must("file", "restore", "photos", "--to", filepath.Join(a.pool.Path(), "files"))
	a.inPool(`cd files` + whole)
	b.must("replica", "restore", "photos@nas-a", "--from-disk", b.pool.Path(), "--as", filepath.Join(b.pool.Path(), "disk"))
	b.inPool(`cd disk` + whole + `; btrfs subvolume show dir/raw/year`)

	b.kill(syscall.SIGTERM)
	b.inPool(`btrfs -q subvolume delete .btrmesh/replicas/*/*year/2*/data
		mkdir .btrmesh/incoming/assembly-left; cd .btrmesh/incoming/assembly-left
		btrfs -q subvolume create share; btrfs -q subvolume create share/inner`)
	b.start()
	a.kill(syscall.SIGTERM)
	b.refuses(control.ExitFailure, "missing: dir/raw/year", "replica", "restore", "photos@nas-a", "--as", "lacking")
	b.refuses(control.ExitFailure, "missing: dir/raw/year",
		"file", "restore", "photos@nas-a", "--to", filepath.Join(b.pool.Path(), "lacking"))
	b.inPool(`test ! -e lacking; test ! -e .btrmesh/incoming/assembly-left`)
	b.must("replica", "restore", "photos@nas-a", "--as", "lacking", "--allow-missing")
	b.inPool(`test $(cat lacking/dir/raw/file) = raw; touch lacking/dir/raw/year/usable`)
}

func TestRestore_FetchesFromEachRelease(t *testing.T) {
	for _, old := range releases {
		t.Run(old.commit, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, "nas-a", "nas-b")
			a, b := l.nodes[0], l.nodes[1]
			a.start()
			b.startRelease(old)
			pair(a, b)
			a.makeShares(nestedSet...)
			a.must("policy", "add", "everything", "--all", "--exclude", "restored*", "--copies", "1", "--every", "1h", "--yes")
			var names []string
			for _, version := range []string{"first", "second"} {
				time.Sleep(time.Second) // 07e4518 gives one name to all snapshots of a second
				a.stamp(version, nestedSet...)
				a.runAll()
				names = append(names, items[control.ReplicaSnapshot](b, "replica", "snapshots", "photos@nas-a")[0].Name)
			}
			a.loseShare("photos/raw", "photos")
			a.wantRestored("second", "task", "restore", "photos-nas-b")
			a.wantRestored("first", "task", "restore", "photos-nas-b", "--snapshot", names[0])
			a.refuses(control.ExitNotFound, names[0], "task", "restore", "photos-nas-b", "--snapshot", "20010101T000000Z", "--as", "none")
		})
	}
}
