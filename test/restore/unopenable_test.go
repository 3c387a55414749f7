package restore

import (
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestRestoreTask_FetchesASnapshotThatCannotBeOpenedLocally(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.Halt()
		a.Volume.FailsOnRot = true
		a.Start()
		a.WantSynced()
		for _, snap := range a.SnapshotsOf() {
			if snap.ShareUUID == a.SubvolumeOf("photos") {
				a.Check(a.Fake.CorruptFile(snap.Path(), "one"))
			}
		}
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "back"}))
		a.WantFile("back", "one", "good")
	})
}
