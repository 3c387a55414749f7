package restore

import (
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestRecover_SuggestsAddingSpaceBeforeRepeatingIt(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		film := meshtest.Blob(1, 1<<20)
		a.Write("photos", map[string]string{"film": film})
		a.WantSynced()
		a.ReplaceDisk()
		leaveRoom(a, 512<<10)
		if e := a.TryRecover(control.RecoveryScope{}).Error; e == nil || !strings.Contains(e.Hints[0].String(), "add space") {
			a.T.Fatalf("the recovery ends with %#v", e)
		}
		leaveRoom(a, 1<<30)
		a.MustRecover(control.RecoveryScope{})
		a.WantFile("photos", "film", film)
	})
}
