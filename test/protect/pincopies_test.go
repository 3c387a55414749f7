package protect

import (
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/testkit/meshtest"
	"btrmesh/mesh/control"
)

func pinLatest(a *meshtest.Member, req control.PinSnapshot) control.SnapshotChange {
	time.Sleep(time.Second)
	req.Snapshot = "latest"
	change, err := a.PinSnapshot(a.Ctx(), req)
	a.Check(err)
	return change
}

func unpinLatest(a *meshtest.Member) {
	_, err := a.UnpinSnapshot(a.Ctx(), control.UnpinSnapshot{Share: "photos", Snapshot: "latest"})
	a.Check(err)
}

// wantLatestPinnedIn checks the pools in which the newest snapshot of photos has a manual pin.
func wantLatestPinnedIn(a *meshtest.Member, want ...string) {
	a.T.Helper()
	list, err := a.API.Snapshots(a.Ctx(), control.ListSnapshots{Share: "photos"})
	a.Check(err)
	var got []string
	for _, c := range list[0].Copies {
		if slices.ContainsFunc(c.Pins, func(p control.Pin) bool { return p.Kind == control.PinManual }) {
			got = append(got, c.Pool)
		}
	}
	if !slices.Equal(got, want) {
		a.T.Errorf("it is pinned in %q, want %q", got, want)
	}
}

func TestPin_WithCopiesCoversOwnDisksUntilUnpinned(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{}, func(r *meshtest.Rotation) {
		change := pinLatest(r.A, control.PinSnapshot{Share: "photos", WithCopies: true})
		if !slices.Equal(change.PinnedIn, []string{"nas-a:usb1"}) || len(change.Hints) > 0 {
			t.Errorf("the result is %+v", change)
		}
		wantLatestPinnedIn(r.A, "tank", "usb1")
		pinLatest(r.A, control.PinSnapshot{Share: "photos", WithCopies: true, PinTerms: control.PinTerms{ForSeconds: 3600}})
		unpinLatest(r.A)
		wantLatestPinnedIn(r.A)

		r.Usb1.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		change = pinLatest(r.A, control.PinSnapshot{Share: "photos", WithCopies: true})
		if !strings.Contains(strings.Join(change.Warnings, "\n"), "does not cover nas-a:usb1") {
			t.Errorf("without the disk, the result is %+v", change)
		}
	})
}

func TestPin_NamesUnpinnedCopiesAndLeavesTheirOwnPins(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		change := pinLatest(r.A, control.PinSnapshot{Share: "photos"})
		wantLatestPinnedIn(r.A, "tank")
		if len(change.Hints) != 1 {
			r.A.T.Fatalf("the hints are %q", change.Hints)
		}
		words := strings.Fields(change.Hints[0])
		pinLatest(r.Holder, control.PinSnapshot{Share: words[len(words)-2]})
		pinLatest(r.A, control.PinSnapshot{Share: "photos", WithCopies: true})
		unpinLatest(r.A)
		wantLatestPinnedIn(r.A, "usb1")
	})
}
