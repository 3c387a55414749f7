package mesh

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state/task"
)

// The outer run finds no change while the inner run takes a snapshot of the whole set.
func TestSet_SimultaneousRunsSendTheOuterSnapshot(t *testing.T) {
	withNestedShare(t, func(a, b, _ *member) {
		_, err := a.AddPolicy(a.ctx(), control.SetPolicy{
			Name: "everything", All: true, To: []string{b.name}, Set: task.Patch{EverySeconds: new(int64(daily))},
		})
		a.check(err)
		time.Sleep(time.Minute + 300*time.Millisecond)
		for i := range 20 {
			a.write("photos/raw", map[string]string{"negative": fmt.Sprint("version ", i)})
			a.trigger("photos-nas-b", false)
			time.Sleep(time.Minute)
			outer := b.committed(a, "photos")
			inner := b.committed(a, "photos/raw")
			if got, want := outer[len(outer)-1].Dir, inner[len(inner)-1].Dir; got != want {
				a.t.Fatalf("after edit %d, the newest snapshot of photos is %s and that of raw is %s", i, got, want)
			}
		}
	})
}
