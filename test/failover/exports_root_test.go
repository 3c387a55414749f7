//go:build root

package failover

import (
	"html"
	"strings"
	"testing"

	"btrmesh/test/support/distro"
	"btrmesh/test/support/lab"
)

func wantExports(t *testing.T, where, text string) {
	t.Helper()
	for _, want := range []string{"Rockstor forgets photos", "[photos] path = /mnt2/photos; admin users = ann", "/export/photos pc(rw,async)"} {
		if !strings.Contains(text, want) {
			t.Errorf("%s lacks %q:\n%s", where, want, text)
		}
	}
}

//test:full
func TestRockstor_PrintsExportsBeforeItForgetsThem(t *testing.T) {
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
			lab.MustRun(t, "sh", "-ec", `cd "$0"; mkdir samba; echo '/export/photos pc(rw,async)' >exports
				printf '[photos]\n  path = /mnt2/photos\n  admin users = ann\n' >samba/smb.conf`, host.System.Path("/etc"))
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

			wantExports(t, "the dry run", host.Must(strings.Fields(c.command+" --dry-run")...))
			wantExports(t, "the form", html.UnescapeString(host.Page(c.form, host.LogIn())))
			result, announcement, exit := host.Run(strings.Fields(c.command)...)
			if exit != 0 {
				t.Fatalf("exit code %d: %s", exit, announcement)
			}
			wantExports(t, "the announcement", announcement)
			wantExports(t, "the result", result)
			host.InPool("! touch photos/new")
		})
	}
}
