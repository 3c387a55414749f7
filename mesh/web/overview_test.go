package web

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/text/glossary"
)

func renderOverview(t *testing.T, st control.Status) string {
	t.Helper()
	st.Node.Appliance = "nas-a"
	l := locale{Now: time.Date(2026, 12, 17, 15, 0, 0, 0, time.UTC), Self: "nas-a"}
	return render(t, "status", page{locale: l, Data: l.overviewOf(st, nil)})
}

// statusOf returns the status of shares that each have a current copy in some places.
func statusOf(shares, places int) (st control.Status) {
	for i := range shares {
		name := fmt.Sprintf("share-%03d", i)
		p := control.Protection{Appliance: "nas-a", Pool: "tank", Share: name, State: "safe"}
		for place := range places {
			current := control.CopyHealth{State: copystate.Current}
			p.Copies = append(p.Copies, control.Copy{Appliance: fmt.Sprint("nas-", place), Health: current, AgeSeconds: new(300.0)})
		}
		st.Protection = append(st.Protection, p)
		st.Send = append(st.Send, control.Task{Pool: "tank", Share: name, Target: "nas-0", Enabled: true, Policy: "everything"})
	}
	return st
}

func TestOverview_SumsUpManyShares(t *testing.T) {
	for _, places := range []int{2, 30} {
		st := statusOf(500, places)
		for i := 480; i < 500; i++ {
			st.Protection[i].State = "late"
			st.Protection[i].Level = control.Degraded
			st.Protection[i].Copies[1].Health.State = copystate.Late
		}
		st.Protection[499].Level = control.Critical
		got := renderOverview(t, st)
		wantInOrder(t, got, "share-480", "Late, 5 min ago", "share-499", "Policy everything", "490 shares, 10 not safe")
		if len(got) > 30<<10 {
			t.Errorf("%d places: the page has %d bytes", places, len(got))
		}
	}
}

func TestOverview_FirstCopyIsNoWarning(t *testing.T) {
	st := statusOf(1, 0)
	st.Verdict = control.Verdict{Level: control.Degraded, Text: "1 of 1 replicated share without an up-to-date copy: share-000"}
	st.Protection[0].Level = control.Degraded
	st.Causes = []control.Cause{{Level: control.Degraded, Expected: true, Text: "first copies are in progress."}}
	st.Progress = &control.Progress{FirstCopy: true, Running: 1, Waiting: 2, DoneBytes: 1e12, TotalBytes: 4e12, BytesPerSecond: 1e8}
	st.PlaceProgress = []control.PlaceProgress{{Source: "nas-a", Appliance: "nas-b", Pool: "tank", Progress: *st.Progress}}
	got := renderOverview(t, st)
	wantInOrder(t, got, `class="verdict busy"`, "Making the first copies", "About 8 h left", "25%", "1 TB of 4 TB", "today at 23:20")
	wantInOrder(t, got, "First copy to pool tank on nas-b", "do=limit", "2 waiting")
	if strings.Contains(got, `class="card cause`) {
		t.Error("the first copy has a card")
	}

	st.Causes = append(st.Causes, control.Cause{Level: control.Degraded, Text: "nas-b is offline."})
	wantInOrder(t, renderOverview(t, st), `class="verdict warn"`, "share-000 is at risk", "nas-b is offline")
}

func TestOverview_RemediesLeadToTheirAppliance(t *testing.T) {
	st := statusOf(1, 1)
	alarm := control.Alarm{Source: "nas-a", Pool: "tank", Share: "docs", Holder: "nas-b", Snapshot: "S", Files: 2000, Lost: 1500}
	st.Causes = []control.Cause{{Level: control.Degraded, Alarms: []control.Alarm{alarm}, Hints: hint.List{
		hint.Rollback.Switch("--before-alarm"),
		hint.Acknowledge.With("--from", "nas-a").On("nas-b"),
		hint.Acknowledge.With("--from", "nas-a").On("nas-c"),
	}}}
	wantInOrder(t, renderOverview(t, st), "1,500 files in docs were", "1,500", "pinned on nas-b", `href="/?do=rollback&amp;state=alarm"`,
		"/files/changes?from=S", "This was me…", "The web UI of nas-c cannot be opened from here", "sudo btrmesh acknowledge",
		`href="https://b.example:8443/backup/?do=acknowledge-all&amp;from=nas-a"`)
}

func TestMassChange_CountsTheLatestChangeOfAShare(t *testing.T) {
	now := time.Date(2026, 12, 17, 14, 0, 0, 0, time.UTC)
	old := control.Alarm{Source: "nas-a", Pool: "tank", Share: "docs", Holder: "nas-a", Snapshot: "OLD", Files: 900, Lost: 800}
	old.TakenAt = now.AddDate(0, -2, 0)
	for want, scrambled := range map[string]int64{"60 files in docs were deleted": 0, "Possible ransomware": 20} {
		latest := old
		latest.Snapshot = "NEW"
		latest.TakenAt = now
		latest.Lost = 60
		latest.Scrambled = scrambled
		st := statusOf(1, 1)
		st.Causes = []control.Cause{{Level: control.Degraded, Alarms: []control.Alarm{old, latest}}}
		wantInOrder(t, renderOverview(t, st), want, "from=NEW", "<b>60</b>", "The earliest is from today at 14:00")
	}
}

