package mesh

import (
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestGrant_IncludesNestedSubvolumes(t *testing.T) {
	withStranger(t, func(_ *cluster, a, b, _ *member) {
		allow(a.t, b, control.AllowPool{Shares: []string{"photos"}})
		a.newShare("photos/raw", map[string]string{"negative": "1"})
		a.newShare("photos/raw/2026", map[string]string{"negative": "2"})
		a.newShare("photos2", map[string]string{"other": "3"})
		a.protectAll()
		time.Sleep(time.Minute)
		a.wantTasks("photos-nas-b photos-raw-2026-nas-b photos-raw-nas-b")
		b.wantReplicaOf(a, "photos/raw")
		b.wantReplicaOf(a, "photos/raw/2026")
		a.wantMention("--add-share photos2")

		_, err := a.AddTask(a.ctx(), control.AddTask{Share: "photos2", To: b.name, TaskSettings: control.TaskSettings{EverySeconds: 60}})
		wantCode(a.t, err, control.CodeNotGranted)
	})
}

// An older source compares the list by exact names, and its hint adds the nested subvolume.
func TestAllowPool_ListsAddedSubvolumeOfAllowedShare(t *testing.T) {
	withStranger(t, func(_ *cluster, a, b, _ *member) {
		allow(a.t, b, control.AllowPool{Shares: []string{"photos"}})
		allow(a.t, b, control.AllowPool{AddShares: []string{"photos/raw", "photos"}})
		if got := b.storedGrant(a).Shares; !slices.Equal(got, []string{"photos", "photos/raw"}) {
			a.t.Errorf("the grant lists %q", got)
		}
	})
}
