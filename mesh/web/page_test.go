package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

func render(t *testing.T, name string, p page) string {
	t.Helper()
	var out strings.Builder
	if err := parseTemplates("")[name].ExecuteTemplate(&out, "frame", &p); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func wantInOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		_, rest, found := strings.Cut(text, part)
		if !found {
			t.Fatalf("%q is missing from %s", part, text)
		}
		text = rest
	}
}

// largeStatus has 500 shares, of which the last lacks a copy.
func largeStatus(appliances int) (st control.Status) {
	for i := range appliances {
		st.Appliances = append(st.Appliances, control.Appliance{Name: fmt.Sprint("nas-", i)})
	}
	for i := range 500 {
		name := fmt.Sprintf("share-%03d", i)
		st.Send = append(st.Send, control.Task{Name: name, Share: name, State: control.StateWaiting})
		st.Protection = append(st.Protection, control.Protection{
			Appliance: "nas-0", Share: name, State: "safe", WantedCopies: 2, CurrentCopies: 2,
			Copies: []control.Copy{{Appliance: "nas-1"}, {Appliance: "nas-2"}},
		})
	}
	st.Protection[499].Level, st.Protection[499].CurrentCopies = control.Degraded, 1
	return st
}

func TestStatus_ManyShares(t *testing.T) {
	for _, appliances := range []int{3, 100} {
		for query, want := range map[string][]string{
			"":           {"share-499", "1 of 2 copies", "nas-2", "share-000", "1 to 50 of 500", "/?page=2", "495 more"},
			"page=99":    {"share-498", "451 to 500 of 500", "/?page=9"},
			"q=SHARE-25": {"share-250", "1 to 10 of 10"},
			"q=missing":  {"No matches"},
		} {
			r := httptest.NewRequest(http.MethodGet, "/?"+query, nil)
			got := render(t, "status", page{Data: overviewOf(r, largeStatus(appliances))})
			wantInOrder(t, got, want...)
			if len(got) > 50<<10 {
				t.Errorf("%d appliances, %q: the page has %d bytes", appliances, query, len(got))
			}
		}
	}
}

func TestTimeline_ShowsChangesPinsAndDamage(t *testing.T) {
	of := subject{Address: "tank:photos", Tasks: []control.Task{{Name: "to-b", Target: "b"}, {Name: "to-c", Target: "c"}}}
	entries := timelineEntries(of, []control.Snapshot{{
		Name: "new", Changes: &control.Changes{Added: 3, Bytes: 1024},
		Copies: []control.SnapshotCopy{{Self: true, Pins: []control.Pin{{Kind: control.PinManual}}}},
	}, {
		Name: "old", Changes: &control.Changes{Deleted: 7, Bytes: 4096},
		Copies: []control.SnapshotCopy{{Appliance: "b", Replica: "r", Problem: "bad block"}, {Appliance: "c", Replica: "r"}},
	}})
	got := render(t, "snapshots", page{Data: shownReplica{Timeline: timeline{of, paged[timelineEntry]{Rows: entries}}}})
	wantInOrder(t, got, ">pinned<", `width="25%"`, "3 added", "Unpin…", ">damaged<", "7 deleted", "bad block", "/tasks/to-c?")
	if strings.Contains(got, "Delete…") {
		t.Error("the page offers to delete a pinned or remote snapshot")
	}
}
