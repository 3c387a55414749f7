package failover

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withWorkOnStandIn runs test once nas-a is off, and nas-b has a snapshot of new work in photos and photos/raw.
func withWorkOnStandIn(t *testing.T, test func(a, b *meshtest.Member)) {
	t.Helper()
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Write("photos", meshtest.NumberedFiles(0, 20, "good"))
		a.Write("photos/raw", meshtest.NumberedFiles(0, 20, "good"))
		a.WantSynced()
		a.Write("photos", map[string]string{"unsent": "good"})
		a.Crash()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		writeWork(b, "good")
		a.Cluster.Advance(6 * time.Minute)
		test(a, b)
	})
}

func writeWork(m *meshtest.Member, content string) {
	m.Write("photos", map[string]string{"work": content})
	m.Write("photos/raw", map[string]string{"work": content})
}

func wantWork(m *meshtest.Member, root, content string) {
	m.T.Helper()
	for _, share := range []string{root, root + "/raw"} {
		m.WantFile(share, "work", content)
		for name := range meshtest.NumberedFiles(0, 20, "") {
			m.WantFile(share, name, "good")
		}
	}
}

func encrypt(m *meshtest.Member, share string) {
	m.Write(share, meshtest.NumberedFiles(0, 20, "encrypted"))
	m.Write(share, map[string]string{"work": "encrypted"})
	m.Cluster.Advance(11 * time.Minute)
}

func returnHome(a, b *meshtest.Member) {
	a.T.Helper()
	a.Start()
	time.Sleep(time.Minute)
	b.Succeeds(b.HandOverAll(a))
	a.Succeeds(a.TryFailback(b))
	time.Sleep(time.Minute)
}

//test:full
func TestRollback_AfterAFailbackReturnsTheGoodStateOfTheStandIn(t *testing.T) {
	for _, attacked := range []string{"photos", "photos/raw"} {
		t.Run(attacked, func(t *testing.T) {
			withWorkOnStandIn(t, func(a, b *meshtest.Member) {
				encrypt(b, attacked)
				returnHome(a, b)

				if hints := a.HintsWith("on nas-b: sudo btrmesh rollback"); len(hints) > 0 {
					a.T.Errorf("the hints %q roll back the share that was handed over", hints)
				}
				request := control.Rollback{Shares: []string{"photos"}, BeforeAlarm: true}
				if result := a.Succeeds(a.TryRollback(request)); len(result.Warnings) > 0 {
					a.T.Errorf("the rollback warns: %v", result.Warnings)
				}
				wantWork(a, "photos", "good")

				writeWork(a, "later")
				a.Cluster.Advance(6 * time.Minute)
				if hints := a.HintsWith("--before-alarm"); len(hints) > 0 {
					a.T.Errorf("after the rollback, the hints are still %q", hints)
				}
				a.Succeeds(a.TryRollback(request))
				wantWork(a, "photos", "later")
			})
		})
	}
}

//test:full
func TestRollback_AfterAFailbackIgnoresAnAttackThatTheStandInReversed(t *testing.T) {
	withWorkOnStandIn(t, func(a, b *meshtest.Member) {
		encrypt(b, "photos")
		b.Succeeds(b.TryRollback(control.Rollback{BeforeAlarm: true}))
		writeWork(b, "later")
		returnHome(a, b)
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		wantWork(a, "photos", "later")
	})
}

//test:full
func TestFailback_BringsPinsHome(t *testing.T) {
	withWorkOnStandIn(t, func(a, b *meshtest.Member) {
		b.Pin("photos", 0) // the guard on nas-a keeps this first one anyway
		writeWork(b, "pinned")
		a.Cluster.Advance(6 * time.Minute)
		pinned := b.Pin("photos", 0)
		for _, task := range []string{"photos-nas-a", "photos-raw-nas-a"} {
			b.SetKeep(task, 1, "1")
		}
		writeWork(b, "later")
		returnHome(a, b)
		b.Crash()

		a.RollBack("photos", pinned)
		wantWork(a, "photos", "pinned")
	})
}

//test:full
func TestRollback_AfterAFailbackNamesAGoodStateThatOnlyTheStandInHas(t *testing.T) {
	withWorkOnStandIn(t, func(a, b *meshtest.Member) {
		encrypt(b, "photos")
		returnHome(a, b)
		a.EraseReplicas()
		time.Sleep(time.Minute)

		hint := regexp.MustCompile(`on nas-b: sudo btrmesh restore (\S+) --at (\S+) --as ([\w.-]+)`)
		for _, isDry := range []bool{true, false} {
			request := control.Rollback{
				BeforeAlarm: true,
				DryRun:      isDry,
			}
			warnings := fmt.Sprint(a.Succeeds(a.TryRollback(request)).Warnings)
			words := hint.FindStringSubmatch(warnings)
			if words == nil {
				a.T.Fatalf("the warnings %s do not name the snapshot on nas-b", warnings)
			}
			if !isDry {
				b.Check(b.RestoreAs(control.RestoreShare{Share: words[1], At: words[2], As: words[3]}))
				wantWork(b, words[3], "good")
			}
		}
	})
}
