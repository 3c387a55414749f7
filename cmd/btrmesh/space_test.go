package main

import (
	"fmt"
	"strings"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/mesh/core/control"
)

// spaceOnScreen returns the terminal's view of three pools with 40 shares each. The first has the given free space.
func spaceOnScreen(t *testing.T, free int64) string {
	t.Helper()
	var pools []control.PoolSpace
	for i := range 3 {
		pool := control.PoolSpace{Appliance: fmt.Sprint("nas-", i), Pool: "tank", SizeBytes: 100 * gib, FreeBytes: 50 * gib}
		for n := range 40 {
			name := fmt.Sprintf("share-%d-%d", i, n)
			deletion := control.SpaceOption{FreesBytes: gib / 2, Text: "old snapshots", Command: hint.Text("sudo btrmesh snapshot delete " + name)}
			pool.Uses = append(pool.Uses, control.SpaceUse{
				Name: name, Kind: control.UseShare, UsedBytes: gib, Options: []control.SpaceOption{deletion},
			})
		}
		pools = append(pools, pool)
	}
	pools[0].FreeBytes = free
	var shown strings.Builder
	s := &session{out: screen{w: &shown, terminal: true, width: 120}}
	if err := s.showPlaces(pools); err != nil {
		t.Fatal(err)
	}
	return shown.String()
}

func TestSpace_FitsOnAScreenWhenAllIsWell(t *testing.T) {
	shown := spaceOnScreen(t, 50*gib)
	if strings.Count(shown, "\n") > 24 || strings.Contains(shown, "snapshot delete") || !strings.Contains(shown, "nas-2:tank") {
		t.Errorf("the output is:\n%s", shown)
	}
}

func TestSpace_DetailsOnlyThePoolThatIsShort(t *testing.T) {
	shown := spaceOnScreen(t, gib)
	detailsShortPool := strings.Contains(shown, "share-0-39") && strings.Contains(shown, "snapshot delete share-0-")
	detailsOthers := strings.Contains(shown, "share-1-39") || strings.Contains(shown, "snapshot delete share-1-")
	if !detailsShortPool || detailsOthers {
		t.Errorf("the output is:\n%s", shown)
	}
}
