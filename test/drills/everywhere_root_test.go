//go:build root

package drills

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	netlab "btrmesh/test/support/lab"
)

// ownedMesh is three appliances of one owner. Each has one share, of which the others have copies. c is behind NAT.
type ownedMesh struct {
	*netlab.Internet
	a, b, c        *netlab.Appliance
	passphraseFile string
}

var (
	shareOn           = map[string]string{"nas-a": "photos", "nas-b": "music", "nas-c": "documents"}
	printedPassphrase = regexp.MustCompile(`(?m)^The owner's passphrase:\s+(.+)$`)
)

// newOwnedMesh takes five commands from new installations to two copies of everything.
func newOwnedMesh(t *testing.T) *ownedMesh {
	t.Helper()
	m := &ownedMesh{Internet: netlab.NewInternet(t), passphraseFile: filepath.Join(t.TempDir(), "passphrase")}
	m.a = m.AddServer("nas-a")
	m.b = m.AddServer("nas-b")
	m.a.Start()
	m.b.Start()
	m.c, _ = m.AddHome("nas-c", netlab.RouterKind{RandomPorts: true})
	for _, n := range m.Nodes {
		n.Share(shareOn[n.Name])
	}
	m.saveVersion("first")

	invite := m.a.Must("pair", "invite", "--mine", "--no-wait")
	match := printedPassphrase.FindStringSubmatch(invite)
	if match == nil {
		t.Fatalf("the first invite has no passphrase:\n%s", invite)
	}
	if err := os.WriteFile(m.passphraseFile, []byte(match[1]), 0o600); err != nil {
		t.Fatal(err)
	}
	m.paste(m.b, invite, "pair join")
	m.paste(m.c, m.a.Must("pair", "invite", "--mine", "--no-wait"), "pair join")
	m.asOwner(m.a, "protect", "--copies", "2", "--on", "all")
	m.awaitCopies("first")
	m.awaitHealth()
	return m
}

func (m *ownedMesh) asOwner(on *netlab.Appliance, args ...string) string {
	m.T.Helper()
	return on.Must(append(args, "--passphrase-file", m.passphraseFile)...)
}

// paste runs the command that an output has printed.
func (m *ownedMesh) paste(on *netlab.Appliance, output, command string, more ...string) {
	m.T.Helper()
	m.asOwner(on, append(printedCommand(m.T, output, command), more...)...)
}

func printedCommand(tb testing.TB, output, command string) []string {
	tb.Helper()
	match := regexp.MustCompile(`btrmesh (` + command + ` .*)`).FindStringSubmatch(output)
	if match == nil {
		tb.Fatalf("no %q in:\n%s", command, output)
	}
	return strings.Fields(match[1])
}

func (m *ownedMesh) saveVersion(version string) {
	m.T.Helper()
	for _, n := range m.Nodes {
		n.InPool(fmt.Sprintf("echo %[1]s %[2]s >%[1]s/version", shareOn[n.Name], version))
	}
}

// awaitCopies waits until each appliance has a version of the others' shares.
func (m *ownedMesh) awaitCopies(version string) {
	m.T.Helper()
	m.WaitFor("every share has two copies of version "+version, func() string {
		for _, source := range m.Nodes {
			share := shareOn[source.Name]
			for _, holder := range m.Without(source) {
				dir, diag, exit := holder.Run("replica", "path", share+"@"+source.Name)
				if exit != 0 {
					return holder.Name + ": " + diag
				}
				got := netlab.ReadText(m.T, filepath.Join(strings.TrimSpace(dir), "version"))
				if strings.TrimSpace(got) != share+" "+version {
					return fmt.Sprintf("%s has %q", holder.Name, got)
				}
			}
		}
		return ""
	})
}

