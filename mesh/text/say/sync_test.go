package say

import (
	"slices"
	"testing"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func TestSynced_DoesNotCountAShareWhosePartFailed(t *testing.T) {
	result := control.Sync{Done: true, Copies: []control.SyncCopy{
		{Share: "docs", Place: "nas-b:tank"},
		{Share: "photos", Place: "nas-b:tank"},
		{Share: "photos/raw", PartOf: "photos", Place: "nas-b:tank", Error: problem.Errorf(problem.CodeNoSpace, "the pool is full.")},
		{Share: "photos/scans", PartOf: "photos", Place: "nas-b:tank"},
		{Share: "photos", Place: "nas-c:tank"},
		{Share: "photos/raw", PartOf: "photos", Place: "nas-c:tank"},
	}}
	want := []string{"✓ nas-b:tank: 1 share up to date.", "✓ nas-c:tank: 1 share up to date."}
	if got := (Style{Self: "nas-a"}).Synced(result); !slices.Equal(phrase.Strings(got), want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
