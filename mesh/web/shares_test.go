package web

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
)

var shareLocale = locale{Zone: time.UTC, Now: time.Date(2026, time.December, 17, 15, 9, 0, 0, time.UTC)}

func ownShare(name string, phase task.Phase, targets ...string) subject {
	of := subject{Address: "tank:" + name, Share: name, Source: "nas-a", Pool: "tank", Path: "/tank/" + name}
	for _, target := range targets {
		of.Tasks = append(of.Tasks, control.Task{
			Name: name + "-" + target, Target: target, TargetPool: "tank", Phase: phase, Enabled: phase.Runs(),
			EverySeconds: 3600,
		})
	}
	return of
}

func heldShare(name, source string) subject {
	address := name + "@" + source
	of := subject{Address: address, Share: name, Source: source, Pool: "tank", Replica: &control.Replica{Share: name, Source: source}}
	of.SourceID[0] = 1
	return of
}

// spacedHistory returns snapshots that three places have, newest first.
func spacedHistory(n int, step time.Duration) (history []control.Snapshot) {
	for i := range n {
		taken := shareLocale.Now.Add(-time.Duration(i) * step)
		snap := control.Snapshot{Name: taken.Format("20060102T150405Z"), TakenAt: taken, Changes: &control.Changes{Added: 3, Bytes: 1e6}}
		snap.Copies = []control.SnapshotCopy{{Appliance: "nas-a", Pool: "tank", Self: true}}
		for _, holder := range []string{"nas-b", "nas-c"} {
			snap.Copies = append(snap.Copies, control.SnapshotCopy{Appliance: holder, Pool: "tank", Replica: "r", KeptBy: []string{"last"}})
		}
		history = append(history, snap)
	}
	return history
}

func renderShare(t *testing.T, of subject, content shareContent) string {
	t.Helper()
	content.Files.of = of
	return render(t, "share", page{locale: shareLocale, Data: sharePageOf(shareLocale, []subject{of}, of, content)})
}

func TestSharePage_SizeWithManySnapshots(t *testing.T) {
	of := ownShare("photos", task.Active, "nas-b", "nas-c")
	content := shareContent{history: spacedHistory(2000, 30*time.Minute), Files: fileBrowser{of: of}}
	for i := range filesPerPage {
		file := fileapi.File{Path: fmt.Sprintf("Holiday in the mountains, picture %04d.jpg", i), Type: fileapi.FileRegular}
		content.Files.Rows = append(content.Files.Rows, content.Files.rowOf(".", file, content.history[0].Name, fileapi.FileModified))
	}
	got := renderShare(t, of, content)
	wantInOrder(t, got, "2,000 restore points", "Earlier", "Last 30 days", "Last 24 hours", "picture 0099.jpg")
	if len(got) >= 300_000 {
		t.Errorf("the page has %d bytes", len(got))
	}
}

func TestSharePage_ShowsMarksOfSelectedTime(t *testing.T) {
	history := spacedHistory(8, time.Hour)
	history[1].Copies[1].Problem = "damaged"
	history[1].Copies[0].Pins = []control.Pin{{Kind: control.PinManual, Note: "<b>Tax</b>"}}
	history[2].Copies[2].Alarm = massChangeAlarm
	history[4].Copies = history[4].Copies[:2]
	of := ownShare("photos", task.Active, "nas-b", "nas-c")
	of.Protection = &control.Protection{State: "mass_change", Level: control.Critical}
	got := renderShare(t, of, shareContent{history: history, Files: fileBrowser{browseRequest: browseRequest{At: history[1].Name}}})
	wantInOrder(t, got, "Mass change", "at="+history[2].Name+"&amp;changed=yes", "Pinned", "Mass change follows", "Damaged", "Missed copies",
		`class="gap missed"`, "at="+history[2].Name+`" aria-label="Earlier`, "at="+history[0].Name+`" aria-label="Later`,
		"Today at 14:09", "Pinned on nas-a: &lt;b&gt;Tax", "Unpin…", "do=restore&amp;snapshot="+history[1].Name, "state=time&amp;to="+history[1].Name)

	got = renderShare(t, of, shareContent{history: history, Files: fileBrowser{browseRequest: browseRequest{At: "20200101T000000Z"}}})
	if !strings.Contains(got, "No restore point of that time") || strings.Contains(got, "Roll back") {
		t.Error("another restore point stands in for one that is gone")
	}
}

