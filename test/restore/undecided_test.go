package restore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withSmallCasualty runs test after an attack on the large share docs and on videos, which has five files.
func withSmallCasualty(t *testing.T, laterRuns int, test func(a, b *meshtest.Member)) {
	t.Helper()
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		a.NewShare("videos", meshtest.NumberedFiles(0, 5, "good"))
		a.Add("videos", b, 60)
		time.Sleep(2 * time.Minute)
		a.Write("videos", meshtest.NumberedFiles(0, 5, "encrypted"))
		a.Write("docs", meshtest.NumberedFiles(0, 100, "encrypted"))
		a.WantSynced()
		for i := range laterRuns {
			saveAndSync(a, "videos", fmt.Sprint("note", i))
		}
		test(a, b)
	})
}

func acknowledgeOn(members ...*meshtest.Member) {
	for _, m := range members {
		time.Sleep(time.Minute)
		_, err := m.Acknowledge(m.Ctx(), control.Acknowledge{})
		m.Check(err)
	}
}

//test:full
func TestSmallShare_WarnsUntilItIsRolledBack(t *testing.T) {
	for name, laterRuns := range map[string]int{"local snapshot": 0, "only on the target": 4} {
		t.Run(name, func(t *testing.T) {
			withSmallCasualty(t, laterRuns, func(a, b *meshtest.Member) {
				a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
				acknowledgeOn(b, a)
				a.Set("videos-nas-b", `{"keep_source":1,"keep_target":"1"}`)
				saveAndSync(a, "videos", "later")
				saveAndSync(a, "videos", "latest")
				time.Sleep(time.Minute)
				a.WantShare("videos", "mass_change", 1)
				a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
				a.WantExactly("videos", meshtest.NumberedFiles(0, 5, "good"))
				acknowledgeOn(b, a)
				a.WantCondition("guard.mass_change", false)
			})
		})
	}
}

func TestSmallShare_IsAcknowledgedByName(t *testing.T) {
	withSmallCasualty(t, 0, func(a, b *meshtest.Member) {
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		acknowledgeOn(b, a)
		a.WantCondition("guard.mass_change", true)
		_, err := a.Acknowledge(a.Ctx(), control.Acknowledge{Shares: []string{"videos"}})
		a.Check(err)
		a.WantCondition("guard.mass_change", false)
	})
}

//test:full
func TestSmallShare_HasACheckbox(t *testing.T) {
	withSmallCasualty(t, 0, func(a, _ *meshtest.Member) {
		if page := a.Browse().Get("/?do=rollback&state=alarm").Body.String(); !strings.Contains(page, `value="tank:videos"`) {
			a.T.Errorf("the form does not offer videos:\n%s", page)
		}
		a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"tank:docs", "tank:videos"}, BeforeAlarm: true}))
		a.WantExactly("videos", meshtest.NumberedFiles(0, 5, "good"))
	})
}

//test:full
func TestFailback_StatusNamesTheWorkThatItLeftOut(t *testing.T) {
	for _, wasSent := range []bool{false, true} {
		t.Run(fmt.Sprint("sent=", wasSent), func(t *testing.T) {
			meshtest.WithPair(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
				a.WantSynced()
				time.Sleep(time.Minute)
				a.Write("photos", map[string]string{"thesis": "work"})
				if wasSent {
					a.WantSynced()
					b.Fake.Tamper(b.Committed(a, "photos")[1].Snapshot) // the failover passes over it
				}
				a.Halt()
				time.Sleep(time.Minute)
				b.Succeeds(b.TryFailover(a))
				a.Start()
				a.Grant(b)
				time.Sleep(time.Minute)
				b.HandOverAll(a)
				a.Succeeds(a.TryFailback(b))
				notes := a.ConditionsOf("snapshot.unsent_work")
				if len(notes) != 1 {
					a.T.Fatalf("status has %+v", a.Overview().Warnings)
				}
				a.WantFile(pasteRestore(a, notes[0].Hints[0].String()), "thesis", "work")
			})
		})
	}
}
