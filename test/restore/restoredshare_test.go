package restore

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestRestoredShare_IsFollowedOnlyByTasksOfItsOriginal(t *testing.T) {
	for name, isSnapshotLocal := range map[string]bool{"local snapshot": true, "fetched snapshot": false} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
				first := a.Add("photos", b, 60)
				time.Sleep(time.Minute)
				a.Check(a.Fake.RenameShare("photos", "albums"))
				a.Write("albums", map[string]string{"one": "renamed"})
				time.Sleep(2 * time.Minute)
				a.NewShare("photos", map[string]string{"one": "namesake"})
				second := a.Add("photos", b, 60)
				time.Sleep(2 * time.Minute)

				a.Fake.HideShare("photos")
				if !isSnapshotLocal {
					a.MustDeleteSnapshots()
				}
				a.Check(a.RestoreAs(control.RestoreShare{Share: second, As: "photos"}))
				a.Write("photos", map[string]string{"two": "after the restore"})
				a.Trigger(first, false)
				time.Sleep(3 * time.Minute)

				for task, want := range map[string]string{first: "albums", second: "photos"} {
					if got := a.Shown(task).Share; got != want {
						a.T.Errorf("%s replicates %s, want %s", task, got, want)
					}
				}
				b.WantFile(b.NewestPath("photos@nas-a"), "one", "renamed")
				a.Check(a.RestoreAs(control.RestoreShare{Share: second, As: "again"}))
				a.WantFile("again", "two", "after the restore")
			})
		})
	}
}

func TestRestoredShare_DoesNotReplaceAnotherShareWhoseNameItTakes(t *testing.T) {
	meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
		a.NewShare("music", map[string]string{"one": "song"})
		a.Add("photos", b, 60)
		music := a.Add("music", b, meshtest.Daily)
		time.Sleep(time.Minute)
		a.Fake.HideShare("photos")
		a.Fake.HideShare("music")
		a.Check(a.RestoreAs(control.RestoreShare{Share: music, As: "photos"}))
		time.Sleep(3 * time.Minute)
		a.WantMention("task run photos-nas-b --full")
		b.WantFile(b.NewestPath("photos@nas-a"), "one", "1")
	})
}

//test:full
func TestRestore_RetriesTheTasksThatMissedTheShare(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithHandMadeTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.DeleteShares("photos/raw", "photos")
		time.Sleep(40 * time.Minute) // the retries are now far apart
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "photos"}))
		a.Write("photos/raw", map[string]string{"one": "after the restore"})
		a.Overview()
		time.Sleep(10 * time.Second)

		a.WantQuiet()
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "one", "after the restore")
	})
}
