//go:build root

package failover

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/distro"
	"btrmesh/test/support/lab"
)

// startRockstor starts a as a Rockstor with a second pool, main, that has the given shares. btrmesh uses only tank.
func startRockstor(a *lab.Appliance, inMain ...string) {
	a.T.Helper()
	main := btrfstest.NewPool(a.T, btrfstest.PoolOptions{Size: lab.PoolSize})
	a.Install(distro.Rockstor)
	a.System.MountPool("main", main.Path())
	for _, name := range inMain {
		inShell(a, "btrfs subvolume create /mnt2/main/"+name)
	}
	startWithTank(a)
}

func startWithTank(a *lab.Appliance) {
	a.T.Helper()
	config := a.Daemon()
	config.Pools = []string{"tank=" + distro.Tank}
	a.StartWith(config)
}

func inShell(a *lab.Appliance, line string) {
	a.T.Helper()
	if out, err := a.System.Shell(line); err != nil {
		a.T.Fatalf("%s: %s: %v\n%s", a.Name, line, err, out)
	}
}

// pasteCommands runs the commands in a text that begin with start. There must be at least one.
func pasteCommands(a *lab.Appliance, start, text string) {
	a.T.Helper()
	if !strings.Contains(text, start) {
		a.T.Fatalf("%s printed no %q:\n%s", a.Name, start, text)
	}
	for line := range strings.Lines(text) {
		if _, rest, found := strings.Cut(line, start); found {
			inShell(a, start+rest)
		}
	}
}

func restartRockstor(a *lab.Appliance) {
	a.T.Helper()
	if err := a.System.Restart(); err != nil {
		a.T.Fatalf("Rockstor on %s does not start: %v", a.Name, err)
	}
}

// wantServed checks the stamp that clients see in a share or part.
func wantServed(a *lab.Appliance, share, want string) {
	a.T.Helper()
	if got := lab.ReadText(a.T, a.System.Mnt2(share+"/version")); got != want {
		a.T.Errorf("/mnt2/%s on %s has %q, want %q", share, a.Name, got, want)
	}
}

func protectOn(a, target *lab.Appliance) {
	a.T.Helper()
	lab.Pair(a, target)
	a.Must("pool", "allow", "tank", target.Name)
	a.Must("protect")
	a.Must("sync")
}

// awkwardNames maps the subvolumes of a Linux machine to their names on a Rockstor that has its own photos.
var awkwardNames = map[string]string{
	"@": "@root", "@/srv": "@root/srv", "Family Photos": "Family-Photos", "home": "home-2", "main": "main-2",
	"photos": "photos-2", "photos/My VMs": "photos-2/My VMs", "photos/My VMs/old": "photos-2/My VMs/old",
}

const imageBytes = 4 << 20

func makeAwkwardShares(t *testing.T, a *lab.Appliance) {
	t.Helper()
	a.MakeShares("@", "@/srv", "Family Photos", "home", "main", "photos", "photos/My VMs", "photos/My VMs/old")
	lab.WriteRandom(t, filepath.Join(a.Pool.Path(), "photos/My VMs/image"), imageBytes)
	a.InPool(`cd "photos/My VMs"; chown 12:34 .; chmod 710 .; ln image link; ln -s image symlink`)
}

func wantImageNotSent(a *lab.Appliance) {
	a.T.Helper()
	for _, task := range lab.Items[control.Task](a, "task", "list") {
		for _, run := range a.Sends(task.Name) {
			if run.WireBytes > imageBytes/2 {
				a.T.Errorf("%s on %s sent %d bytes", task.Name, a.Name, run.WireBytes)
			}
		}
	}
}

