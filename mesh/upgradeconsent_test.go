package mesh

import (
	"errors"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// upgrade restarts m with the peers and grants that an earlier release would have stored. firstStart is when the first
// release that stores the clock started, or zero.
func (m *member) upgrade(firstStart time.Time) {
	m.halt()
	m.update(func(tx *state.Tx) error {
		known, err := tx.Peers()
		m.check(err)
		grants, err := tx.Grants()
		m.check(err)
		var failures []error
		for _, p := range known {
			p.Trust = state.TrustUndecided
			failures = append(failures, tx.PutPeer(p))
		}
		for _, g := range grants {
			old := state.Grant{Peer: g.Peer, Pool: g.Pool, PoolName: g.PoolName, Shares: g.Shares, Given: g.Given}
			failures = append(failures, tx.PutGrant(old))
		}
		m.check(errors.Join(failures...))
		return tx.ChangeAppliance(func(me *state.Appliance) {
			me.ClockSeen = firstStart
			me.ClockSteadySince = firstStart
		})
	})
	m.start()
	time.Sleep(2 * time.Minute)
}

func TestUpgrade_TrustsOnlyTheGrantsThatExist(t *testing.T) {
	for name, grantsEarly := range map[string]bool{"grant before": true, "grant after": false} {
		t.Run(name, func(t *testing.T) {
			withStranger(t, func(_ *cluster, a, b, c *member) {
				a.protectAll()
				if grantsEarly {
					c.grant(a)
				}
				a.upgrade(time.Time{})
				c.grant(a)
				a.restart()
				b.crash()
				time.Sleep(time.Minute)
				a.newShare("music", map[string]string{"song": "la"})
				time.Sleep(11 * time.Minute)
				if grantsEarly {
					c.wantReplicaOf(a, "music")
				} else {
					c.wantNoReplica()
				}
			})
		})
	}
}

func TestUpgrade_DoesNotWidenAGrant(t *testing.T) {
	for _, origin := range []string{"exact", "widened by the previous release", "nested"} {
		t.Run(origin, func(t *testing.T) {
			withStranger(t, func(_ *cluster, a, b, _ *member) {
				add := func(share string) error {
					_, err := a.AddTask(a.ctx(), control.AddTask{Share: share, To: b.name, TaskSettings: control.TaskSettings{EverySeconds: 60}})
					return err
				}
				firstStart := map[string]time.Time{"nested": time.Now()}
				allow(a.t, b, control.AllowPool{Shares: []string{"photos"}})
				a.newShare("photos/raw", map[string]string{"negative": "1"})
				a.newShare("photos/big", map[string]string{"film": "1"})
				a.check(add("photos/raw"))
				time.Sleep(time.Minute)
				firstStart["widened by the previous release"] = time.Now()
				b.upgrade(firstStart[origin])

				if origin != "nested" {
					wantCode(a.t, add("photos/big"), control.CodeNotGranted)
				}
				a.write("photos/raw", map[string]string{"negative": "2"})
				time.Sleep(2 * time.Minute)
				b.wantReplicaOf(a, "photos/raw")
				if origin != "nested" {
					allow(a.t, b, control.AllowPool{Shares: []string{"photos"}})
				}
				a.check(add("photos/big"))
			})
		})
	}
}
