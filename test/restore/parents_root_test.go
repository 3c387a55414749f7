//go:build root

package restore

import (
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/lab"
)

//test:full
func TestRestoreTask_RecreatesTheDirectoriesAboveADeletedPart(t *testing.T) {
	t.Parallel()
	a := lab.NewMesh(t, 2).Nodes[0]
	a.InPool(`btrfs subvolume create photos; mkdir photos/dir; cd photos/dir; btrfs subvolume create p; btrfs subvolume create p/q`)
	a.InPool(`cd photos/dir; echo good | tee p/1 >p/q/1`)
	a.Must("policy", "add", "all", "--all", "--to", "nas-b", "--every", "1h", "--yes")
	a.Must("sync")
	a.InPool(`btrfs subvolume delete photos/dir/p/q photos/dir/p; rmdir photos/dir`)

	const outer = "photos-dir-p-nas-b"
	a.Refuses(problem.ExitUsage, outer+" --as photos/dir/p", "restore", "photos-dir-p-q-nas-b", "--as", "photos/dir/p/q")
	a.Refuses(problem.ExitUsage, "parent directory", "restore", outer, "--as", "photos/dir/other")
	a.Must("restore", outer, "--as", "photos/dir/p", "--dry-run")
	a.InPool(`test ! -e photos/dir`)
	a.Must("restore", outer, "--as", "photos/dir/p")
	a.InPool(`grep -x good photos/dir/p/1; grep -x good photos/dir/p/q/1`)
	a.Must("sync")
}
