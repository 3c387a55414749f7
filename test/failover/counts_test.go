package failover

import (
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/text/say"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestStatus_CountsWholeSharesWhileAPartHasDiverged(t *testing.T) {
	meshtest.WithTwoTargets(t, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		for _, share := range []string{"docs", "docs/sub", "photos"} {
			a.NewShare(share, map[string]string{"one": "good"})
			a.Add(share, b, 300)
			a.Add(share, c, 300)
		}
		a.WantSynced()
		a.Write("docs/sub", map[string]string{"one": "unsent"})
		a.Crash()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		a.Start()
		a.Cluster.Advance(2 * settling)
		for _, m := range []*meshtest.Member{a, b} {
			var names []string
			for _, rows := range sharecount.Assessed(m.Overview().Protection) {
				names = append(names, rows[0].Share)
			}
			if slices.Sort(names); !slices.Equal(names, []string{"docs", "photos"}) {
				t.Errorf("%s lists the shares %q", m.Name, names)
			}
		}
		places := say.Places(a.Overview())
		if !slices.ContainsFunc(places, func(p say.Place) bool { return p.Name == "nas-c:tank" && p.Shares == 2 }) {
			t.Errorf("the places are %+v, want 2 shares in nas-c:tank", places)
		}
	})
}
