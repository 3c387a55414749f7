//go:build root

package restore

import (
	"flag"
	"fmt"
	"path/filepath"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/accident"
	"btrmesh/test/support/lab"
)

var accidents = flag.Int("restore.seeds", 1, "seeds of TestRestore_EveryPlaceGivesTheSameTree")

// TestRestore_EveryRouteGivesTheSameTree in package browse has more routes, but only pools.
//
//test:full
func TestRestore_EveryPlaceGivesTheSameTree(t *testing.T) {
	for seed := range uint64(*accidents) {
		for _, place := range []string{"nas-b", "usb"} {
			t.Run(fmt.Sprint(place, "/", seed), func(t *testing.T) { restoreAccident(t, accident.New(seed), place) })
		}
	}
}

func restoreAccident(t *testing.T, scripts accident.Accident, place string) {
	t.Helper()
	f := lab.NewFileLab(t, 1<<30)
	scratch := t.TempDir()
	whole := filepath.Join(scratch, "whole")
	f.Shell(scripts.Setup + "; mkdir ballast; echo | tee ballast/{1..120}; cp -a . " + whole) // no alarm keeps a snapshot on the source
	if place == "usb" {
		f.A.Must("vault", "add", place, scratch+"/vault", "--key-file", scratch+"/key", "--yes")
	}
	f.A.Must("protect", "--to", place, "--every", "1h", "--keep-source", "last=1", "--yes")
	for _, step := range scripts.Steps {
		f.A.Must("sync")
		f.Shell(step.Script + "; cd " + whole + "; " + step.Moves)
	}
	f.A.Must("sync")
	syncShares(f, "rm -r d")
	snapshots := len(lab.Items[control.Snapshot](f.A, "snapshot", "list", "photos"))
	for _, args := range [][]string{{"photos"}, {"photos", "--since", "yesterday"}, {"photos/d"}} {
		f.A.Must(append([]string{"restore"}, args...)...)
		f.Shell("diff <(" + accident.DescribeTree + ") <(cd " + whole + "; " + accident.DescribeTree + ")")
		f.A.Must("restore", args[0], "--undo")
		f.Shell("test ! -e d")
	}
	if now := len(lab.Items[control.Snapshot](f.A, "snapshot", "list", "photos")); now > snapshots {
		t.Errorf("the restores have added %d snapshots", now-snapshots)
	}
}
