package mesh

import (
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// wantCauseHints checks the first hints that the status shows for the cause with a code.
func (m *member) wantCauseHints(code string, want ...string) {
	m.t.Helper()
	causes := m.overview().Causes
	i := slices.IndexFunc(causes, func(c control.Cause) bool { return c.Code == code })
	if i < 0 {
		m.t.Fatalf("%s does not show %s: %+v", m.name, code, causes)
	}
	if got := causes[i].Hints; len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
		m.t.Errorf("%s has the hints %q for %s, want %q first", m.name, got, code, want)
	}
}

func TestStatus_LeadsThroughAFailback(t *testing.T) {
	skipIfRace(t)
	for name, isGranted := range map[string]bool{"with a grant": true, "without a grant": false} {
		t.Run(name, func(t *testing.T) {
			withQuickStart(t, func(_ *cluster, a, b *member) {
				a.write("docs", map[string]string{"unsent": "work"})
				a.crash()
				time.Sleep(time.Minute)
				b.succeeds(b.tryFailover(a))
				a.start()
				if isGranted {
					a.grant(b)
				}
				time.Sleep(11 * time.Minute)
				const failback = "sudo btrmesh failback docs photos --from nas-b"
				a.wantCauseHints("share.taken_over",
					"to fail back, first on nas-b: sudo btrmesh handover docs photos --to nas-a", "then: "+failback)
				a.wantCondition("share.left_out", false)
				photos, err := a.Status(a.ctx(), control.StatusRequest{Share: "photos"})
				a.check(err)
				if !slices.ContainsFunc(photos.Causes, func(c control.Cause) bool { return c.Code == "share.taken_over" }) {
					a.t.Errorf("the status of photos does not mention the failover: %+v", photos.Causes)
				}

				b.handOverAll(a)
				time.Sleep(time.Minute)
				if isGranted {
					a.wantCauseHints("share.handed_over", failback)
					b.wantCauseHints("share.handed_over", "on nas-a: "+failback)
				}
				a.wantCauseHints("share.taken_over", failback)

				var last control.ShareOperation
				a.check(a.Failback(a.ctx(), control.TakeOver{Shares: []string{"docs", "photos"}, From: b.name}, lastOf(&last)))
				a.succeeds(last)
				time.Sleep(11 * time.Minute)
				a.wantQuiet()

				a.handOverAll(b)
				time.Sleep(time.Minute)
				b.wantCauseHints("share.handed_over", "sudo btrmesh failover docs photos --from nas-a")
			})
		})
	}
}

func TestStatus_IgnoresAFailedBackShareThatARestoreReplaced(t *testing.T) {
	skipIfRace(t)
	withQuickStart(t, func(_ *cluster, a, b *member) {
		a.grant(b)
		a.handOverAll(b)
		b.succeeds(b.tryFailover(a))
		time.Sleep(time.Minute)
		b.handOverAll(a)
		a.succeeds(a.tryFailback(b))
		time.Sleep(6 * time.Minute)

		a.check(a.restoreFromTask(control.RestoreTask{Task: "docs-nas-b", As: "restored"}))
		a.check(a.fake.RenameShare("docs", "old"))
		a.check(a.fake.RenameShare("restored", "docs"))
		time.Sleep(11 * time.Minute)
		a.wantCondition("share.no_copy", false)

		a.fake.HideShare("old")
		time.Sleep(11 * time.Minute)
		a.wantQuiet()
		b.wantQuiet()
	})
}
