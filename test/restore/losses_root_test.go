//go:build root

package restore

import (
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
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
	a.InPool(`btrfs subvolume create docs; mkdir docs/app; btrfs subvolume create docs/app/db; echo rows >docs/app/db/table`)
	a.Must("protect", "--to", "nas-b")
	a.Must("sync")
	a.InPool(`btrfs subvolume delete docs/app/db; rmdir docs/app`) // with its folder, it would come back as a subvolume
	if stdout, stderr, code := a.Run("restore", "docs"); code != 0 || !strings.Contains(stdout+stderr, "task archive docs/app/db") {
		t.Fatalf("restore exits with %d:\n%s%s", code, stdout, stderr)
	}
	a.Must("task", "archive", "docs/app/db")
	a.Must("sync")
	a.Must("status", "--check")
	l.Nodes[1].InPool(`test $(cat .btrmesh/replicas/nas-a/docs/latest/app/db/table) = rows`)
}
