package protect

import (
	"io/fs"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh"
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

// wantLatestPinnedIn checks the pools in which an owner's pin keeps the newest snapshot of photos.
func wantLatestPinnedIn(a *meshtest.Member, want ...string) {
	a.T.Helper()
	list, err := a.API.Snapshots(a.Ctx(), control.ListSnapshots{Share: "photos"})
	a.Check(err)
	var got []string
	for _, c := range list[0].Copies {
		if slices.ContainsFunc(c.Pins, func(p control.Pin) bool { return p.Kind == control.PinManual || p.Kind == control.PinSource }) {
			got = append(got, c.Pool)
		}
	}
	if !slices.Equal(got, want) {
		a.T.Errorf("it is pinned in %q, want %q", got, want)
	}
}

func TestPin_ReachesADiskWhenItReturns(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{}, func(r *meshtest.Rotation) {
		pinLatest(r.A, control.PinSnapshot{Share: "photos", WithCopies: new(false)})
		r.A.WantSynced()
		wantLatestPinnedIn(r.A, "tank")

		r.Usb1.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		change := pinLatest(r.A, control.PinSnapshot{Share: "photos"})
		if !slices.Contains(change.PinnedIn, "nas-a:usb1") || len(change.Hints)+len(change.Warnings) > 0 {
			t.Errorf("the result is %+v", change)
		}
		r.PlugIn(r.Usb1)
		time.Sleep(5 * time.Minute)
		wantLatestPinnedIn(r.A, "tank", "usb1")
	})
}

func TestPin_IsNotPromisedForATargetOfThePreviousRelease(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		old := f.Nodes[2]
		old.Crash()
		old.Configure = func(cfg *mesh.Config) { cfg.Version = "1.3.0+e39943f60123" }
		old.Start()
		time.Sleep(time.Minute)
		protectTwice(a)
		a.WantSynced()
		change := pinLatest(a, control.PinSnapshot{Share: "photos"})
		if !slices.Contains(change.PinnedIn, "nas-b:tank") || slices.Contains(change.PinnedIn, "nas-c:tank") {
			t.Errorf("the pin is promised in %q, want nas-b but not nas-c", change.PinnedIn)
		}
	})
}

// hasFileWith reports whether a replica on holder has a snapshot in which a file has the given content.
func hasFileWith(holder, source *meshtest.Member, share, file, content string) bool {
	return slices.ContainsFunc(holder.Committed(source, share), func(s receive.Received) bool {
		files, err := holder.Fake.FilesOf(s.UUID)
		holder.Check(err)
		return files[file] == content
	})
}

// keepOnlyNewest makes retention delete every older snapshot of photos and photos/raw that has no pin.
func keepOnlyNewest(a *meshtest.Member) {
	for _, task := range []string{"photos-nas-b", "photos-raw-nas-b", "photos-nas-c", "photos-raw-nas-c"} {
		a.SetKeep(task, 1, "1")
	}
}

func writeState(a *meshtest.Member, content string) {
	time.Sleep(time.Minute)
	a.Write("photos", map[string]string{"state": content})
	a.Write("photos/raw", map[string]string{"state": content})
}

func TestPin_ReachesAPlaceThatIsAwayWithItsParts(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		protectTwice(a)
		keepOnlyNewest(a)
		away := f.Nodes[2]
		away.Crash()
		syncB := func() {
			a.Check(a.API.Sync(a.Ctx(), control.SyncShares{To: "nas-b"}, func(control.Sync) error { return nil }))
		}
		writeState(a, "signed")
		syncB()
		pinLatest(a, control.PinSnapshot{Share: "photos"})
		writeState(a, "later")
		syncB()
		away.Start()
		time.Sleep(10 * time.Minute)
		for _, content := range []string{"even later", "last"} {
			writeState(a, content)
			a.WantSynced()
		}
		time.Sleep(time.Minute)
		for _, holder := range f.Nodes[1:] {
			for _, share := range []string{"photos", "photos/raw"} {
				if !hasFileWith(holder, a, share, "state", "signed") || !hasFileWith(holder, a, share, "state", "last") {
					t.Errorf("%s lacks the pinned or the newest snapshot of %s", holder.Name, share)
				}
			}
		}
	})
}

//test:full
func TestUnpin_ReachesTheTargetAfterAWeekAndSparesItsOwnPin(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.SetKeep(task, 1, "1")
		write := func(content string) {
			time.Sleep(time.Minute)
			a.Write("photos", map[string]string{"state": content})
			a.WantSynced()
			time.Sleep(time.Minute)
		}
		write("both")
		both := a.Pin("photos", 0)
		b.Pin("photos@nas-a", 0)
		write("source")
		source := a.Pin("photos", 0)
		write("newer")
		for _, name := range []string{both, source} {
			_, err := a.UnpinSnapshot(a.Ctx(), control.UnpinSnapshot{Share: "photos", Snapshot: name})
			a.Check(err)
		}
		write("unpinned")
		f.Advance(6 * 24 * time.Hour)
		write("day 6")
		if !hasFileWith(b, a, "photos", "state", "source") {
			t.Error("the target gave up the pin within a week")
		}
		f.Advance(25 * time.Hour)
		write("day 7")
		if hasFileWith(b, a, "photos", "state", "source") || !hasFileWith(b, a, "photos", "state", "both") {
			t.Error("after a week, the target must keep only the snapshot that it has pinned itself")
		}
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

func TestPin_SendsTheSnapshotToAPlaceThatLacksIt(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		protectTwice(a)
		a.Write("photos", map[string]string{"new": "only on nas-b"})
		a.Check(a.API.Sync(a.Ctx(), control.SyncShares{To: "nas-b"}, func(control.Sync) error { return nil }))
		a.Write("photos", map[string]string{"new": "later"})
		change := pinLatest(a, control.PinSnapshot{Share: "photos"})
		time.Sleep(time.Minute)
		if len(change.Warnings) > 0 || !hasFileWith(f.Nodes[2], a, "photos", "new", "only on nas-b") {
			t.Errorf("nas-c lacks the snapshot; the result is %+v", change)
		}
	})
}
