package mesh

import (
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/state"
)

func TestRun_FulfilsRequestFromBeforeClockWasSetBack(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		small(a)
		name := a.add("photos", b, 3600)
		time.Sleep(10 * time.Second)

		a.write("photos", map[string]string{"one": "newer"})
		a.update(func(tx *state.Tx) error {
			return tx.ChangeTask(name, func(t *state.Task) { t.RunRequested = time.Now().AddDate(2, 0, 0) })
		})
		before := a.fake.Calls(btrfstest.OpGeneration)
		a.wakeUp()
		time.Sleep(2 * time.Second)

		b.wantFile(b.newestPath("photos@nas-a"), "one", "newer")
		if checks := a.fake.Calls(btrfstest.OpGeneration) - before; checks > 10 {
			f.t.Errorf("the share was checked %d times in two seconds; the task runs in a loop", checks)
		}
	})
}
