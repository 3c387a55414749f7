package monitor

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/test/support/meshtest"
)

// withTwoPlaces copies three subvolumes of nas-a to nas-b and nas-c.
func withTwoPlaces(t *testing.T, test func(a, b, c *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(a, c)
		for _, share := range []string{"docs", "photos", "photos/raw"} {
			a.NewShare(share, map[string]string{"file": share})
		}
		a.MustProtect(control.SetPolicy{To: []string{"nas-b:tank", "nas-c:tank"}})
		a.WantSynced()
		time.Sleep(time.Minute)
		test(a, b, c)
	})
}

func TestStatus_CountsNoCopyOfADisabledTask(t *testing.T) {
	withTwoPlaces(t, func(a, b, _ *meshtest.Member) {
		for _, task := range a.Overview().Send {
			_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task.Name})
			a.Check(err)
		}
		time.Sleep(2 * time.Minute)
		for m, subject := range map[*meshtest.Member]string{a: "docs", b: "docs on nas-a"} {
			m.WantWarning(control.Degraded, subject+": 0 of 2 copies")
			if hasCause(m, warncode.ShareLeftOut) {
				m.T.Errorf("%s calls a part left out that its copies have", m.Name)
			}
		}
	})
}

func TestStatus_OffersOneFailoverForEqualCopiesOfALostSource(t *testing.T) {
	withTwoPlaces(t, func(a, b, c *meshtest.Member) {
		a.Halt()
		b.RemoveFromMesh(a)
		time.Sleep(3 * time.Minute)
		for _, m := range []*meshtest.Member{b, c} {
			for _, failover := range m.HintsWith("failover") {
				if !strings.HasPrefix(failover, "sudo") {
					m.T.Errorf("%s has equal copies, but recommends %q", m.Name, failover)
				}
			}
			if text := meshtest.Text(m.T, m.Browse().Get("/").Body.String()); strings.Count(text, "Fail over…") != 1 {
				m.T.Errorf("the overview of %s does not offer the failover once: %s", m.Name, text)
			}
		}
	})
}