//test:full
func TestRockstor_FailoverPicksNames(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Start()
	startRockstor(b, "photos")
	makeAwkwardShares(t, a)
	protectOn(a, b)
	original := lab.DigestOf(t, filepath.Join(a.Pool.Path(), "photos"))

	a.Must("handover", "--all", "--to", "nas-b")
	result := b.Must("failover", "photos", "--yes")
	if !strings.Contains(result, `"photos" is called photos-2 here`) || !strings.Contains(result, "handover photos-2 --to nas-a") {
		t.Errorf("the result lacks the new name:\n%s", result)
	}
	lab.WantDigest(t, "the failover", filepath.Join(b.Pool.Path(), "photos-2"), original)
	pasteCommands(b, "sudo mountpoint", b.Must("failover", "--all", "--from", "nas-a", "--yes"))
	for name, here := range awkwardNames {
		wantServed(b, here, name+" 1")
		b.Stamp("2", here)
	}
	restartRockstor(b)
	b.Must("handover", "--all", "--to", "nas-a")
	wantImageNotSent(b)
	a.Must("failback", "--all", "--from", "nas-b", "--yes")
	for name, here := range awkwardNames {
		a.WantInPool(name+"/version", here+" 2")
		a.Stamp("3", name)
	}

	a.MakeShares("home/New Part")
	a.Must("protect")
	a.Must("sync")
	a.Must("handover", "--all", "--to", "nas-b")
	b.Must("failover", "--all", "--from", "nas-a", "--yes")
	restartRockstor(b)
	for name, here := range awkwardNames {
		wantServed(b, here, name+" 3")
	}
	wantServed(b, "home-2/New Part", "home/New Part 1")
}

//test:full
func TestRockstor_RecoveryPicksNames(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	a.Start()
	b.Start()
	startRockstor(c, "photos")
	makeAwkwardShares(t, a)
	a.Must("task", "add", "home", "--local-only", "--every", "1h")
	protectOn(a, b)
	a.Kill(syscall.SIGKILL)
	lab.Pair(b, c)
	b.Must("appliance", "replace", "nas-a", "nas-c", "--yes")

	pasteCommands(c, "sudo mountpoint", c.Must("recover", "Family Photos", "home", "--yes"))
	wantServed(c, "home-2", "home 1")
	var interrupted sync.WaitGroup
	interrupted.Go(func() { c.Run("recover", "--yes") })
	c.Eventually(lab.Patience, "the next share is back", func() bool {
		_, err := os.Stat(filepath.Join(c.Pool.Path(), "@root"))
		return err == nil
	})
	c.Kill(syscall.SIGKILL)
	interrupted.Wait()
	restartRockstor(c)
	startWithTank(c)
	c.Eventually(lab.Patience, "nas-b answers", func() bool { return c.Pings(b) == nil })
	c.Must("recover", "--yes")
	c.Must("recover", "--yes")
	restartRockstor(c)
	for name, here := range awkwardNames {
		wantServed(c, here, name+" 1")
		c.Stamp("2", here)
	}
	c.Must("sync")
	wantImageNotSent(c)
	if tasks := lab.Items[control.Task](c, "task", "list"); len(tasks) != len(awkwardNames)+1 {
		t.Errorf("nas-c has %d tasks:\n%s", len(tasks), c.Must("task", "list"))
	}
	c.Must("recover", "--test")
	live := lab.DigestOf(t, c.System.Mnt2("photos-2"))
	c.Must("restore", "photos-2", "--as", "again")
	lab.WantDigest(t, "a local restore", filepath.Join(c.Pool.Path(), "again"), live)
	restartRockstor(c)
	b.Must("restore", "photos-2", "--as", "check")
	lab.WantDigest(t, "the next run", filepath.Join(b.Pool.Path(), "check"), live)
}

// twoRockstors returns appliances of which the first copies photos to the second. Both have docs in their other pool.
func twoRockstors(t *testing.T) (a, b *lab.Appliance) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	a, b = l.Nodes[0], l.Nodes[1]
	startRockstor(a, "docs")
	startRockstor(b, "docs")
	a.MakeShares("photos")
	restartRockstor(a)
	protectOn(a, b)
	return a, b
}

