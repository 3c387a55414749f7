//go:build root

package failover

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/distro"
	"btrmesh/test/support/lab"
)

// wantListed checks that Rockstor still has the share, and so its exports.
func wantListed(a *lab.Appliance) {
	a.T.Helper()
	if listed := a.System.ListAsRockstor(a.Pool.Path()).Shares; !slices.Contains(listed, "photos") {
		a.T.Errorf("Rockstor on %s lists only %v", a.Name, listed)
	}
}

//test:full
func TestRockstor_KeepsASharesExportsWhenItMoves(t *testing.T) {
	t.Parallel()
	const failover = "failover --all --from nas-a --yes"
	for name, c := range map[string]struct {
		takeOver      string // on nas-b
		host          int
		command, form string
	}{
		"handover": {"", 0, "handover --all --to nas-b", "/?do=handover-shares&to=nas-b"},
		"for good": {failover, 0, "handover --all --to nas-b --for-good --yes", "/?do=leave-shares&to=nas-b"},
		"undo":     {failover, 1, "failover --all --from nas-a --undo --yes", "/?do=undo-failover&from=nas-a"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := lab.New(t, "nas-a", "nas-b")
			a, b, host := l.Nodes[0], l.Nodes[1], l.Nodes[c.host]
			host.Install(distro.Rockstor)
			a.MakeShares("original")
			a.InPool("btrfs subvolume snapshot original photos")
			a.Start()
			b.Start()
			lab.Pair(a, b)
			l.WaitUntilOnline()
			a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "1h")
			a.Must("sync")
			if c.takeOver != "" {
				a.Must("pool", "allow", "tank", "nas-b")
				b.Must(strings.Fields(c.takeOver)...)
			}
			if c.takeOver == failover {
				b.Must("sync")
			}

			for where, text := range map[string]string{
				"the dry run": host.Must(strings.Fields(c.command + " --dry-run")...), "the form": host.Page(c.form, host.LogIn()),
				"the result": host.Must(strings.Fields(c.command)...),
			} {
				if !strings.Contains(text, "stays writable") {
					t.Errorf("%s does not say that the share stays writable:\n%s", where, text)
				}
			}
			wantListed(host)
			if status, _, _ := host.Run("status", "--json"); strings.Contains(status, "share.still_writable") {
				t.Errorf("status wants the share read-only:\n%s", status)
			}
		})
	}
}

//test:full
func TestRockstor_PinsWritesAfterAHandover(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Start()
	startRockstor(b)
	a.MakeShares("photos")
	lab.Pair(a, b)
	a.Must("protect")
	a.Must("sync")
	moveToB := func() string {
		a.Must("handover", "--all", "--to", "nas-b")
		return b.Must("failover", "--all", "--from", "nas-a", "--yes", "--json")
	}
	moveToB()
	b.Must("handover", "--all", "--to", "nas-a")
	a.Must("failback", "--all", "--from", "nas-b", "--yes")
	wantListed(b)
	b.InPool("echo late >photos/late")
	b.Run("tidy", "--yes") // it keeps the share
	b.WantInPool("photos/late", "late")

	lines := strings.Split(strings.TrimSpace(moveToB()), "\n")
	change := lab.JSONOf[control.ShareOperation](t, lines[len(lines)-1]).Shares[0]
	if !change.SavedUntil.IsZero() {
		t.Errorf("the pin of the late write ends on %s", change.SavedUntil)
	}
	b.Must("restore", "photos/late", "--at", change.Saved)
	b.WantInPool("photos/late", "late")
}
