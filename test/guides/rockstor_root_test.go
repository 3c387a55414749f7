//go:build root

package guides

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/distro"
	"btrmesh/test/support/lab"
)

// rockstorReader returns paired Rockstor appliances that have followed the manual. The pool of nas-a has quotas, with
// a group of level 2015 for the share, which has a visible snapshot.
func rockstorReader(t *testing.T, names ...string) *lab.Reader {
	t.Helper()
	l := lab.New(t, append([]string{"nas-a", "nas-b"}, names...)...)
	for _, a := range l.Nodes {
		a.Install(distro.Rockstor)
	}
	r := lab.ReaderOf(l)
	r.Substitute(distro.Tank, distro.Tank)
	r.A.System.MountShare("photos")
	r.A.System.AddVisibleSnapshot("photos", "daily")
	lab.MustRun(t, "bash", "-ec", `cd "$0"
		btrfs quota enable .
		btrfs quota rescan -w .
		btrfs qgroup create 2015/1 .
		btrfs qgroup assign --no-rescan "0/$(btrfs inspect-internal rootid photos)" 2015/1 .
		btrfs quota rescan -w .`, r.A.Pool.Path())
	writeHome(r.A, "/home", "first")
	lab.Pair(r.A, r.B)
	r.Follow("rockstor.md", "Protect Rockstor's shares")
	return r
}

func writeHome(a *lab.Appliance, home, content string) {
	a.T.Helper()
	if err := os.WriteFile(a.System.Path(home+"/notes"), []byte(content), 0o600); err != nil {
		a.T.Fatal(err)
	}
}

func wantHome(a *lab.Appliance, home, want string) {
	a.T.Helper()
	if got := lab.ReadText(a.T, a.System.Path(home+"/notes")); got != want {
		a.T.Errorf("%s on %s has %q, want %q", home, a.Name, got, want)
	}
}

// wantListing checks the shares that Rockstor lists in tank, and the writable subvolumes among its snapshots.
func wantListing(a *lab.Appliance, shares, live string) {
	a.T.Helper()
	got := a.System.ListAsRockstor(a.Pool.Path())
	got.Snapshots = slices.DeleteFunc(got.Snapshots, func(path string) bool {
		return strings.HasPrefix(path, ".btrmesh/snapshots/") || strings.HasPrefix(path, ".snapshots/")
	})
	if strings.Join(got.Shares, " ") != shares || strings.Join(got.Snapshots, " ") != live {
		a.T.Errorf("Rockstor on %s lists %+v, want the shares %q and the snapshots %q", a.Name, got, shares, live)
	}
}

// wantRockstorWarning checks that the plan of a command mentions Rockstor only with the wanted text, if any.
func wantRockstorWarning(a *lab.Appliance, want string, command ...string) {
	a.T.Helper()
	plan := a.Must(append(command, "--dry-run")...)
	if !strings.Contains(plan, want) || (want == "" && strings.Contains(plan, "Rockstor")) {
		a.T.Errorf("the plan of %s should warn %q:\n%s", command, want, plan)
	}
}

//test:full
func TestManual_Rockstor(t *testing.T) {
	t.Parallel()
	r := rockstorReader(t)
	lab.WantShares("safe safe safe", r.A)
	if lab.HasKeyOf(r.A, r.B) {
		t.Error("nas-b has the key of nas-a")
	}
	wantListing(r.A, "photos", "")
	wantListing(r.B, "", "")
	r.A.Must("restore", "photos/beach.jpg", "--to", "/mnt2/tank/beach-test.jpg")
	if lab.ReadText(t, r.A.System.Path("/mnt2/tank/beach-test.jpg")) != lab.Photo("first") {
		t.Error("the restored file differs")
	}

	r.Write(r.A, "mistake")
	wantRockstorWarning(r.A, "", "rollback", "photos", "--to", "latest")
	r.Follow("files.md", "Roll back a share")
	wantTree(r, r.A, "photos", "first")
	wantPhoto(r, r.A, ".snapshots/photos/daily", "first")

	r.A.System.DeleteVisibleSnapshot("photos", "daily")
	r.A.Must("sync")
	lab.WantShares("safe safe safe safe", r.A) // the restored file has made the top a share
}

