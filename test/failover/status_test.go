package failover

import (
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// wantCauseHints checks the first hints that the status shows for the cause with a code.
func wantCauseHints(m *meshtest.Member, code string, want ...string) {
	m.T.Helper()
	causes := m.Overview().Causes
	i := slices.IndexFunc(causes, func(c control.Cause) bool { return c.Code == code })
	if i < 0 {
		m.T.Fatalf("%s does not show %s: %+v", m.Name, code, causes)
	}
	if got := causes[i].Hints; len(got) < len(want) || !slices.Equal(got[:len(want)].Strings(), want) {
		m.T.Errorf("%s has the hints %q for %s, want %q first", m.Name, got, code, want)
	}
}

//test:full
func TestStatus_LeadsThroughAFailback(t *testing.T) {
	meshtest.SkipIfRace(t)
	for name, isGranted := range map[string]bool{"with a grant": true, "without a grant": false} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				a.Write("docs", map[string]string{"unsent": "work"})
				a.Crash()
				time.Sleep(time.Minute)
				b.Succeeds(b.TryFailover(a))
				a.Start()
				if isGranted {
					a.Grant(b)
				}
				a.Cluster.Advance(11 * time.Minute)
				const failback = "sudo btrmesh failback docs photos --from nas-b"
				wantCauseHints(a, "share.taken_over",
					"to fail back, first on nas-b: sudo btrmesh handover docs photos --to nas-a", "then: "+failback)
				photos, err := a.Status(a.Ctx(), control.StatusRequest{Share: "photos"})
				a.Check(err)
				if !slices.ContainsFunc(photos.Causes, func(c control.Cause) bool { return c.Code == "share.taken_over" }) {
					a.T.Errorf("the status of photos does not mention the failover: %+v", photos.Causes)
				}

				b.HandOverAll(a)
				time.Sleep(time.Minute)
				if isGranted {
					wantCauseHints(a, "share.handed_over", failback)
					wantCauseHints(b, "share.handed_over", "on nas-a: "+failback)
				}
				wantCauseHints(a, "share.taken_over", failback)

				var last control.ShareOperation
				a.Check(a.Failback(a.Ctx(), control.TakeOver{Shares: []string{"docs", "photos"}, From: b.Name}, meshtest.LastOf(&last)))
				a.Succeeds(last)
				giveUpUnsentWork(a)
				a.Cluster.Advance(11 * time.Minute)
				a.WantQuiet()

				a.HandOverAll(b)
				time.Sleep(time.Minute)
				wantCauseHints(b, "share.handed_over", "sudo btrmesh failover docs photos --from nas-a")
			})
		})
	}
}

func TestStatus_NamesAShareAsItIsCalledOnItsStandIn(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		b.NewShare("docs", map[string]string{"own": "unrelated"})
		a.Grant(b)
		a.Crash()
		time.Sleep(time.Minute)
		_, err := b.TakeOverAs("docs", "docs-2")
		b.Check(err)
		b.Write("docs-2", map[string]string{"later": "work"})
		a.Start()
		time.Sleep(time.Minute)
		a.Cluster.Advance(11 * time.Minute)
		const handover, failback = "on nas-b: sudo btrmesh handover docs-2 --to nas-a", "sudo btrmesh failback docs-2 --from nas-b"
		wantCauseHints(a, "share.taken_over", "to fail back, first "+handover, "then: "+failback,
			"or, to keep using the shares here, on nas-b: sudo btrmesh failover docs-2 --from nas-a --undo",
			"or, to leave them there: sudo btrmesh handover docs --to nas-b --for-good")
		if refusal := a.Last("docs-nas-b").Error; refusal == nil || !slices.Contains(refusal.Hints.Strings(), handover) {
			a.T.Errorf("the last run ended with %+v, want the hint %q", refusal, handover)
		}

		var last control.ShareOperation
		b.Check(b.HandOverShares(b.Ctx(), control.HandOverShares{Shares: []string{"docs-2"}, To: a.Name}, meshtest.LastOf(&last)))
		b.Succeeds(last)
		a.Check(a.Failback(a.Ctx(), control.TakeOver{Shares: []string{"docs-2"}, From: b.Name}, meshtest.LastOf(&last)))
		a.Succeeds(last)
		a.WantFile("docs", "later", "work")
		b.Write("docs", map[string]string{"own": "still writable"})
	})
}

//test:full
func TestStatus_IgnoresAFailedBackShareThatARestoreReplaced(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Grant(b)
		a.HandOverAll(b)
		b.Succeeds(b.TryFailover(a))
		time.Sleep(time.Minute)
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		a.Cluster.Advance(6 * time.Minute)

		a.Check(a.RestoreAs(control.RestoreShare{Share: "docs-nas-b", As: "restored"}))
		a.Check(a.Fake.RenameShare("docs", "old"))
		a.Check(a.Fake.RenameShare("restored", "docs"))
		a.Cluster.Advance(11 * time.Minute)
		a.WantCondition("share.no_copy", false)

		a.Fake.HideShare("old")
		a.Cluster.Advance(11 * time.Minute)
		a.WantQuiet()
		b.WantQuiet()
	})
}
