//go:build root

package failover

import (
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

// leftForGood returns a pair whose share photos, with two levels of parts and a copy in a vault, has moved to nas-b.
func leftForGood(t *testing.T) (a, b *lab.Appliance) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	a, b = l.Nodes[0], l.Nodes[1]
	a.MakeShares("photos", "photos/raw", "photos/raw/2026")
	a.Start()
	b.Start()
	lab.Pair(a, b)
	a.Must("pool", "allow", "tank", b.Name)
	a.Must("vault", "add", "usb", a.Dir+"/vault", "--key-file", a.Dir+"/key")
	a.Must("protect", "--yes")
	a.Must("protect", "--to", "usb", "--yes")
	a.Must("sync")
	b.Must("failover", "--all", "--from", a.Name, "--yes")
	a.Must("handover", "--all", "--to", b.Name, "--for-good", "--yes")
	return a, b
}

func comeBack(t *testing.T, a, b *lab.Appliance) {
	t.Helper()
	b.Must("handover", "--all", "--to", a.Name)
	a.Must("failback", "--all", "--from", b.Name, "--yes")
	a.Must("sync")
	if tasks := a.Must("task", "list"); strings.Count(tasks, "vault/usb") != 3 || strings.Contains(tasks, "usb-2") {
		t.Errorf("the original tasks have not resumed:\n%s", tasks)
	}
}

//test:full
func TestFailback_FollowsTheRenameOfAPart(t *testing.T) {
	t.Parallel()
	a, b := leftForGood(t)
	b.InPool("mkdir photos/dir && mv photos/raw photos/dir/RAW && echo work >photos/dir/RAW/2026/new")
	comeBack(t, a, b)
	a.WantInPool("photos/dir/RAW/2026/new", "work")
	a.InPool("test ! -e photos/raw")
	b.Must("failover", "--all", "--from", a.Name, "--yes")
	b.WantInPool("photos/dir/RAW/2026/new", "work")
}

//test:full
func TestFailback_ContinuesTheVaultOfADeletedShare(t *testing.T) {
	t.Parallel()
	a, b := leftForGood(t)
	a.InPool("for s in photos photos/raw photos/raw/2026; do btrfs property set -ts $s ro false; done")
	a.Eventually(lab.Patience, "status reports the writable share", func() bool {
		return strings.Contains(a.Must("status", "--verbose"), "is still writable here")
	})
	a.InPool("btrfs subvolume delete photos/raw/2026 photos/raw photos")
	b.InPool("echo work >photos/raw/new")
	comeBack(t, a, b)
	a.WantInPool("photos/raw/new", "work")
}
