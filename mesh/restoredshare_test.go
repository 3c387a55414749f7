package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestRestoredShare_IsFollowedOnlyByTasksOfItsOriginal(t *testing.T) {
	for name, isSnapshotLocal := range map[string]bool{"local snapshot": true, "fetched snapshot": false} {
		t.Run(name, func(t *testing.T) {
			withStranger(t, func(_ *cluster, a, b, _ *member) {
				first := a.add("photos", b, 60)
				time.Sleep(time.Minute)
				a.check(a.fake.RenameShare("photos", "albums"))
				a.write("albums", map[string]string{"one": "renamed"})
				time.Sleep(2 * time.Minute)
				a.newShare("photos", map[string]string{"one": "namesake"})
				second := a.add("photos", b, 60)
				time.Sleep(2 * time.Minute)

				a.fake.HideShare("photos")
				if !isSnapshotLocal {
					a.deleteSnapshots()
				}
				a.check(a.restoreFromTask(control.RestoreTask{Task: second, As: "photos"}))
				a.write("photos", map[string]string{"two": "after the restore"})
				a.trigger(first, false)
				time.Sleep(3 * time.Minute)

				for task, want := range map[string]string{first: "albums", second: "photos"} {
					if got := a.shown(task).Share; got != want {
						a.t.Errorf("%s replicates %s, want %s", task, got, want)
					}
				}
				b.wantFile(b.newestPath("photos@nas-a"), "one", "renamed")
				a.check(a.restoreFromTask(control.RestoreTask{Task: second, As: "again"}))
				a.wantFile("again", "two", "after the restore")
			})
		})
	}
}

func TestRestoredShare_DoesNotReplaceAnotherShareWhoseNameItTakes(t *testing.T) {
	withStranger(t, func(_ *cluster, a, b, _ *member) {
		a.newShare("music", map[string]string{"one": "song"})
		a.add("photos", b, 60)
		music := a.add("music", b, daily)
		time.Sleep(time.Minute)
		a.fake.HideShare("photos")
		a.fake.HideShare("music")
		a.check(a.restoreFromTask(control.RestoreTask{Task: music, As: "photos"}))
		time.Sleep(3 * time.Minute)
		a.wantMention("task run photos-nas-b --full")
		b.wantFile(b.newestPath("photos@nas-a"), "one", "1")
	})
}
