package restore

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestRollback_ExactLeavesADeletedPartDeleted(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.DeleteShares("photos/raw")
		a.Trigger("photos-nas-b", false)
		time.Sleep(time.Minute)
		a.Write("photos", map[string]string{"one": "bad"})
		a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: "latest", Exact: true}))
		a.WantFile("photos", "one", "good")
		a.WantNoShare("photos/raw")
		a.RollBack("photos", "latest")
		a.WantFile("photos/raw", "two", "good")
	})
}