func (m *ownedMesh) awaitHealth() {
	m.T.Helper()
	m.WaitFor("no appliance has a warning", func() string {
		for _, n := range m.Nodes {
			if out, diag, exit := n.Run("status", "--check"); exit != 0 {
				return n.Name + ":\n" + out + diag
			}
		}
		return ""
	})
}

// wantCopying checks that a new version of every share reaches both holders, and that no warning is left.
func (m *ownedMesh) wantCopying(version string) {
	m.T.Helper()
	m.saveVersion(version)
	m.asOwner(m.a, "sync", "--on", "all")
	m.awaitCopies(version)
	m.awaitHealth()
}

//test:long
func TestOwnedMesh_ReplaceDeadAppliance(t *testing.T) {
	replaceDeadAppliance(t, func(m *ownedMesh, invite string) { m.paste(m.b, invite, "recover", "--yes") })
}

//test:long
func TestOwnedMesh_ReplaceWhileAHolderIsOff(t *testing.T) {
	replaceDeadAppliance(t, func(m *ownedMesh, invite string) {
		m.c.Kill(syscall.SIGTERM)
		line := append(printedCommand(t, invite, "recover"), "--yes", "--passphrase-file", m.passphraseFile)
		if out, diag, _ := m.b.Run(line...); !strings.Contains(diag, "nas-c has not passed on its copies yet") {
			t.Fatalf("recover does not name the holder that is off:\n%s%s", out, diag)
		}
		m.c.Start()
		m.WaitFor("nas-c passes on its copy by itself", func() string {
			status, _ := m.b.Overview()
			for _, r := range netlab.Items[control.Replica](m.c, "replica", "list") {
				if r.Share == "music" && r.SourceID.String() != status.Value.Node.ID {
					return "it belongs to " + r.SourceID.String()
				}
			}
			return ""
		})
		m.paste(m.b, invite, "recover", "--yes")
	})
}

// replaceDeadAppliance checks that the successor of nas-b has its share and both histories, once takeOver has run with an invite.
func replaceDeadAppliance(t *testing.T, takeOver func(m *ownedMesh, invite string)) {
	t.Helper()
	m := newOwnedMesh(t)
	m.wantCopying("second")
	history := map[*netlab.Appliance][]string{m.a: m.a.SnapshotNames("music@nas-b"), m.c: m.c.SnapshotNames("music@nas-b")}
	m.b.Kill(syscall.SIGKILL)
	m.Nodes = m.Without(m.b)
	m.b = m.AddServer("successor") // with another address
	m.b.Name = "nas-b"
	m.b.Start()

	invite := m.asOwner(m.a, "appliance", "replace", "nas-b", "--no-wait", "--yes")
	takeOver(m, invite)

	m.b.WantInPool("music/version", "music second")
	status, _ := m.b.Overview()
	for holder, before := range history {
		for _, r := range netlab.Items[control.Replica](holder, "replica", "list") {
			if r.Share == "music" && r.SourceID.String() != status.Value.Node.ID {
				t.Errorf("the copy on %s belongs to %s, not to the successor", holder.Name, r.SourceID)
			}
		}
		after := holder.SnapshotNames("music@nas-b")
		if slices.ContainsFunc(before, func(name string) bool { return !slices.Contains(after, name) }) {
			t.Fatalf("%s had the snapshots %q, and now has %q", holder.Name, before, after)
		}
	}
	m.wantCopying("third")
	for holder, before := range history {
		holder.Must("restore", "music@nas-b", "--at", before[len(before)-1], "--as", "restored")
		holder.WantInPool("restored/version", "music first")
	}
}

