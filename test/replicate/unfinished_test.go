package replicate

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withAbandonedCopy runs test once nas-a has stopped for good during its first copy.
func withAbandonedCopy(t *testing.T, test func(a, b *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		b.Volume.Kept.Most.Store(1 << 20)
		a.NewBigShare("photos")
		a.Volume.Slow(256 << 10)
		a.Add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		b.Browse().WantText("/activity", "Receiving photos from nas-a")
		a.Halt()
		time.Sleep(time.Minute)
		test(a, b)
	})
}

func wantUnfinished(b *meshtest.Member, isKept bool) {
	b.T.Helper()
	pools, err := b.Space(b.Ctx(), control.SpaceRequest{})
	b.Check(err)
	uses := pools[0].Uses
	isNamed := len(uses) == 1 && uses[0].Name == "photos@nas-a" && uses[0].Kind == "unfinished_copy"
	b.Volume.Kept.Mu.Lock()
	defer b.Volume.Kept.Mu.Unlock()
	if isNamed != isKept || (len(b.Volume.Kept.Begun) > 0) != isKept {
		b.T.Errorf("the pool has %d checkpoints and the uses %+v", len(b.Volume.Kept.Begun), uses)
	}
}

//test:full
func TestUnfinishedCopy_ExpiresWithoutARestart(t *testing.T) {
	withAbandonedCopy(t, func(_, b *meshtest.Member) {
		b.Browse().WantText("/space", "unfinished copy")
		time.Sleep(time.Hour)
		wantUnfinished(b, true)
		b.Volume.Kept.Age(7 * 24 * time.Hour)
		time.Sleep(time.Hour)
		wantUnfinished(b, false)
	})
}

func TestUnfinishedCopy_GoesWithItsSource(t *testing.T) {
	withAbandonedCopy(t, func(a, b *meshtest.Member) {
		wantUnfinished(b, true)
		b.RemoveAs(control.RemoveAppliance{Appliance: a.Name, Lost: true, Forget: true})
		time.Sleep(time.Second)
		wantUnfinished(b, false)
	})
}
