//go:build root

package protect

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

var exitIncomplete = problem.Errorf(problem.CodeRestoreIncomplete, "").Exit

// rot damages a block of a file in the share. A second call repairs it.
func (l placeLab) rot(t *testing.T, name string) {
	t.Helper()
	btrfstest.CorruptAt(t, l.a.Pool, l.share+"/"+name, 64<<10)
	lab.Evict(t, l.share)
}

func (l placeLab) wantGapWarning(t *testing.T, want bool) {
	t.Helper()
	if status, _, _ := l.a.Run("status", "--json"); strings.Contains(status, "share.unreadable_files") != want {
		t.Errorf("the warning should be shown: %v; the status is:\n%s", want, status)
	}
}

//test:full
func TestRun_PassesOverUnreadableFile(t *testing.T) {
	inPoolAndVault(t, func(t *testing.T, l placeLab) {
		t.Helper()
		a, pool := l.a, l.a.Pool.Path()
		a.InPool("mkdir photos/dir; head -c 200K /dev/urandom | tee good >photos/dir/song; head -c 8M /dev/urandom >photos/large")
		l.start("last=1")
		a.InPool("head -c 200K /dev/urandom >photos/dir/song; echo 0 >photos/dir/other")
		l.rot(t, "dir/song")
		a.Must("task", "add", "photos", "--local-only", "--name", "local", "--every", "1h")
		a.Must("task", "run", "local", "--wait") // its snapshot has the unreadable version
		for i := range 4 {
			a.InPool(fmt.Sprintf("echo %d >photos/dir/other", i))
			l.run()
			sends := a.Sends("copy")
			if run := sends[0]; run.Kind != "incremental" || run.StreamBytes > 1<<20 {
				t.Errorf("run %d is no small increment: %+v", i, run)
			}
		}
		l.wantGapWarning(t, true)
		a.Must("verify", "photos")

		a.Must("restore", "photos/dir/song", "--to", pool+"/last")
		a.Must(slices.Concat([]string{"restore", "photos/dir/song", "--to", pool + "/visited"}, l.from)...)
		a.InPool("cmp good last; cmp good visited")
		a.Refuses(exitIncomplete, "dir/song", "restore", "photos/dir", "--to", pool+"/folder")
		a.Refuses(exitIncomplete, "dir/song", slices.Concat([]string{"restore", "photos", "--to", pool + "/whole"}, l.from)...)
		a.Refuses(exitIncomplete, "dir/song", "restore", "photos", "--as", "again")
		a.InPool("for d in folder whole/dir again/dir; do grep -qx 3 $d/other; test ! -e $d/song; done")

		a.InPool("echo mistake >photos/dir/other")
		if out := a.Must("rollback", "photos", "--to", "latest", "--yes"); !strings.Contains(out, "dir/song") {
			t.Errorf("the rollback does not name the file:\n%s", out)
		}
		a.InPool("grep -qx 3 photos/dir/other; test -s photos/dir/song")
		l.run()

		a.Must("restore", "tank:photos/dir/song", "--overwrite")
		l.run()
		l.wantGapWarning(t, false)
		a.Must(slices.Concat([]string{"restore", "photos", "--to", pool + "/healed"}, l.from)...)
		a.InPool("cmp good healed/dir/song; diff -r photos healed")
	})
}

//test:full
func TestRun_GapEndsAfterRepairOrDeletion(t *testing.T) {
	inPoolAndVault(t, func(t *testing.T, l placeLab) {
		t.Helper()
		a, pool := l.a, l.a.Pool.Path()
		a.InPool(`cd photos; mkdir dir; for f in 1 2 3 4 5 fine; do head -c 200K /dev/urandom >dir/$f; done
			ln dir/1 linked; chattr +i dir/2 dir`)
		for _, name := range []string{"1", "2", "3", "4", "5"} {
			l.rot(t, "dir/"+name)
		}
		l.start("last=1")
		a.Refuses(exitIncomplete, "6 damaged files", slices.Concat([]string{"restore", "photos", "--to", pool + "/first"}, l.from)...)
		a.InPool("cmp photos/dir/fine first/dir/fine; test $(ls first/dir) = fine")

		l.rot(t, "dir/1") // as a scrub does, which changes no file
		l.run()
		a.Must(slices.Concat([]string{"restore", "photos/linked", "--to", pool + "/repaired"}, l.from)...)
		a.InPool("cmp photos/dir/1 repaired")
		l.wantGapWarning(t, true)

		a.InPool("cd photos; chattr -i dir dir/2; rm dir/[2-5]")
		l.run()
		l.wantGapWarning(t, false)
		a.Must("verify", "photos")
		a.Kill(syscall.SIGKILL)
		l.b.Must(l.takeOver()...)
		lab.MustRun(t, "diff", "-r", l.share, l.b.Pool.Path()+"/photos")
	})
}