//test:full
func TestRockstor_RefusesGivenNames(t *testing.T) {
	t.Parallel()
	a, b := twoRockstors(t)
	cookie := b.LogIn()
	restoreInBrowser := func(name string) string {
		return b.Submit("/receive/photos@nas-a?do=restore", cookie, url.Values{"as": {name}})
	}
	if page := restoreInBrowser("rescue"); !strings.Contains(page, "/mnt2/tank/rescue /mnt2/rescue") {
		t.Errorf("the result lacks the command that mounts the share:\n%s", page)
	}
	for _, c := range []struct {
		name, free string
		exit       int
	}{
		{"docs", "docs-2", problem.ExitConflict},
		{"home", "home-2", problem.ExitConflict},
		{"tank", "tank-2", problem.ExitConflict},
		{"My Photos", "My-Photos", problem.ExitUsage},
	} {
		hint := "--as " + c.free
		a.Refuses(c.exit, hint, "restore", "photos", "--as", c.name, "--dry-run")
		a.Refuses(c.exit, hint, "restore", "photos", "--as", c.name)
		b.Refuses(c.exit, hint, "restore", "photos", "--as", c.name)
		b.Refuses(c.exit, hint, "failover", "photos", "--as", c.name, "--yes")
		if page := restoreInBrowser(c.name); !strings.Contains(page, c.free) {
			t.Errorf("the form does not suggest %s:\n%s", c.free, page)
		}
		out, err := b.System.Shell(b.Binary + " restore photos --from /mnt2/tank --as '/mnt2/tank/" + c.name + "'")
		if err == nil || !strings.Contains(out, "--as /mnt2/tank/"+c.free) {
			t.Errorf("the restore of %s without the daemon: %v\n%s", c.name, err, out)
		}
		pasteCommands(b, "sudo mountpoint", b.Must("restore", "photos", "--as", c.free))
		wantServed(b, c.free, "photos 1")
	}
	inShell(a, "umount /mnt2/photos && btrfs subvolume delete /mnt2/tank/photos && btrfs subvolume create /mnt2/main/photos")
	const exit = "restore photos-nas-b --as photos-2"
	if _, stderr, _ := a.Run("recover", "photos", "--yes"); !strings.Contains(stderr, exit) {
		t.Fatalf("the recovery does not offer %q:\n%s", exit, stderr)
	}
	pasteCommands(a, "sudo mountpoint", a.Must(strings.Fields(exit)...))
	wantServed(a, "photos-2", "photos 1")
	restartRockstor(a)
	restartRockstor(b)
}

//test:full
func TestRockstor_LaterFailovers(t *testing.T) {
	t.Parallel()
	a, b := twoRockstors(t)
	returnAndHandOver := func(version, onStandIn string) {
		t.Helper()
		restartRockstor(b)
		b.Must("handover", "--all", "--to", "nas-a")
		a.Must("failback", "--all", "--from", "nas-b", "--yes")
		inShell(b, onStandIn)
		a.Stamp(version, "photos")
		a.Must("handover", "photos", "--to", "nas-b")
	}
	a.Must("handover", "photos", "--to", "nas-b")
	b.Must("failover", "photos", "--yes")

	returnAndHandOver("2", "btrfs subvolume delete /mnt2/tank/photos")
	pasteCommands(b, "sudo umount", b.Must("failover", "photos", "--yes"))
	wantServed(b, "photos", "photos 2")

	const freezeLikePrevious = "btrfs property set -ts /mnt2/tank/%[1]s ro true && btrfs subvolume create /mnt2/main/%[1]s"
	returnAndHandOver("3", fmt.Sprintf(freezeLikePrevious, "photos"))
	_, refusal, _ := b.Run("failover", "photos", "--yes")
	pasteCommands(b, "sudo mv", refusal)
	b.Must("failover", "photos", "--yes")
	restartRockstor(b)
	wantServed(b, "photos-2", "photos 3")

	b.Must("handover", "--all", "--to", "nas-a")
	inShell(b, fmt.Sprintf(freezeLikePrevious, "photos-2"))
	_, refusal, _ = b.Run("handover", "--undo")
	pasteCommands(b, "sudo mv", refusal)
	b.Must("handover", "--undo")
	restartRockstor(b)
}

