package protect

import (
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func pinLatest(a *meshtest.Member, req control.PinSnapshot) control.SnapshotChange {
	time.Sleep(time.Second)
	req.Snapshot = "latest"
	change, err := a.PinSnapshot(a.Ctx(), req)
	a.Check(err)
	return change
}

func unpinLatest(a *meshtest.Member) control.SnapshotChange {
	change, err := a.UnpinSnapshot(a.Ctx(), control.UnpinSnapshot{Share: "photos", Snapshot: "latest"})
	a.Check(err)
	return change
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
		pinLatest(r.A, control.PinSnapshot{Share: "photos", WithCopies: true, ForSeconds: 3600})
		unpinLatest(r.A)
		wantLatestPinnedIn(r.A)

		r.Usb1.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		change = pinLatest(r.A, control.PinSnapshot{Share: "photos", WithCopies: true})
		if !strings.Contains(strings.Join(phrase.Strings(change.Warnings), "\n"), "does not cover nas-a:usb1") {
			t.Errorf("without the disk, the result is %+v", change)
		}
	})
}

//test:full
func TestPin_NamesUnpinnedCopiesAndLeavesTheirOwnPins(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		change := pinLatest(r.A, control.PinSnapshot{Share: "photos"})
		wantLatestPinnedIn(r.A, "tank")
		if len(change.Hints) != 1 {
			r.A.T.Fatalf("the hints are %q", change.Hints)
		}
		words := strings.Fields(change.Hints[0].String())
		pinLatest(r.Holder, control.PinSnapshot{Share: words[len(words)-2]})
		pinLatest(r.A, control.PinSnapshot{Share: "photos", WithCopies: true})
		if change := unpinLatest(r.A); len(change.Hints) != 1 {
			r.A.T.Errorf("the result does not name the pinned copy: %+v", change)
		}
		wantLatestPinnedIn(r.A, "usb1")
	})
}

// protectTwice gives photos and its part photos/raw one policy for each of two appliances.
func protectTwice(a *meshtest.Member) {
	a.NewShare("photos/raw", map[string]string{"negative": "n"})
	for _, target := range []string{"nas-b", "nas-c"} {
		options := meshtest.HourlyTo(target)
		options.Name = target
		a.MustProtect(options, "photos")
	}
}

//test:full
func TestSnapshotCreate_SendsItsPartsToEveryPlace(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		protectTwice(a)
		a.Write("photos/raw", map[string]string{"negative": "before"})
		created, err := a.CreateSnapshot(a.Ctx(), control.CreateSnapshot{Share: "photos"})
		a.Check(err)
		a.Write("photos/raw", map[string]string{"negative": "after"})
		time.Sleep(time.Minute)
		isCreated := func(s receive.Received) bool { return s.Dir == created.Snapshots[0] }
		for _, holder := range f.Nodes[1:] {
			for _, share := range []string{"photos", "photos/raw"} {
				if !slices.ContainsFunc(holder.Committed(a, share), isCreated) {
					t.Errorf("%s lacks the new snapshot of %s", holder.Name, share)
				}
			}
		}
	})
}

func TestPin_NamesThePlaceThatLacksTheSnapshot(t *testing.T) {
	withHolders(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		protectTwice(a)
		a.Write("photos", map[string]string{"new": "only on nas-b"})
		a.Check(a.API.Sync(a.Ctx(), control.SyncShares{To: "nas-b"}, func(control.Sync) error { return nil }))
		change := pinLatest(a, control.PinSnapshot{Share: "photos"})
		if len(change.Warnings) != 1 || !strings.Contains(change.Warnings[0].String(), "does not cover nas-c:tank") {
			t.Errorf("the result is %+v", change)
		}
	})
}
