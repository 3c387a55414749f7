package monitor

import (
	"testing"
	"time"

	"btrmesh/test/support/meshtest"
)

//test:full
func TestAlarm_NeverExpires(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		a.Rewrite(0, 100, "encrypted")
		for range 20 {
			meshtest.Pause(47*time.Hour, a, b)
		}
		a.Rewrite(0, 1, "ransom note")
		wantGuarded(b, a, 100)
		meshtest.WantProtection("mass_change", a, b)
	})
}

func TestAlarm_EachIsShown(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		a.Rewrite(0, 50, "on purpose")
		a.Rewrite(100, 105, "new work")
		a.Rewrite(0, 105, "encrypted")
		for _, m := range []*meshtest.Member{a, b} {
			alarms := m.ConditionsOf("guard.mass_change")
			if len(alarms) != 2 || alarms[0].Subject == alarms[1].Subject || alarms[0].Hints[0].Equal(alarms[1].Hints[0]) {
				m.T.Errorf("%s shows the alarms %+v", m.Name, alarms)
			}
		}
	})
}

// withOutage stops the target of a guarded share, adds new work, and then encrypts everything.
func withOutage(t *testing.T, keepTarget string, test func(a, b *meshtest.Member)) {
	t.Helper()
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, task string) {
		a.Set(task, `{"keep_target":"`+keepTarget+`"}`)
		b.Halt()
		time.Sleep(2 * time.Minute)
		a.Write("docs", map[string]string{"thesis": "new work"})
		time.Sleep(time.Minute)
		a.Write("docs", map[string]string{"thesis": "encrypted"})
		a.Rewrite(0, 100, "encrypted")
		test(a, b)
	})
}

func TestAlarm_KeepsUnsentSnapshotBeforeAMassChange(t *testing.T) {
	for name, c := range map[string]struct {
		keepTarget string
		lowSpace   bool
	}{"short retention": {"1", false}, "low space": {"24", true}} {
		t.Run(name, func(t *testing.T) {
			withOutage(t, c.keepTarget, func(a, _ *meshtest.Member) {
				if c.lowSpace {
					space, err := a.Fake.Space()
					a.Check(err)
					a.Fake.Resize((space.Total - space.Free) * 101 / 100)
				}
				a.Cluster.Advance(10 * time.Minute)
				if !a.HasSourceSnapshotWith("thesis", "new work") {
					a.T.Error("the only snapshot with the new work was deleted")
				}
				a.WantCondition("guard.mass_change", true)
			})
		})
	}
}
