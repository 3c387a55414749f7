package protect

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/test/support/meshtest"
)

// withRetiringMember runs test where nas-b holds photos of nas-a, and copies its own share docs to nas-a and nas-c.
func withRetiringMember(t *testing.T, test func(a, b, c *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(a, c)
		time.Sleep(10 * time.Second)
		a.Grant(b)
		c.Grant(b)
		meshtest.SmallShare(a)
		a.Add("photos", b, 3600)
		b.NewShare("docs", map[string]string{"letter": "dear"})
		b.Add("docs", a, 3600)
		b.Add("docs", c, 3600)
		time.Sleep(5 * time.Second)
		drain(a, b, false)
		a.WantTasks("photos-nas-c")
		test(a, b, c)
	})
}

func TestRemove_LiveMemberIsNotLost(t *testing.T) {
	for name, remove := range map[string]func(a, b *meshtest.Member){
		"by another member": func(a, b *meshtest.Member) { a.Remove(b) },
		"by itself":         func(_, b *meshtest.Member) { b.Remove(b) },
	} {
		t.Run(name, func(t *testing.T) {
			withRetiringMember(t, func(a, b, c *meshtest.Member) {
				remove(a, b)
				time.Sleep(10 * time.Second)
				b.Halt()
				c.Restart()
				time.Sleep(10 * time.Second)
				meshtest.WantProtection("safe", a, c)
				for _, m := range []*meshtest.Member{a, c} {
					m.WantQuiet()
					for _, r := range m.Overview().Receive {
						if r.Source == b.Name && r.Health.State != copystate.Paused {
							m.T.Errorf("%s shows the copy of docs as %+v", m.Name, r.Health)
						}
					}
				}
				_, err := c.TakeOverAs("docs@nas-b", "")
				c.Check(err)
				c.WantFile("docs", "letter", "dear")
			})
		})
	}
}

func TestRemove_LostSharesKeepTheirRecoveryHints(t *testing.T) {
	for name, remove := range map[string]func(a, b *meshtest.Member){
		"it has just died": func(a, b *meshtest.Member) {
			a.Cluster.Silence(b, true)
			a.Remove(b)
		},
		"it was stolen": func(a, b *meshtest.Member) { a.RemoveAs(control.RemoveAppliance{Appliance: b.Name, Lost: true}) },
		"it lacks its share": func(a, b *meshtest.Member) {
			b.DeleteShares("docs")
			a.Remove(b)
		},
		"it leaves without its share": func(_, b *meshtest.Member) {
			b.DeleteShares("docs")
			b.Remove(b)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRetiringMember(t, func(a, b, c *meshtest.Member) {
				remove(a, b)
				time.Sleep(10 * time.Second)
				for _, m := range []*meshtest.Member{a, c} {
					m.WantMention("was lost with its appliance")
					m.WantFirstHint("appliance replace nas-b")
				}
			})
		})
	}
}

func TestRemove_RetiredRelayDoesNotHideLostShare(t *testing.T) {
	meshtest.WithRelay(t, func(_ *meshtest.Cluster, a, b, c, _ *meshtest.Member) {
		a.Halt()
		c.Remove(b)
		c.Remove(a)
		c.WantCondition("share.orphaned", true)
	})
}
