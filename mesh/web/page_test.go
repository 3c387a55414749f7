package web

import (
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

// testRoots knows the web UI of this appliance and of nas-b.
func testRoots(appliance string) string {
	return map[string]string{"": "/", "nas-b": "https://b.example:8443/backup/"}[appliance]
}

func render(t *testing.T, name string, p page) string {
	t.Helper()
	var out strings.Builder
	if err := parseTemplates("", testRoots)[name].ExecuteTemplate(&out, "frame", &p); err != nil {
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