//test:full
func TestRockstor_MoveAndReturn(t *testing.T) {
	t.Parallel()
	r := rockstorReader(t)
	a, b := r.A, r.B
	wantRockstorWarning(a, "", "handover", "--all", "--to", "nas-b")
	a.Must("handover", "--all", "--to", "nas-b")
	wantListing(a, "photos", "")

	wantRockstorWarning(b, "Rockstor may list photos/raw as a snapshot", "failover", "--all", "--from", "nas-a")
	b.Must("failover", "--all", "--from", "nas-a", "--yes")
	wantListing(b, "@home photos", "photos/raw")
	wantHome(b, distro.Tank+"/@home", "first")
	writeHome(b, distro.Tank+"/@home", "second")
	r.Write(b, "second")

	b.Proceeds("stays writable", "handover", "--all", "--to", "nas-a")
	wantListing(b, "@home photos", "photos/raw")
	b.InPool("! touch photos/raw/new")

	wantRockstorWarning(a, "", "failback", "--all", "--from", "nas-b")
	a.Must("failback", "--all", "--from", "nas-b", "--yes")
	wantListing(a, "photos", "")
	wantTree(r, a, "photos", "second")
	wantHome(a, "/home", "second")
	a.Must("sync")
	lab.WantShares("safe safe safe", a)
}

//test:full
func TestRockstor_RecoverOntoNewInstallation(t *testing.T) {
	t.Parallel()
	r := rockstorReader(t, "nas-c")
	b, c := r.B, r.C
	r.A.Kill(syscall.SIGKILL)
	lab.Pair(b, c)
	b.Must("appliance", "replace", "nas-a", "nas-c", "--yes")

	wantRockstorWarning(c, "Rockstor may list photos/raw as a snapshot", "recover")
	c.Must("recover", "--yes")
	wantListing(c, "photos", "photos/raw")
	wantTree(r, c, "photos", "first")
	wantHome(c, "/home", "first")
	c.Must("sync")
	if lab.HasKeyOf(c, b) {
		t.Error("nas-b has the key of nas-c")
	}
}

// addRootShare creates a share in the pool ROOT. Rockstor puts it inside the subvolume at "/".
func addRootShare(a *lab.Appliance, name string) {
	a.T.Helper()
	lab.MustRun(a.T, "btrfs", "subvolume", "create", a.System.Path(name))
	a.System.Bind(a.System.Path(name), "/mnt2/"+name)
}

//test:full
func TestRockstor_RecoverSharesOfTheSystemDisk(t *testing.T) {
	t.Parallel()
	r := rockstorReader(t, "nas-c")
	a, b, c := r.A, r.B, r.C
	for _, name := range []string{"docs", "rockons"} {
		addRootShare(a, name)
		writeHome(a, "/mnt2/"+name, name)
	}
	a.Must("protect")
	a.Must("sync")
	a.Kill(syscall.SIGKILL)
	addRootShare(c, "rockons") // the owner has created it again
	lab.Pair(b, c)
	b.Must("appliance", "replace", "nas-a", "nas-c", "--yes")

	c.Must("recover", "--yes")
	wantHome(c, "/docs", "docs")
	wantHome(c, "/mnt2/rockons", "rockons")
	wantListing(c, "photos", "photos/raw")
	writeHome(c, "/docs", "later")
	c.Must("sync")
	if got := lab.ReadText(t, b.Newest("nas-a", "docs")+"/notes"); got != "later" { // the directory keeps its name
		t.Errorf("the replica of docs has %q", got)
	}
	lab.WantShares("safe safe safe safe safe", c)
}
