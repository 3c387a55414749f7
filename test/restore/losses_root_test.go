//go:build root

package restore

import (
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/test/internal/lab"
)

//test:full
func TestRecover_FromADiskThatIsNoPoolIntoAMountedShare(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	for _, node := range l.Nodes {
		node.Start()
	}
	lab.Pair(a, b)
	a.InPool(`btrfs subvolume create home; btrfs subvolume create home/mail; btrfs subvolume create docs
		for share in home home/mail docs; do head -c 1M /dev/urandom >$share/file; done`)
	a.Must("protect", "--to", "nas-b")
	a.Must("sync")
	a.Kill(syscall.SIGTERM)
	b.Kill(syscall.SIGTERM)
	disk := b.Pool.Path()
	before := lab.DigestOf(t, disk)

	mounted := t.TempDir()
	c.InPool(`btrfs subvolume create home; mount --bind home ` + mounted)
	t.Cleanup(func() { lab.MustRun(t, "umount", mounted) })
	c.Must("recover", "--test", "--from", disk)
	c.InPool(`test ! -e docs; test ! -e home/file`)
	if out := c.Must("recover", "--from", disk); !strings.Contains(out, "is only read") {
		t.Errorf("the plan does not say that the copies end:\n%s", out)
	}
	c.InPool(`diff -r docs ` + a.Pool.Path() + `/docs; diff -r ` + mounted + ` ` + a.Pool.Path() + `/home; btrfs subvolume show home/mail`)
	if diff := btrfstest.Diff(before, lab.DigestOf(t, disk)); diff != "" {
		t.Errorf("the disk has changed:\n%s", diff)
	}
}

//test:full
func TestRestore_NamesASubvolumeThatCameBackAsADirectory(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 2)
	a := l.Nodes[0]
	a.InPool(`btrfs subvolume create docs; btrfs subvolume create docs/db; echo rows >docs/db/table`)
	a.Must("protect", "--to", "nas-b")
	a.Must("sync")
	a.InPool(`btrfs subvolume delete docs/db`)
	if stdout, stderr, code := a.Run("restore", "docs"); code != 0 || !strings.Contains(stdout+stderr, "recover docs/db") {
		t.Fatalf("restore exits with %d:\n%s%s", code, stdout, stderr)
	}
	a.InPool(`mv docs/db docs/db.files`)
	a.Must("recover", "docs/db")
	a.InPool(`btrfs subvolume show docs/db; test $(cat docs/db/table) = rows`)
	a.Must("sync")
}
