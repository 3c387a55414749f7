//go:build root

package restore

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
)

const mixedShares = `for s in inbox inbox/part archive; do btrfs subvolume create $s; echo 1 >$s/kept; done
	mkdir -m 750 inbox/{taxes,album}; chown 1234 inbox/taxes; echo 1 | tee inbox/{taxes/2025,album/a,old,scan}`

// moveAndCopyInbox deletes a file while all shares are copied. It then moves files out of inbox, and copies only that.
func moveAndCopyInbox(a *lab.Appliance, place string) {
	a.InPool("rm inbox/old")
	a.Must("sync")
	a.Must("sync")
	a.Must("task", "disable", "inbox-part-"+place)
	a.InPool("mv inbox/taxes archive; mv inbox/scan inbox/part; mv inbox/album inbox/renamed")
	a.Must("task", "run", "inbox-"+place, "--wait")
}

func wantMovedFilesBack(a *lab.Appliance) {
	a.T.Helper()
	for _, name := range []string{"taxes/2025", "scan", "renamed/a"} {
		a.WantInPool("inbox/"+name, "1")
	}
	a.InPool(`test ! -e inbox/old -a ! -e inbox/album; test "$(stat -c %u:%a inbox/taxes)" = 1234:750`)
}

//test:full
func TestRecover_ReturnsFilesThatMovedBetweenShares(t *testing.T) {
	t.Parallel()
	for name, commands := range map[string][]string{"at once": {""}, "in steps": {"archive", "inbox"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, _ := newGapLab(t, mixedShares)
			moveAndCopyInbox(a, "nas-b")
			a.ReplaceDisk()
			var said string
			for _, share := range commands {
				out, warnings, _ := a.Run(strings.Fields("recover --yes " + share)...)
				said += out + warnings
			}
			wantMovedFilesBack(a)
			if !strings.Contains(said, "brought back the recently deleted scan") {
				t.Errorf("the recovery does not name the files:\n%s", said)
			}
			a.Must("task", "run", "inbox-nas-b", "--wait")
			if last := a.Sends("inbox-nas-b")[0]; last.Kind == "full" {
				t.Errorf("the share was sent again: %+v", last)
			}
		})
	}
}

//test:full
func TestRecover_ReturnsMovedFilesFromAVaultAlone(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-c")
	a, c := l.Nodes[0], l.Nodes[1]
	vault, key := filepath.Join(t.TempDir(), "vault"), filepath.Join(a.Dir, "key")
	a.Start()
	a.InPool(mixedShares)
	a.Must("vault", "add", "box", vault, "--key-file", key)
	a.Must("protect", "--to", "box", "--every", "1h", "--yes")
	a.Must("sync")
	moveAndCopyInbox(a, "box")
	a.Kill(syscall.SIGKILL)
	c.Start()
	wantOutput(t, c, "brought back the recently deleted scan", "recover", "--from", vault, "--key-file", key, "--yes")
	wantMovedFilesBack(c)
}

//test:full
func TestRecover_ReturnsNoFileThatWasDeletedBeforeAllSharesWereCopied(t *testing.T) {
	t.Parallel()
	a, _ := newGapLab(t, mixedShares)
	a.InPool("rm -r inbox/old inbox/taxes inbox/part/kept")
	a.Must("sync")
	a.ReplaceDisk()
	a.Must("recover", "--yes")
	a.InPool("test -e inbox/kept -a ! -e inbox/old -a ! -e inbox/taxes -a ! -e inbox/part/kept")
}

//test:full
func TestRecover_ReturnsNoFolderInThePlaceOfAShare(t *testing.T) {
	t.Parallel()
	a, _ := newGapLab(t, "btrfs subvolume create archive; mkdir vms; echo 1 | tee note vms/disk archive/kept")
	a.Must("task", "disable", "archive-nas-b")
	a.Must("share", "convert", a.Pool.Path()+"/vms")
	a.InPool("mv note archive; echo 1 >other; echo 2 >vms/disk")
	a.Run("sync") // it reports the disabled task
	a.ReplaceDisk()
	a.Must("recover", "--yes")
	a.InPool("btrfs subvolume show vms")
	a.WantInPool("vms/disk", "2")
	a.WantInPool("note", "1")
}
