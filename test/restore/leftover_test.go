package restore

import (
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// A kill leaves the same state as the failed deletion.
func TestFetch_IgnoresTheLeftoverOfAnotherRestore(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.MustDeleteSnapshots()
		a.Fake.Inject(meshtest.Fault(btrfstest.OpDelete))
		if a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "first"}) == nil {
			a.T.Fatal("the temporary replica was deleted")
		}
		a.Fake.Heal()
		a.Write("photos", map[string]string{"one": "better"})
		for _, task := range []string{"docs-nas-b", "photos-raw-nas-b", "photos-nas-b"} {
			a.Trigger(task, true)
		}
		a.WantSynced()
		a.MustDeleteSnapshots()
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "second"}))
		a.WantFile("second", "one", "better")
	})
}
