package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestFailback_ContinuesTheReplicaOfARenamedShare(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		a.move("photos", "pictures")
		time.Sleep(6 * time.Minute)
		a.handOver("photos-nas-b")
		_, err := b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a", As: "pictures"})
		b.check(err)
		reversed, err := b.ReverseReplica(b.ctx(), control.ReverseReplica{Replica: "photos@nas-a", EverySeconds: 300})
		b.check(err)
		b.write("pictures/raw", map[string]string{"two": "written on nas-b"})
		time.Sleep(time.Minute)
		b.handOver(reversed.Task.Name)

		a.move("pictures", "pictures.old")
		a.promote("pictures@nas-b")
		_, err = a.ReverseReplica(a.ctx(), control.ReverseReplica{Replica: "pictures@nas-b", EverySeconds: 300})
		a.check(err)
		time.Sleep(6 * time.Minute)

		a.wantTasks("photos-nas-b photos-raw-nas-b")
		b.wantReplicas("photos photos/raw")
		b.wantFile(b.newestPath("photos/raw@nas-a"), "two", "written on nas-b")
	})
}
