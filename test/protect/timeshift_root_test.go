//go:build root

package protect

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/distro"
	"btrmesh/test/support/lab"
)

//test:full
func TestSystemRollback_RaisesNoAlarmForOtherSubvolumes(t *testing.T) {
	t.Parallel()
	a, b := pairOn(t, distro.Ubuntu)
	atTop := func(script string) { lab.MustRun(t, "sh", "-ec", `cd "$0"; `+script, a.System.Top("")) }
	wantCopied := func(content string) {
		t.Helper()
		a.Must("sync")
		if got := lab.ReadText(t, b.Newest("nas-a", "@home")+"/file"); got != content {
			t.Fatalf("the replica has %q, want %q", got, content)
		}
		for _, on := range []*lab.Appliance{a, b} {
			if out, _, _ := on.Run("status", "--verbose"); strings.Contains(out, "newer") {
				t.Fatalf("%s: %s has an alarm:\n%s", content, on.Name, out)
			}
		}
		lab.WantShares("safe", a)
	}
	write := func(content string) {
		t.Helper()
		if err := os.WriteFile(a.System.Top("@home/file"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		wantCopied(content)
	}
	boot := func(root, meanwhile string) {
		a.Kill(syscall.SIGTERM)
		a.System.Boot(root)
		atTop(meanwhile)
		a.Start()
	}
	a.Must("protect", "--share", "@home")
	write("first")
	atTop("btrfs subvolume snapshot @ @saved; btrfs subvolume snapshot @ @other")
	write("second")
	boot("@", "true")
	write("in another epoch")

	boot("@saved", "true")
	wantCopied("in another epoch")
	write("after the rollback")

	boot("@", "true")
	write("after undoing the rollback")

	boot("@other", `find @/.btrmesh @saved/.btrmesh -inum 256 -prune -exec btrfs subvolume delete {} +; btrfs subvolume delete @saved`)
	a.Must("task", "run", "home-nas-b", "--full", "--wait")
	write("without the former snapshots")
}
