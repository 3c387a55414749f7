package mesh

import (
	"testing"
	"time"

	"btrmesh/state"
)

func TestResume_SnapshotSurvivesFailedAttempts(t *testing.T) {
	halfSentWith(t, 600, checkpointed, func(_ *cluster, a, b *member, task string) {
		begun := a.run(state.Send, task, 1).SnapshotUUID
		b.crash()
		time.Sleep(10 * time.Minute)
		if tries := len(a.history(task)); tries < 3 {
			a.t.Errorf("%d runs while the target was off", tries)
		}
		b.start()
		time.Sleep(3 * time.Minute)
		b.wantReplicaOf(a, "photos")
		newest := b.committed(a, "photos")[0]
		if newest.Snapshot != begun {
			a.t.Errorf("snapshot %s was sent, %s had been begun", newest.Snapshot, begun)
		}
	})
}
