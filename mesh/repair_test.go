package mesh

import (
	"testing"
	"time"
)

func TestRepair_RunsWaitWithoutFailing(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
		replicas, err := b.services.Inventory.List(b.ctx())
		b.check(err)
		b.check(b.services.Verify.Gate.Exclude(b.ctx(), replicas.Items[0].ID, func() error {
			a.editEachMinute(1, 1)
			b.wantVersions(a, "-")
			return nil
		}))
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(a, "photos")
		if runs := a.history(task); len(runs) != 2 {
			f.t.Errorf("runs = %q, want two", runs)
		}
	})
}