func TestShares_FoldsSearchesAndFilters(t *testing.T) {
	var all []subject
	for i := range 500 {
		outer := ownShare(fmt.Sprintf("share-%03d", i), task.Active, "nas-b")
		outer.Protection = &control.Protection{State: "safe"}
		inner := ownShare(outer.Share+"/inner", "")
		inner.Outer = outer.Address
		all = append(all, outer, inner)
	}
	all[600].Protection = &control.Protection{State: "late", Level: control.Degraded}
	all = append(all, heldShare("music", "nas-b"))
	for query, want := range map[string][]string{
		"":                 {"All (501)", "share-000", "and 1 nested", "share-049", "1 to 50 of 501"},
		"page=11":          {"Copies held here", "music", "501 to 501"},
		"q=share-250/":     {">share-250/inner<", "Protect share-250/inner", "1 to 1 of 1"},
		"show=problems":    {"share-300", "Late"},
		"show=unprotected": {">share-000/inner<", "1 to 50 of 500", "page=2&amp;show=unprotected"},
	} {
		r := httptest.NewRequest(http.MethodGet, "/shares?"+query, nil)
		wantInOrder(t, render(t, "shares", page{locale: shareLocale, Data: sharesPageOf(r, all)}), want...)
	}
	r := httptest.NewRequest(http.MethodGet, "/shares", nil)
	wantInOrder(t, render(t, "shares", page{locale: shareLocale, Data: sharesPageOf(r, all[:2])}), "share-000", "nested depth-1", ">inner<")
}

func TestOpenShares_LoadsOnlyAfterChange(t *testing.T) {
	opened := httptest.NewRequest(http.MethodGet, "/shares/tank:photos", nil)
	update := opened.WithContext(context.WithValue(t.Context(), liveUpdateKey{}, true))
	var open openShares
	for i, step := range []struct {
		r        *http.Request
		revision string
		loads    bool
	}{{opened, "1", true}, {update, "1", false}, {update, "2", true}, {update, "2", false}, {opened, "2", true}} {
		loaded := false
		open.content(step.r, step.revision, func() shareContent {
			loaded = true
			return shareContent{}
		})
		if loaded != step.loads {
			t.Errorf("step %d: loaded is %t", i, loaded)
		}
	}
}

func TestRestorePoints_ListsRange(t *testing.T) {
	history := spacedHistory(4, 20*time.Second)
	history[1].Copies[0].Pins = []control.Pin{{Kind: control.PinManual}}
	history[2].Copies = history[2].Copies[1:]
	history[2].Copies[0].Problem = "bad block"
	r := httptest.NewRequest(http.MethodGet, link("/snapshots", "from", history[2].Name, "to", history[1].Name), nil)
	list := listPoints(r, restorePoints{ownShare("photos", task.Active, "nas-b", "nas-c"), history, shareLocale})
	got := render(t, "snapshots", page{locale: shareLocale, Data: snapshotsPage{list}})
	wantInOrder(t, got, "Show all", "Today at 15:08:40", "Pinned", "3 files added, 1 MB of new data", "Unpin…",
		"Today at 15:08:20", "Damaged", "bad block", "do=restore&amp;snapshot="+history[2].Name)
	if len(list.Rows) != 2 || strings.Contains(got, "Delete…") {
		t.Errorf("%d rows, or the page offers to delete a pinned or remote restore point", len(list.Rows))
	}
}

// The guard counts a snapshot's changes after its commit, and the revision stays the same.
func TestOpenShares_ShowsLateFactsWithoutANewRevision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		update := httptest.NewRequestWithContext(context.WithValue(t.Context(), liveUpdateKey{}, true), http.MethodGet, "/shares/photos", nil)
		var open openShares
		shown := open.content(update, "1", func() shareContent { return shareContent{history: []control.Snapshot{{}}} })
		counted := shareContent{history: []control.Snapshot{{Changes: &control.Changes{Deleted: 1}}}}
		for range 3 {
			time.Sleep(idleRefresh)
			shown = open.content(update, "1", func() shareContent { return counted })
		}
		if shown.history[0].Changes == nil {
			t.Error("the open page still lacks the counts")
		}
	})
}
