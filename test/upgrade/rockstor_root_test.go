//go:build root

package upgrade

import (
	"path/filepath"
	"syscall"
	"testing"

	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/distro"
	"btrmesh/test/support/lab"
)

var beforeRockstorNames = lab.Release{Commit: "09c29e16"}

// installRockstor gives an appliance a system on which it can also run a release.
func installRockstor(a *lab.Appliance, r lab.Release) {
	a.T.Helper()
	a.Install(distro.Rockstor)
	programs := filepath.Dir(r.Binary(a.T))
	a.System.Bind(programs, programs)
}

//test:full
func TestUpgrade_RepairsNamesOnRockstor(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	source, target := l.Nodes[0], l.Nodes[1]
	for _, a := range l.Nodes {
		installRockstor(a, beforeRockstorNames)
		a.StartRelease(beforeRockstorNames)
	}
	lab.Pair(source, target)
	const task, name = "family", "Family Photos"
	share := source.Share(name)
	source.Stamp("first", name)
	source.Must("task", "add", name, "--name", task, "--to", "nas-b", "--pool", "tank", "--every", "1h", "--keep-target", "5")
	source.Must("task", "run", task, "--wait")
	released := target.Newest("nas-a", name)
	if target.System.Restart() == nil {
		t.Fatal("Rockstor starts in spite of the replica")
	}

	lab.UpgradeTogether(source, target)
	target.Eventually(lab.Patience, "Rockstor starts", func() bool { return target.System.Restart() == nil })
	l.WaitUntilOnline()
	lab.WantIncrement(t, source, target, task, share)
	if got := lab.ReadText(t, released+"/version"); got != name+" first" {
		t.Errorf("%s has the version %q", released, got)
	}
}

//test:full
func TestUpgrade_RepairsOnlyOwnBackupDiskOnRockstor(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	owner, host := l.Nodes[0], l.Nodes[1]
	disk := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	isRenamed := func() bool {
		found, err := filepath.Glob(disk.Path() + "/.btrmesh/replicas/nas-a/photos/*/btrmesh-*")
		return err == nil && len(found) > 0
	}
	for _, a := range l.Nodes {
		installRockstor(a, beforeRockstorNames)
		a.System.MountPool("usb", disk.Path())
	}
	owner.StartRelease(beforeRockstorNames)
	owner.Share("photos")
	owner.Must("protect", "photos", "--to", "/mnt2/usb", "--every", "1h")
	owner.Must("sync")

	host.Start()
	host.Must("replica", "list")
	host.Kill(syscall.SIGTERM)
	if isRenamed() {
		t.Fatal("a visiting disk was changed")
	}
	owner.Upgrade()
	owner.Eventually(lab.Patience, "the replica is renamed", isRenamed)
}

//test:full
func TestUpgrade_KeepsNamesOnRockstor(t *testing.T) {
	t.Parallel()
	lab.ForReleasesSince(t, lab.Release6018cfc7, upgradeOnRockstor)
}

func upgradeOnRockstor(t *testing.T, old lab.Release) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	source, target := l.Nodes[0], l.Nodes[1]
	for _, a := range l.Nodes {
		installRockstor(a, old)
		a.StartRelease(old)
	}
	lab.Pair(source, target)
	const task, name = "family", "Family Photos"
	share := source.Share(name)
	source.Stamp("first", name)
	source.Must("task", "add", name, "--name", task, "--to", "nas-b", "--pool", "tank", "--every", "1h", "--keep-target", "5")
	source.Must("task", "run", task, "--wait")
	target.InPool("ls -d .btrmesh/replicas/nas-a/Family%20Photos/*/btrmesh-v1-data-*")

	lab.UpgradeTogether(source, target)
	l.WaitUntilOnline()
	target.Must("restore", name+"@nas-a", "--as", "restored")
	target.WantInPool("restored/version", name+" first")
	lab.WantIncrement(t, source, target, task, share)
	if err := target.System.Restart(); err != nil {
		t.Errorf("Rockstor does not start: %v", err)
	}
}