func TestMassChange_EarlierAttackStaysUrgent(t *testing.T) {
	st := statusOf(1, 1)
	st.Causes = []control.Cause{{Level: control.Degraded, Alarms: []control.Alarm{
		{Source: "nas-a", Pool: "tank", Share: "docs", Holder: "nas-a", Files: 90, Lost: 80, Scrambled: 20, Earlier: true},
		{Source: "nas-a", Pool: "tank", Share: "scans", Holder: "nas-a", Files: 40, Lost: 40},
	}}}
	got := renderOverview(t, st)
	wantInOrder(t, got, "cause warn", "40 files in scans", "cause bad", "Another open warning: Possible ransomware: files in docs")
	if strings.Contains(got, "do=routine&amp;from=nas-a&amp;only=docs") {
		t.Error("the page offers to call an attack normal")
	}
}

func TestMassChange_PromisesOnlyIntactRestorePoints(t *testing.T) {
	pinned := control.SnapshotCopy{Alarm: massChangeAlarm}
	modified := control.SnapshotCopy{Alarm: massChangeAlarm, Problem: "modified"}
	for name, c := range map[string]struct {
		copies []control.SnapshotCopy
		want   tone
	}{
		"intact":                       {[]control.SnapshotCopy{pinned}, good},
		"modified":                     {[]control.SnapshotCopy{modified}, bad},
		"intact on another holder":     {[]control.SnapshotCopy{modified, pinned}, good},
		"the intact one is not pinned": {[]control.SnapshotCopy{modified, {}}, bad},
		"its holder does not answer":   {nil, idle},
	} {
		m := massChange{pending: []control.Alarm{{Share: "docs", Snapshot: "S"}, {Share: "music", Snapshot: "T"}}}
		m.judge(func(control.Alarm) []control.Snapshot {
			return []control.Snapshot{{Name: "T", Copies: []control.SnapshotCopy{pinned}}, {Name: "S", Copies: c.copies}}
		})
		if got := m.Assurance(); got.Tone != c.want || strings.Contains(got.Word, "music") {
			t.Errorf("%s: got %v, want the tone %s", name, got, c.want)
		}
		card := causeCard{Advice: "They can be restored.", MassChange: &m}
		if got := card.ShownAdvice(); (got == "") != (c.want == bad) {
			t.Errorf("%s: the advice is %q", name, got)
		}
	}
}

func TestCauseCard_NamesATaskByShareAndPlace(t *testing.T) {
	l := locale{names: glossary.Glossary{Self: "nas-a"}}
	task := phrase.Task("Bucher-backup", "Bücher", "nas-a:backup")
	failed := control.Condition{Code: "task.failed", Subject: "Bucher-backup", Text: task + " failed: no space."}
	card := l.causeCardOf(control.Cause{Text: failed.Text, Warnings: []control.Condition{failed}}, control.Status{})
	if want := "Copying Bücher to backup failed: no space"; card.Title != want {
		t.Errorf("the title is %q, want %q", card.Title, want)
	}
}

func TestPlaceMark_TellsThePoolsOfAnApplianceApart(t *testing.T) {
	l := locale{names: glossary.Glossary{Self: "nas-a", Appliances: map[string]glossary.Appliance{
		"nas-a": {Pools: []string{"tank", "usb"}}, "nas-b": {Pools: []string{"tank"}},
	}}}
	got := fmt.Sprintf("%s, %s, %s", l.PlaceMark("nas-a", "tank"), l.PlaceMark("nas-a", "usb"), l.PlaceMark("nas-b", "tank"))
	if want := "tank, usb, nas-b"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOverview_SafeVerdictIsOneSentence(t *testing.T) {
	st := statusOf(2, 2)
	st.Verdict.Headline = "all 2 replicated shares are safe"
	filtered := control.Copy{Appliance: "nas-a", Pool: "vault/usb", State: control.CopyIntact, Ignore: "*.iso"}
	st.Protection[0].Copies = append(st.Protection[0].Copies, filtered)
	got := renderOverview(t, st)
	wantInOrder(t, got, "<h1>All 2 replicated shares are safe</h1></div>", "share-001", `href="/vaults/usb">usb</a> leaves some files out.`)
	if strings.Contains(got, "*.iso") {
		t.Error("the overview lists the patterns")
	}

	omissions := locale{Self: "nas-a"}.omissionsIn("vault/usb", []subject{{Protection: &st.Protection[0]}, {Protection: &st.Protection[1]}})
	if got, want := strings.Join(omissions, ". "), "Left out of share-000 in usb: *.iso"; got != want {
		t.Errorf("the vault's page says %q, want %q", got, want)
	}
}
