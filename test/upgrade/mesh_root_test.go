//go:build root

package upgrade

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

const (
	videoSize   = 16 << 20
	smallChange = 1 << 20 // more than the edits, records and locks of all rounds together
)

// sentBytes returns the bytes that all recorded runs of a have sent.
func sentBytes(a *lab.Appliance) (total int64) {
	a.T.Helper()
	for _, task := range lab.Items[control.Task](a, "task", "list") {
		for _, run := range a.Sends(task.Name) {
			total += run.StreamBytes
		}
	}
	return total
}

func sizeOfTree(t *testing.T, dir string) (size int64) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "du", "--summarize", "--bytes", dir).Output()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Sscan(string(out), &size); err != nil {
		t.Fatal(err)
	}
	return size
}

// nas-a copies photos to both other members and to a vault, and nas-b copies music to nas-a. The order of the upgrades makes
// each release send to the other.
//
//test:full
func TestUpgrade_MeshWithAVaultSendsNothingAgain(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	for _, node := range l.Nodes {
		node.StartRelease(lab.PreviousRelease())
	}
	lab.Pair(a, b)
	lab.Pair(a, c)
	a.Must("pool", "allow", "tank", "nas-b")
	l.WaitUntilOnline()
	a.MakeShares(lab.NestedSet...)
	lab.Fill(t, filepath.Join(a.Pool.Path(), "photos/raw"), "video", videoSize)
	lab.Fill(t, b.Share("music"), "video", videoSize)
	vault := filepath.Join(a.Dir, "vault")
	a.Must("vault", "add", "usb", vault, "--key-file", filepath.Join(a.Dir, "usb.key"))
	a.Must("protect", "--to", "nas-b", "--to", "nas-c", "--to", "usb", "--every", "1d", "--yes")
	b.Must("task", "add", "music", "--to", "nas-a", "--pool", "tank", "--every", "1d")
	copyVersion := func(version string) {
		t.Helper()
		a.Stamp(version, lab.NestedSet...)
		b.Stamp(version, "music")
		a.Must("sync")
		b.Must("sync")
		b.WantInPool(".btrmesh/replicas/nas-a/photos/latest/version", "photos "+version)
		c.WantInPool(".btrmesh/replicas/nas-a/photos/latest/version", "photos "+version)
		a.WantInPool(".btrmesh/replicas/nas-b/music/latest/version", "music "+version)
	}
	copyVersion("1.3.0")
	sentBefore, storedBefore := sentBytes(a)+sentBytes(b), sizeOfTree(t, vault)
	if sentBefore < 3*videoSize || storedBefore < videoSize {
		t.Fatalf("the first copies sent %d bytes and stored %d, which omits a video", sentBefore, storedBefore)
	}

	for _, next := range []*lab.Appliance{b, a, c} {
		next.Upgrade()
		l.WaitUntilOnline()
		copyVersion("after " + next.Name)
	}
	sent, stored := sentBytes(a)+sentBytes(b)-sentBefore, sizeOfTree(t, vault)-storedBefore
	t.Logf("the first copies sent %d bytes; the three rounds sent %d, and added %d to the vault", sentBefore, sent, stored)
	if sent <= 0 || sent > smallChange || stored > smallChange {
		t.Errorf("the rounds sent %d bytes and added %d to the vault, want only the edits", sent, stored)
	}
	for holder, replica := range map[*lab.Appliance]string{a: "photos@nas-a:vault/usb", b: "photos@nas-a", c: "photos@nas-a"} {
		restored := holder.WantRestored("after nas-c", "restore", replica)
		lab.MustRun(t, "cmp", filepath.Join(a.Pool.Path(), "photos/raw/video"), filepath.Join(restored, "raw/video"))
	}
	if versions := c.Must("version", "--all"); strings.Contains(versions, "1.3.0") {
		t.Errorf("a member still has the previous release:\n%s", versions)
	}
}
