//go:build root

package protect

import (
	"bytes"
	"io/fs"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
)

const flaggedFiles = `cd photos; mkdir vm locked plain; echo cow >vm/cow; chattr +C vm; mkdir vm/sub
	head -c 3000001 /dev/urandom >vm/disk; truncate -s 9M vm/disk; ln vm/disk plain/link; echo small >vm/sub/small; touch vm/empty
	chmod 4750 vm/disk; echo 1 | tee locked/fixed log later earlier >/dev/null
	btrfs -q subvolume create locked/part; echo 1 >locked/part/fixed
	chattr +i locked/fixed locked/part/fixed locked earlier; chattr +a log; chattr +dA plain`

// wantSameFlags compares the flags, modes, times and data of two trees, and checks that got has no attribute of a copy.
func wantSameFlags(t *testing.T, want, got string) {
	t.Helper()
	lab.MustRun(t, "bash", "-ec", `list() { (cd "$1"; find . -print0 | sort -z | while read -rd '' f; do
			lsattr -d "$f"; test -d "$f" || stat -c '%y %h %a' "$f"; done); }
		diff -u <(list "$0" 2>&1) <(list "$1" 2>&1); diff -r "$0" "$1"`, want, got)
	err := filepath.WalkDir(got, func(name string, _ fs.DirEntry, err error) error {
		names := make([]byte, 4096)
		if n, _ := syscall.Listxattr(name, names); bytes.Contains(names[:max(n, 0)], []byte("btrmesh")) {
			t.Errorf("%s has the attributes %q", name, names[:n])
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// startWithFlags copies a share whose flags have changed between runs.
func (l placeLab) startWithFlags() {
	l.a.InPool(flaggedFiles)
	l.addTask("photos/locked/part", "part", "last=9")
	l.start("last=9")
	l.a.InPool("cd photos; chattr +i later; chattr -i earlier; mv vm images; echo 2 >>log; echo new >images/new")
	l.a.Must("sync")
}

//test:full
func TestRestore_SetsInodeFlags(t *testing.T) {
	inPoolAndVault(t, func(t *testing.T, l placeLab) {
		t.Helper()
		a, pool := l.a, l.a.Pool.Path()
		l.startWithFlags()
		a.Must("verify", "photos")
		a.Must("restore", "photos", "--as", "share")
		a.Must("restore", "photos", "--to", pool+"/local")
		a.Must(slices.Concat([]string{"restore", "photos", "--to", pool + "/visited"}, l.from)...)
		for _, name := range []string{"share", "local", "visited"} {
			wantSameFlags(t, l.share, pool+"/"+name)
		}
		a.Must(slices.Concat([]string{"restore", "photos/images/disk", "--to", pool + "/disk"}, l.from)...)
		a.Must(slices.Concat([]string{"restore", "photos/later", "--to", pool + "/later"}, l.from)...)
		a.InPool("lsattr -l disk | grep -q No_COW; cmp disk photos/images/disk; lsattr -l later | grep -q Immutable")

		// The source then has the wanted snapshot no more.
		wanted := a.SnapshotNames("photos")[0]
		a.InPool(`cd photos; chattr -i later locked locked/fixed; chattr -a log; chattr +i earlier; rm -r images locked/fixed
			echo 3 | tee later log`)
		a.Must("sync")
		a.InPool("echo 4 >photos/log")
		a.Must("sync")
		a.Must("restore", "photos/images", "--at", wanted, "--to", pool+"/folder")
		a.InPool("lsattr -dl folder folder/disk folder/sub/small | grep -c No_COW | grep -qx 3; ! lsattr -l folder/cow | grep No_COW")
		a.Must("rollback", "photos", "--to", wanted, "--yes")
		wantSameFlags(t, pool+"/share", l.share)
		a.Must("sync")
		a.Must("verify", "photos")

		a.Kill(syscall.SIGKILL)
		l.b.Must(l.takeOver()...)
		wantSameFlags(t, l.share, l.b.Pool.Path()+"/photos")
	})
}

//test:full
func TestRun_CopiesShareWithLockedTop(t *testing.T) {
	inPoolAndVault(t, func(t *testing.T, l placeLab) {
		t.Helper()
		l.a.InPool("echo 0 >photos/file; chattr +i photos")
		l.start("last=1")
		for range 3 {
			l.a.InPool("echo more >>photos/file")
			l.run()
		}
		l.a.InPool("test $(ls .btrmesh/snapshots/* | wc -l) = 1")
		l.a.Kill(syscall.SIGKILL)
		l.b.Must(l.takeOver()...)
		wantSameFlags(t, l.share, l.b.Pool.Path()+"/photos")
	})
}

//test:long
func TestRun_ManyNoCOWFilesCostOnlyTheirChanges(t *testing.T) {
	inPoolAndVault(t, func(t *testing.T, l placeLab) {
		t.Helper()
		l.a.InPool("mkdir photos/db; chattr +C photos/db; cd photos/db; seq 100000 | xargs touch")
		l.start("last=9")
		l.a.InPool("echo new >photos/db/500")
		l.run()
		if run := l.a.Sends("copy")[0]; run.StreamBytes > 16<<10 {
			t.Errorf("one change has cost %d bytes", run.StreamBytes)
		}
		l.a.Kill(syscall.SIGKILL)
		l.b.Must(l.takeOver()...)
		l.b.InPool("test $(lsattr -l photos/db | grep -c No_COW) = 100000; grep -qx new photos/db/500")
	})
}

// A target on 1.3.0 would take saved flags for damage. Once it is upgraded, it gets those of the files that it already has.
//
//test:full
func TestRun_SavesFlagsOnceTheTargetIsUpgraded(t *testing.T) {
	nodes := lab.New(t, "nas-a", "nas-b").Nodes
	l := placeLab{a: nodes[0], b: nodes[1], share: nodes[0].Share("photos")}
	l.a.Start()
	l.b.StartRelease(lab.PreviousRelease())
	lab.Pair(l.a, l.b)
	l.a.InPool("cd photos; touch disk; chattr +C disk; seq 9999 | tee disk >fixed; chattr +i fixed; head -c 200K /dev/urandom >song")
	l.rot(t, "song")
	l.start("last=9")
	l.b.Must("replica", "verify", "photos@nas-a", "--deep")
	l.a.InPool("rm photos/song")
	l.run()

	l.b.Upgrade()
	l.a.Eventually(lab.Patience, "nas-b answers", func() bool { return l.a.Pings(l.b) == nil })
	l.run()
	l.a.Kill(syscall.SIGKILL)
	l.b.Must(l.takeOver()...)
	wantSameFlags(t, l.share, l.b.Pool.Path()+"/photos")
}

//test:full
func TestFailback_KeepsInodeFlags(t *testing.T) {
	a, b, _ := lab.TwoPaired(t)
	a.InPool("cd photos; touch disk; chattr +C disk; seq 9999 | tee disk freed later >fixed; chattr +i fixed freed")
	a.Must("protect", "--yes")
	a.Must("sync")
	lab.StandIn(a, b, "cd photos; chattr -i freed; chattr +a later; touch new; chattr +C new; seq 5000 | tee -a disk >new")
	a.Must("failback", "photos", "--from", "nas-b", "--yes")
	a.InPool(`cd photos; test $(lsattr -l disk new | grep -c No_COW) = 2; lsattr -l fixed | grep -q Immutable
		lsattr -l later | grep -q Append_Only; echo more >>freed; seq 5000 | cmp - new`)
}
