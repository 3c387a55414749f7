package upgrade

import (
	"errors"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// upgrade restarts m with the peers and grants that an earlier release would have stored. firstStart is when the first
// release that stores the clock started, or zero.
func upgrade(m *meshtest.Member, firstStart time.Time) {
	m.Halt()
	m.Update(func(tx *state.Tx) error {
		known, err := tx.Peers()
		m.Check(err)
		grants, err := tx.Grants()
		m.Check(err)
		var failures []error
		for _, p := range known {
			p.Trust = state.TrustUndecided
			failures = append(failures, tx.PutPeer(p))
		}
		for _, g := range grants {
			old := state.Grant{Peer: g.Peer, Pool: g.Pool, PoolName: g.PoolName, Shares: g.Shares, Given: g.Given}
			failures = append(failures, tx.PutGrant(old))
		}
		m.Check(errors.Join(failures...))
		return tx.ChangeAppliance(func(me *state.Appliance) {
			me.ClockSeen = firstStart
			me.ClockSteadySince = firstStart
		})
	})
	m.StartFromSchema2()
	time.Sleep(2 * time.Minute)
}

//test:full
func TestUpgrade_TrustsOnlyTheGrantsThatExist(t *testing.T) {
	for name, grantsEarly := range map[string]bool{"grant before": true, "grant after": false} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
				a.ProtectAll()
				if grantsEarly {
					c.Grant(a)
				}
				upgrade(a, time.Time{})
				c.Grant(a)
				a.Restart()
				b.Crash()
				time.Sleep(time.Minute)
				a.NewShare("music", map[string]string{"song": "la"})
				a.Cluster.Advance(11 * time.Minute)
				if grantsEarly {
					c.WantReplicaOf(a, "music")
				} else {
					c.WantNoReplica()
				}
			})
		})
	}
}

//test:full
func TestUpgrade_DoesNotWidenAGrant(t *testing.T) {
	for _, origin := range []string{"exact", "widened by the previous release", "nested"} {
		t.Run(origin, func(t *testing.T) {
			meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
				add := func(share string) error {
					_, err := a.AddTask(a.Ctx(), control.AddTask{Share: share, To: b.Name, EverySeconds: 60})
					return err
				}
				firstStart := map[string]time.Time{"nested": time.Now()}
				meshtest.Allow(a.T, b, control.AllowPool{Shares: []string{"photos"}})
				a.NewShare("photos/raw", map[string]string{"negative": "1"})
				a.NewShare("photos/big", map[string]string{"film": "1"})
				a.Check(add("photos/raw"))
				time.Sleep(time.Minute)
				firstStart["widened by the previous release"] = time.Now()
				upgrade(b, firstStart[origin])

				if origin != "nested" {
					meshtest.WantCode(a.T, add("photos/big"), problem.CodeNotGranted)
				}
				a.Write("photos/raw", map[string]string{"negative": "2"})
				time.Sleep(2 * time.Minute)
				b.WantReplicaOf(a, "photos/raw")
				if origin != "nested" {
					meshtest.Allow(a.T, b, control.AllowPool{Shares: []string{"photos"}})
				}
				a.Check(add("photos/big"))
			})
		})
	}
}
