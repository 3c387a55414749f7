package restore

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestRestoreTask_HasAPartThatVanishedDuringTheSnapshot(t *testing.T) {
	deleteAll := func(a *meshtest.Member) { a.DeleteShares("photos/raw", "photos") }
	rename := func(a *meshtest.Member) { a.Move("photos", "pictures") }
	for name, c := range map[string]struct {
		afterSnapshots int
		accident       func(*meshtest.Member)
		want           string
	}{
		"deleted after its snapshot":  {2, deleteAll, "newer"},
		"deleted before its snapshot": {1, deleteAll, "good"},
		"renamed with its share":      {2, rename, "newer"},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
				a.Write("photos", map[string]string{"one": "newer"})
				a.Write("photos/raw", map[string]string{"two": "newer"})
				a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSnapshot, Nth: c.afterSnapshots, Pause: 10 * time.Second})
				a.Trigger("photos-nas-b", false)
				time.Sleep(time.Second)
				c.accident(a)
				time.Sleep(15 * time.Second)

				a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "back"}))
				a.WantFile("back", "one", "newer")
				a.WantFile("back/raw", "two", c.want)
			})
		})
	}
}
