//go:build root

package restore

import (
	"regexp"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
)

// newFolderLab copies photos with the folder raw by means of a command, and returns the name of that snapshot. The
// directory good has the same files.
func newFolderLab(t *testing.T, protect ...string) (a, b *lab.Appliance, snapshot string) {
	t.Helper()
	l := lab.NewMesh(t, 2)
	a = l.Nodes[0]
	a.InPool(`btrfs subvolume create photos; cd photos; mkdir -p raw/2026
		for i in {1..30}; do seq $i 999 | tee $i >raw/2026/$i; done; cp 1 raw/1; cp -a . ../good`)
	a.Must(protect...)
	a.Must("sync")
	return a, l.Nodes[1], regexp.MustCompile(`\d{8}T[\d.]+Z`).FindString(a.Must("snapshot", "list", "photos"))
}

// pasteFolderRestore runs a command, and then the restore of files that it names.
func pasteFolderRestore(t *testing.T, a *lab.Appliance, args ...string) {
	t.Helper()
	a.Must(namedRestore(t, a, args...)...)
}

// namedRestore runs a command, and returns the arguments of the restore of files that it names.
func namedRestore(t *testing.T, a *lab.Appliance, args ...string) []string {
	t.Helper()
	stdout, stderr, code := a.Run(args...)
	hint := regexp.MustCompile(`btrmesh (restore \S+ --at [\dT.]+Z( --to [^\s;]+)?)`).FindStringSubmatch(stdout + stderr)
	if code != 0 || hint == nil {
		t.Fatalf("%v exits with %d, and must name a restore:\n%s%s", args, code, stdout, stderr)
	}
	return strings.Fields(hint[1])
}

//test:full
func TestRestore_NamesTheFolderOfAPartWithoutCopy(t *testing.T) {
	t.Parallel()
	a, b, before := newFolderLab(t, "task", "add", "photos", "--recursive=false", "--to", "nas-b", "--every", "1h", "--keep-target", "1")
	wantOutput(t, a, "no longer be copied to nas-b:tank", "share", "convert", "photos/raw", "--dry-run")
	a.Must("share", "convert", "photos/raw")
	a.Run("sync") // it reports the part
	wantOutput(t, a, "restore it with --at "+before, "restore", "photos", "--at", "latest", "--to", a.Pool.Path()+"/files")
	pasteFolderRestore(t, a, "restore", "photos-nas-b", "--as", "beside")
	a.InPool(`diff -r good beside`)
	pasteFolderRestore(t, b, "restore", "photos@nas-a", "--as", "there")
	b.InPool(`cmp there/7 there/raw/2026/7`)
	a.Kill(syscall.SIGKILL)
	pasteFolderRestore(t, b, "failover", "photos", "--from", "nas-a", "--allow-missing", "--yes")
	b.InPool(`diff -r there photos`)
}

// wantOutput runs a command that must print a text once, and returns its stdout.
func wantOutput(t *testing.T, a *lab.Appliance, want string, args ...string) string {
	t.Helper()
	stdout, stderr, _ := a.Run(args...)
	if strings.Count(stdout+stderr, want) != 1 {
		t.Errorf("%v must print %q once:\n%s%s", args, want, stdout, stderr)
	}
	return stdout
}

//test:full
func TestRollback_ReturnsToBeforeAConversion(t *testing.T) {
	t.Parallel()
	a, b, before := newFolderLab(t, "protect", "--to", "nas-b", "--every", "1h", "--yes")
	wantOutput(t, a, "pools receive its data again", "share", "convert", "photos/raw", "--dry-run")
	a.Must("share", "convert", "photos/raw")
	a.InPool(`cd photos; mv raw/2026 old; btrfs subvolume create raw/2026; cp -a old/. raw/2026
		rm 2 raw/2026/2; echo new | tee raw/new raw/2026/3; cp -a . ../later`)
	a.Must("sync")

	if out := wantOutput(t, a, "photos/raw separately", "snapshot", "diff", "photos", before); strings.Contains(out, "raw/1") {
		t.Errorf("the diff lists files of the part:\n%s", out)
	}
	wantOutput(t, a, "modified\traw", "snapshot", "diff", "photos", before, "latest")
	wantOutput(t, a, "added\tnew", "snapshot", "diff", "photos/raw", before)
	wantOutput(t, a, "nas-b:tank", "file", "versions", "photos/raw/1")
	wantOutput(t, a, "restore photos/raw/sub --at "+before, "rollback", "photos/raw/sub", "--to", before, "--dry-run")
	for _, part := range []string{"raw", "raw/2026"} {
		a.Must("rollback", "photos/"+part, "--to", before, "--yes")
		a.InPool(`diff -r {good,photos}/` + part + `; test ! -e photos/2`)
		a.Must("rollback", "photos/"+part, "--undo", "--yes")
		a.InPool(`diff -r later photos`)
	}
	if stdout, stderr, code := a.Run("rollback", "photos", "--to", before, "--dry-run"); !strings.Contains(stdout+stderr, "gets the files") {
		t.Errorf("the preview exits with %d, and says:\n%s%s", code, stdout, stderr)
	}

	a.Must("rollback", "photos", "--to", before, "--yes")
	a.InPool(`diff -r good photos; btrfs subvolume show photos/raw; btrfs subvolume show photos/raw/2026`)
	a.Must("sync")
	b.Must("restore", "photos@nas-a", "--as", "there")
	b.InPool(`cmp there/2 there/raw/2026/2; test ! -e there/raw/new`)
	a.Must("rollback", "photos", "--undo", "--yes")
	a.InPool(`diff -r later photos`)
}

