//go:build root

package vaults

import (
	"path/filepath"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
)

const (
	writeLetters   = `for i in {1..40}; do yes "Letter $i" | head -c 8000 >docs/$i.txt; done`
	encryptLetters = `for i in {1..40}; do head -c 8000 /dev/urandom >docs/$i.txt; done`
	readLetters    = `for i in {1..40}; do grep -qx "Letter $i" $share/$i.txt; done`
)

// The attack hits too few of the files for a vault's own count.
//
//test:full
func TestRecover_FromAVaultAloneAfterAnAttack(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-c")
	a, c := l.Nodes[0], l.Nodes[1]
	vault, key := filepath.Join(t.TempDir(), "vault"), filepath.Join(a.Dir, "key")
	a.Start()
	a.InPool("btrfs subvolume create docs; touch docs/empty-{1..400}; " + writeLetters)
	a.Must("vault", "add", "box", vault, "--key-file", key)
	a.Must("protect", "--to", "box", "--every", "1h", "--yes")
	a.Must("sync")
	a.InPool(encryptLetters + "; echo work >docs/late")
	a.Run("sync") // it reports the alarm
	a.Kill(syscall.SIGKILL)

	c.Start()
	spare := ignoring{Appliance: c}
	spare.wantSays(spare.output("restore", "docs", "--from", vault, "--key-file", key, "--as", c.Pool.Path()+"/read"), "possible attack")
	c.InPool("share=read; " + readLetters)
	spare.wantSays(spare.output("recover", "--from", vault, "--key-file", key, "--yes"), "last readable state", "is pinned")
	c.InPool("share=docs; test ! -e docs/late; " + readLetters)
	c.Must("sync")
	c.Must("restore", "docs/late")
	c.WantInPool("docs/late", "work")
}

//test:full
func TestRestore_FolderWhosePartAloneWasAttacked(t *testing.T) {
	t.Parallel()
	a := lab.NewMesh(t, 2).Nodes[0]
	a.InPool("btrfs subvolume create home; btrfs subvolume create home/docs; cd home; " + writeLetters)
	a.Must("protect", "--to", "nas-b", "--every", "1h", "--yes")
	a.Must("sync")
	a.InPool("cd home; echo work >late; " + encryptLetters)
	a.Run("sync") // it reports the alarm
	a.AwaitWarning("guard.mass_change")
	a.Must("restore", "home", "--to", a.Pool.Path()+"/read")
	a.InPool("share=read/docs; " + readLetters)
	a.WantInPool("read/late", "work")
}

//test:full
func TestRestore_FromADiskAfterAnAttack(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	a.Start()
	b.Start()
	lab.Pair(a, b)
	a.InPool("btrfs subvolume create docs; " + writeLetters)
	a.Must("protect", "--to", b.Name, "--every", "1h", "--yes")
	a.Must("sync")
	a.InPool(encryptLetters)
	a.Run("sync")
	b.AwaitWarning("guard.mass_change")
	b.Kill(syscall.SIGTERM)
	a.Must("restore", "docs", "--from", b.Pool.Path(), "--as", a.Pool.Path()+"/read")
	a.InPool("share=read; " + readLetters)

	a.Kill(syscall.SIGKILL)
	c.Start()
	spare := ignoring{Appliance: c}
	spare.wantSays(spare.output("recover", "--from", b.Pool.Path(), "--yes"), "last readable state")
	c.InPool("share=docs; " + readLetters)
}