//test:full
func TestOwnedMesh_UndoAttack(t *testing.T) {
	m := newOwnedMesh(t)
	share := filepath.Join(m.a.Pool.Path(), "photos")
	netlab.FillDocuments(t, share, "")
	m.a.Must("sync")
	before := netlab.DigestOf(t, share)
	netlab.FillDocuments(t, share, ".locked")
	m.a.Run("sync") // its exit code depends on whether the guards have finished
	for _, holder := range m.Without(m.a) {
		holder.Eventually(netlab.Patience, "the alarm", func() bool { return reportsAlarm(holder) })
	}

	m.a.Must("rollback", "--before-alarm", "--yes")
	m.asOwner(m.a, "acknowledge", "--yes")

	netlab.WantDigest(t, "the rollback", share, before)
	for _, holder := range m.Without(m.a) {
		if reportsAlarm(holder) {
			t.Errorf("%s still has its alarm", holder.Name)
		}
	}
	m.awaitHealth()
	m.wantCopying("second")
}

func reportsAlarm(holder *netlab.Appliance) bool {
	return strings.Contains(holder.Must("replica", "list", "--json"), "mass_change")
}

//test:long
func TestOwnedMesh_FailBack(t *testing.T) {
	m := newOwnedMesh(t)
	m.a.Kill(syscall.SIGTERM)
	m.c.Must("failover", "--all", "--from", "nas-a", "--yes")
	m.c.InPool("echo before the return >photos/early")
	m.a.Start()
	m.WaitUntilOnline()
	m.c.InPool("echo just before the failback >photos/late")

	m.asOwner(m.a, "failback", "--all", "--from", "nas-c", "--yes")

	m.a.WantInPool("photos/early", "before the return")
	m.a.WantInPool("photos/late", "just before the failback")
	if err := os.WriteFile(filepath.Join(m.c.Pool.Path(), "photos/lost"), nil, 0o600); err == nil {
		t.Error("the share is still writable on the stand-in")
	}
	m.wantCopying("second")

	m.asOwner(m.a, "tidy", "--yes")
	if _, err := os.Stat(filepath.Join(m.c.Pool.Path(), "photos")); !os.IsNotExist(err) {
		t.Errorf("after tidy, the stand-in's share: %v", err)
	}
	m.wantCopying("third")
}

//test:long
func TestOwnedMesh_RepeatCompletesAChore(t *testing.T) {
	m := newOwnedMesh(t)
	inbox := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(inbox.Close)
	for _, n := range m.Nodes {
		n.Forward(inbox.Listener.Addr().String())
	}
	urlFile := filepath.Join(t.TempDir(), "url")
	if err := os.WriteFile(urlFile, []byte(inbox.URL+"/topic"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantReports := func(want ...string) {
		t.Helper()
		for _, n := range m.Nodes {
			var got []string
			for _, channel := range netlab.JSONOf[control.Alerts](t, n.Must("alert", "list", "--json")).Channels {
				got = append(got, channel.Report)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("the channels of %s have the reports %q, want %q", n.Name, got, want)
			}
		}
	}
	m.asOwner(m.a, "alert", "add", "ntfy", "--file", urlFile)
	m.asOwner(m.c, "alert", "report", "ntfy-1", "weekly")
	wantReports(control.ReportWeekly)

	chores := [][]string{{"alert", "remove", "ntfy-1"}, {"share", "forget", "photos", "--yes"}}
	m.b.Kill(syscall.SIGTERM)
	for _, chore := range chores {
		out, diag, exit := m.a.Run(append(chore, "--passphrase-file", m.passphraseFile)...)
		if exit == 0 || !strings.Contains(diag, "not finished on nas-b") {
			t.Errorf("%q with nas-b off: exit %d\n%s%s", chore, exit, out, diag)
		}
	}
	m.b.Start()
	m.WaitUntilOnline()
	for _, chore := range chores {
		m.asOwner(m.a, chore...)
	}

	wantReports()
	for _, holder := range m.Without(m.a) {
		replicas := netlab.Items[control.Replica](holder, "replica", "list")
		if len(replicas) != 1 || replicas[0].Share == "photos" {
			t.Errorf("%s holds %+v, want only the other share", holder.Name, replicas)
		}
	}
	m.a.WantInPool("photos/version", "photos first")
}
