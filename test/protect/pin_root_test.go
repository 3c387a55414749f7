//go:build root

package protect

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

//test:full
func TestPin_OutlastsTheSourceOnATargetThatWasAway(t *testing.T) {
	a, b, _ := lab.TwoPaired(t)
	a.InPool("btrfs subvolume create photos/raw; echo first | tee photos/state photos/raw/state")
	a.Must("protect", "--to", "nas-b", "--every", "1h", "--keep-source", "1", "--keep-target", "1", "--yes")
	a.Must("sync")
	b.Kill(syscall.SIGTERM)
	a.InPool("echo signed | tee photos/state photos/raw/state")
	a.Must("snapshot", "create", "photos", "--pin")
	pinned := lab.Items[control.Snapshot](a, "snapshot", "list", "photos")[0].Name
	b.Start()
	a.Eventually(time.Minute, "a run to the target", func() bool {
		_, _, code := a.Run("sync")
		return code == 0
	})
	for i := range 3 {
		a.InPool(fmt.Sprintf("echo later%d | tee photos/state photos/raw/state", i))
		a.Must("sync")
	}
	a.Kill(syscall.SIGKILL)
	b.Must("restore", "photos@nas-a", "--at", pinned, "--as", "back")
	b.InPool("grep -x signed back/state && grep -x signed back/raw/state")
	if out := b.Must("snapshot", "list", "photos/raw@nas-a"); !strings.Contains(out, "pinned by its source") {
		t.Errorf("the part has no pin:\n%s", out)
	}
	b.Must("snapshot", "unpin", "photos@nas-a", pinned)
	b.Must("snapshot", "delete", "photos@nas-a", pinned, "--yes") // the pin of the part would prevent that
}