//test:full
func TestRockstor_HintsMountTheLiveShare(t *testing.T) {
	t.Parallel()
	a, _ := twoRockstors(t)
	inShell(a, "btrfs subvolume delete /mnt2/tank/photos")
	pasteCommands(a, "sudo umount", a.Must("recover", "photos", "--yes"))
	wantServed(a, "photos", "photos 1")
	a.Must("sync")

	a.Must("restore", "photos", "--as", "restored")
	a.System.AddVisibleSnapshot("photos", "daily")
	a.InPool("mv photos photos-old; mv restored photos")
	a.Stamp("2", "photos")
	pasteCommands(a, "sudo umount", a.Must("sync"))
	wantServed(a, "photos", "photos 2")
}

//test:full
func TestRockstor_RestoreOfDeletedShareGivesMountCommand(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	startRockstor(a)
	b.Start()
	a.MakeShares("photos")
	restartRockstor(a)
	protectOn(a, b)
	inShell(a, "btrfs subvolume delete /mnt2/tank/photos")
	stdout, stderr, _ := a.Run("restore", "photos", "--to", "/mnt2/tank/photos")
	pasteCommands(a, "sudo umount", stdout+stderr)
	wantServed(a, "photos", "photos 1")
}

// rockstorWithParts returns a Rockstor that has copied photos, with an image in each part, to two other appliances.
func rockstorWithParts(t *testing.T, parts ...string) (a *lab.Appliance, targets []*lab.Appliance) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, targets = l.Nodes[0], l.Nodes[1:]
	startRockstor(a)
	a.MakeShares(append([]string{"photos"}, parts...)...)
	for _, part := range parts {
		lab.WriteRandom(t, filepath.Join(a.Pool.Path(), part, "image"), imageBytes)
	}
	for _, target := range targets {
		target.Start()
		lab.Pair(a, target)
		a.Must("policy", "add", "photos-"+target.Name, "--share", "photos", "--to", target.Name, "--every", "1h")
		a.Must("sync")
		a.Stamp(target.Name, parts...)
	}
	return a, targets
}

// wantContinued checks that the next runs copy photos exactly, and send no image again.
func wantContinued(a *lab.Appliance, targets []*lab.Appliance) {
	a.T.Helper()
	a.Must("sync")
	for _, task := range lab.Items[control.Task](a, "task", "list") {
		for _, run := range a.Sends(task.Name) {
			if run.Number > 1 && run.WireBytes > imageBytes/2 {
				a.T.Errorf("run %d of %s sent %d bytes", run.Number, task.Name, run.WireBytes)
			}
		}
	}
	for _, target := range targets {
		target.Must("restore", "photos", "--as", "check")
		lab.WantDigest(a.T, target.Name, target.Pool.Path()+"/check", lab.DigestOf(a.T, a.Pool.Path()+"/photos"))
	}
}

//test:full
func TestRockstor_RecoveredPlainPartContinuesItsCopies(t *testing.T) {
	t.Parallel()
	a, targets := rockstorWithParts(t, "photos/My VMs")
	a.InPool(`btrfs subvolume delete "photos/My VMs" photos .btrmesh/snapshots/*/*`)
	a.Must("recover", "--yes")
	a.Stamp("2", "photos", "photos/My VMs")
	wantContinued(a, targets)
}

//test:full
func TestRockstor_RestoredPartsDoNotLookAlike(t *testing.T) {
	t.Parallel()
	a, targets := rockstorWithParts(t, "photos/raw", "photos/raw/raw", "photos/data")
	a.InPool("btrfs subvolume snapshot photos/data appdata")
	for _, name := range []string{"first", "second", "third"} {
		a.Must("restore", "photos-nas-c", "--as", name)
	}
	restartRockstor(a)
	for _, share := range []string{"second", "first"} {
		for _, listed := range a.System.Snapshots(share) {
			deleted, err := a.System.DeleteSnapshot(share, filepath.Base(listed)) // it fails if there are nested subvolumes
			if deleted != listed {
				t.Errorf("Rockstor takes %s for %q: %v", listed, deleted, err)
			}
		}
	}
	a.InPool("mv photos photos-old; mv third photos")
	restartRockstor(a)
	a.Stamp("2", "photos", "photos/raw", "photos/raw/raw", "photos/data")
	wantContinued(a, targets)
}