//test:full
func TestTakeOver_NamesUnreadableFile(t *testing.T) {
	inPoolAndVault(t, func(t *testing.T, l placeLab) {
		t.Helper()
		l.a.InPool("head -c 200K /dev/urandom >photos/song; echo fine >photos/other")
		l.rot(t, "song")
		l.start("last=1")
		l.a.Kill(syscall.SIGKILL)
		if _, diag, code := l.b.Run(l.takeOver()...); code != exitIncomplete || !strings.Contains(diag, "song") {
			t.Errorf("exit code %d, want %d with the skipped file:\n%s", code, exitIncomplete, diag)
		}
		l.b.InPool("grep -qx fine photos/other; test ! -e photos/song")
	})
}

//test:long
func TestRun_PassesOverHundredsOfUnreadableFiles(t *testing.T) {
	inPoolAndVault(t, func(t *testing.T, l placeLab) {
		t.Helper()
		a, pool := l.a, l.a.Pool.Path()
		// Reflinks share the damaged block.
		const clone = `cd photos; mkdir -p %[1]s; head -c 200K /dev/urandom >%[1]s/0
			for n in {1..%[2]d}; do cp --reflink %[1]s/0 %[1]s/$n; done`
		a.InPool(fmt.Sprintf(clone, "dir", 399) + "; mkdir fine; echo 0 >fine/other; cp dir/0 ../good")
		l.start("last=1")
		a.InPool(fmt.Sprintf(clone, "dir", 399))
		a.InPool(fmt.Sprintf(clone, "late", 99) + "; cp late/0 ../good-late")
		l.rot(t, "dir/0")
		a.Must("task", "add", "photos", "--local-only", "--name", "local", "--every", "1h")
		a.Must("task", "run", "local", "--wait") // its snapshot has the unreadable versions
		l.run()
		a.InPool(fmt.Sprintf(clone, "late", 99))
		l.rot(t, "late/0")
		for i := range 3 {
			a.InPool(fmt.Sprintf("echo %d >photos/fine/other", i))
			l.run()
		}
		wantCount := func(count string) {
			t.Helper()
			if status, _, _ := a.Run("status"); !strings.Contains(status, "cannot read "+count+" files") {
				t.Errorf("the status does not count %s files:\n%s", count, status)
			}
		}
		wantCount("500")
		before := a.Must("snapshot", "list", "photos")
		l.run()
		if after := a.Must("snapshot", "list", "photos"); strings.Count(after, "\n") != strings.Count(before, "\n") {
			t.Errorf("a run of the unchanged share has changed the snapshots from\n%sto\n%s", before, after)
		}
		for file, good := range map[string]string{"dir/0": "good", "dir/99": "good", "dir/399": "good", "late/99": "good-late"} {
			a.Must(slices.Concat([]string{"restore", "photos/" + file, "--to", pool + "/last"}, l.from)...)
			a.InPool("cmp last " + good + "; rm last")
		}
		a.Must("restore", "photos/dir/399", "--to", pool+"/unnamed")
		a.InPool("cmp good unnamed")
		a.Must("restore", "photos/fine", "--to", pool+"/fine")
		a.Refuses(exitIncomplete, "without 100 damaged files", "restore", "photos/late", "--to", pool+"/late")
		a.Refuses(exitIncomplete, "without 500 damaged files", "restore", "photos", "--as", "again")
		a.InPool("grep -qx 2 again/fine/other")

		a.InPool("echo mistake >photos/fine/other; echo mistake >photos/fine/new")
		if out := a.Must("rollback", "photos", "--to", "latest", "--yes"); !strings.Contains(out, "500 files") {
			t.Errorf("the rollback does not count the files:\n%s", out)
		}
		a.InPool("cd photos; grep -qx 2 fine/other; test ! -e fine/new; test $(find dir late -type f | wc -l) = 500")

		l.rot(t, "late/0")
		l.run()
		wantCount("400")
		a.InPool("rm -r photos/dir")
		l.run()
		l.wantGapWarning(t, false)
	})
}
