//go:build root

package restore

import (
	"regexp"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/internal/lab"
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
	return a, l.Nodes[1], regexp.MustCompile(`\d{8}T\d{6}Z`).FindString(a.Must("snapshot", "list", "photos"))
}

// pasteFolderRestore runs a command, and then the restore of files that it names.
func pasteFolderRestore(t *testing.T, a *lab.Appliance, args ...string) {
	t.Helper()
	stdout, stderr, code := a.Run(args...)
	hint := regexp.MustCompile(`btrmesh (restore \S+ --at \w+( --to [^\s;]+)?)`).FindStringSubmatch(stdout + stderr)
	if code != 0 || hint == nil {
		t.Fatalf("%v exits with %d, and must name a restore:\n%s%s", args, code, stdout, stderr)
	}
	a.Must(strings.Fields(hint[1])...)
}

func TestRestore_NamesTheFolderOfAPartWithoutCopy(t *testing.T) {
	t.Parallel()
	a, b, _ := newFolderLab(t, "task", "add", "photos", "--to", "nas-b", "--every", "1h", "--keep-target", "1")
	a.Must("share", "convert", "photos/raw")
	a.Run("sync") // it reports the part
	pasteFolderRestore(t, a, "task", "restore", "photos-nas-b", "--as", "beside")
	a.InPool(`diff -r good beside`)
	pasteFolderRestore(t, b, "replica", "restore", "photos@nas-a", "--as", "there")
	b.InPool(`cmp there/7 there/raw/2026/7`)
	a.Kill(syscall.SIGKILL)
	pasteFolderRestore(t, b, "failover", "--from", "nas-a", "--allow-missing", "--yes")
	b.InPool(`diff -r there photos`)
}
