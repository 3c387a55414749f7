package mesh

import (
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
)

// The share is larger than the buffer that a feed keeps for a slow session.
func TestFanout_SlowTargetContinuesSeparately(t *testing.T) {
	skipIfRace(t)
	withFanout(t, 2, 600, func(a *member) {
		a.newShare("photos", map[string]string{"a": blob(1, 96<<20)})
		a.volume.slow(24 << 20)
		a.cluster.nodes[2].volume.slow(512 << 10)
	}, func(f *cluster, a *member, to []*member, tasks []string) {
		t := f.t
		time.Sleep(20 * time.Second)
		to[0].wantReplicaOf(a, "photos")
		a.wantHistory(tasks[0], "1 full ok")
		time.Sleep(5 * time.Minute)
		to[1].wantReplicaOf(a, "photos")
		a.wantHistory(tasks[1], "1 full paused", "2 full ok")
		to[1].wantReceived("photos@nas-a", "1 full paused", "2 full ok")
		if got := a.fake.Calls(btrfstest.OpSend); got != 2 {
			t.Errorf("%d sends", got)
		}
	})
}