//test:full
func TestRecover_BringsBackTheFolderOfAPartWithoutCopy(t *testing.T) {
	t.Parallel()
	a, b, _ := newFolderLab(t, "task", "add", "photos", "--recursive=false", "--to", "nas-b", "--every", "1h", "--keep-target", "1")
	a.Must("share", "convert", "photos/raw")
	a.InPool(`echo new >photos/later`)
	a.Run("sync") // it reports the part
	a.ReplaceDisk()
	a.Must("recover", "--yes")
	const isWhole = `; for i in {1..30}; do cmp $i raw/2026/$i; done; grep -q new later; test $(stat -c %a raw) = $(stat -c %a raw/2026)`
	a.InPool(`cd photos` + isWhole)
	a.Must("sync")
	b.InPool(`cd .btrmesh/replicas/nas-a/photos/latest` + isWhole)
}

//test:long
func TestRecover_BringsBackFilesThatMovedBetweenTheTimesOfItsParts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ place, copied, paused, move, keep, prepare string }{
		"newer share":         {"nas-b", "photos", "photos-raw", "outer raw", "last=2", "true"},
		"newer share, last=1": {"nas-b", "photos", "photos-raw", "outer raw", "last=1", "true"},
		"newer part":          {"nas-b", "photos-raw", "photos", "raw/inner .", "last=1", "true"},
		"from a vault":        {"usb", "photos-raw", "photos", "raw/inner .", "last=1", "true"},
		"into empty share":    {"nas-b", "photos", "photos-raw", "outer raw", "last=2", "btrfs subvolume create photos"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := lab.NewMesh(t, 2).Nodes[0]
			a.InPool(`btrfs subvolume create photos; cd photos; btrfs subvolume create raw; echo kept | tee outer >raw/inner`)
			if c.place == "usb" {
				a.Must("vault", "add", c.place, t.TempDir()+"/vault", "--key-file", t.TempDir()+"/key", "--yes")
			}
			a.Must("protect", "--to", c.place, "--every", "1h", "--keep-target", c.keep, "--keep-source", "last=1", "--yes")
			a.Must("sync")
			a.InPool(`cd photos; mv ` + c.move)
			a.Must("task", "disable", c.paused+"-"+c.place)
			a.Must("task", "run", c.copied+"-"+c.place, "--wait")
			a.ReplaceDisk()
			a.InPool(c.prepare)
			a.Must("recover", "--yes")
			a.InPool(`grep -q kept photos/outer; cmp photos/outer photos/raw/inner`)
		})
	}
}

//test:full
func TestRestore_UndoIncludesARecoveredPartWithDisabledTasks(t *testing.T) {
	t.Parallel()
	a := lab.NewMesh(t, 2).Nodes[0]
	a.InPool(`btrfs subvolume create photos; cd photos; btrfs subvolume create raw; echo kept | tee outer raw/other >raw/inner`)
	a.Must("protect", "--to", "nas-b", "--every", "1h", "--yes")
	a.Must("sync")
	snapshot := regexp.MustCompile(`\d{8}T[\d.]+Z`).FindString(a.Must("snapshot", "list", "photos"))
	a.Must("task", "disable", "photos-raw-nas-b")
	a.ReplaceDisk()
	a.Must("recover", "--yes")
	a.InPool(`rm photos/outer photos/raw/inner; cp -a photos before`)
	stdout, stderr, _ := a.Run("restore", "photos", "--at", snapshot, "--yes")
	undo := regexp.MustCompile(`restore \S+ --undo`).FindString(stdout + stderr)
	if undo == "" {
		t.Fatalf("the restore names no undo:\n%s%s", stdout, stderr)
	}
	a.InPool(`cmp photos/outer photos/raw/inner`)
	a.Must(strings.Fields(undo)...)
	a.InPool(`diff -r before photos`)
}

//test:full
func TestRestore_ReturnsADeletedPartAsItsFormerFolder(t *testing.T) {
	t.Parallel()
	a, b, before := newFolderLab(t, "protect", "--to", "nas-b", "--every", "1h", "--yes")
	a.Must("share", "convert", "photos/raw")
	a.Must("sync")
	a.InPool(`btrfs subvolume delete photos/raw`)
	a.Must("restore", "photos", "--at", before, "--yes")
	a.InPool(`diff -r good photos`)
	a.Must("task", "run", "photos-nas-b", "--wait")
	b.InPool(`cd .btrmesh/replicas/nas-a/photos/latest; cmp 7 raw/2026/7`)
}
