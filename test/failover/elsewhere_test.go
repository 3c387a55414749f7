package failover

import (
	"slices"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestTidy_KeepsWorkOfASecondFailoverThatWasUndone(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		moveAndReturn(a, b)
		b.Succeeds(b.TryFailover(a))
		b.Write("docs", map[string]string{"test": "never taken back"})
		b.WantSynced()
		b.Succeeds(b.TryUndoFailover(a))
		a.Write("docs", map[string]string{"later": "more work"})
		a.Cluster.Advance(settling)
		a.WantSynced()

		done := tidyUp(a)
		if !slices.ContainsFunc(done.Kept, func(item control.Leftover) bool { return item.Name == "docs@nas-b" }) {
			t.Fatalf("the result is %+v", done)
		}
		a.WantFile(a.NewestPath("docs@nas-b"), "test", "never taken back")
	})
}
