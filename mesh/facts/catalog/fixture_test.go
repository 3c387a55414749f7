package catalog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
	"btrmesh/stream/wire"
	"btrmesh/test/support/btrfstest"
)

var (
	sourceID = certs.ID{1}
	start    = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
)

// fixture is a fake pool that holds both the share photos and its replica.
type fixture struct {
	*Pool
	t       *testing.T
	fake    *btrfstest.Fake
	store   *state.Store
	clock   model.Clock
	mounted map[uint64]bool
	task    state.Task
	parent  btrfs.Snapshot // of the next send
}

// fakeMount completes a Fake as a pool whose subvolumes can be mounted.
type fakeMount struct {
	*btrfstest.Fake
	mounted map[uint64]bool
}

func (m fakeMount) MountedSubvolumes() (map[uint64]bool, error) { return m.mounted, nil }
func (fakeMount) MountID() uint64                               { return 1 }
func (fakeMount) ReadOnly() bool                                { return false }
func (fakeMount) OpenUUID(btrfs.UUID) (*os.File, error)         { return nil, errors.ErrUnsupported }
func (fakeMount) Claim(string) error                            { return nil }
func (fakeMount) LayBy()                                        {}

func (fakeMount) Try(context.Context, receive.Received, func(*os.File) error) error {
	return errors.ErrUnsupported
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	store, err := state.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{t: t, fake: btrfstest.NewFake("tank"), store: store, mounted: map[uint64]bool{}}
	t.Cleanup(func() { f.check(store.Close()) })
	f.clock = model.Clock{Now: start, SteadySince: start}
	f.restart()
	f.check(f.fake.CreateShare("photos"))
	f.task = state.Task{
		Name: "t", Share: "photos", ShareUUID: f.share("photos").UUID, KeepSource: 1, KeepTarget: "1",
	}
	return f
}

// restart replaces the catalog with one that knows only what is on the disk.
func (f *fixture) restart() {
	mount := fakeMount{f.fake, f.mounted}
	disk := &pools.Pool{Name: "tank", UUID: f.fake.UUID(), Shares: mount, Snapshots: f.fake, Replicas: mount, Opened: mount}
	c := New(Deps{Store: f.store, Log: slog.New(slog.DiscardHandler), Clock: func() model.Clock { return f.clock }})
	c.Mounted(disk)
	f.Pool = c.In(disk)
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) pass(d time.Duration) { f.clock.Now = f.clock.Now.Add(d) }

func (f *fixture) share(name string) btrfs.Share {
	f.t.Helper()
	share, err := f.fake.Share(f.t.Context(), name)
	f.check(err)
	return share
}

// take writes a version of a file and takes a snapshot that the task holds.
func (f *fixture) take(version string, parts ...model.Part) btrfs.Snapshot {
	f.t.Helper()
	f.pass(time.Minute)
	f.check(f.fake.WriteFile(f.task.Share, "version", []byte(version)))
	snap, err := f.fake.Snapshot(f.t.Context(), f.share(f.task.Share), f.task.Name, f.clock.Now)
	f.check(err)
	forks, err := f.Forks(f.t.Context(), f.task)
	f.check(err)
	f.check(f.Record(f.t.Context(), snap, model.Provenance{Forks: forks, ListsParts: true, Parts: parts}))
	return snap
}

// queue is like take, for a snapshot that waits to be sent.
func (f *fixture) queue(version string, parts ...model.Part) btrfs.Snapshot {
	f.t.Helper()
	snap := f.take(version, parts...)
	f.check(Enqueue(f.t.Context(), f.disk, snap, f.task))
	return snap
}

// send is like take, and adds the snapshot to the replica.
func (f *fixture) send(version string, parts ...model.Part) receive.Received {
	f.t.Helper()
	snap := f.take(version, parts...)
	provenance, err := f.ProvenanceOf(snap)
	f.check(err)
	encoded, err := provenance.Encode()
	f.check(err)
	sending, err := f.fake.Plan(f.t.Context(), btrfs.SendRequest{Snapshot: snap.UUID, Parent: f.parent.UUID, Version: 1})
	f.check(err)
	var stream bytes.Buffer
	_, err = sending.WriteTo(f.t.Context(), &stream)
	f.check(err)
	f.check(sending.Close())
	got, err := f.fake.Receive(f.t.Context(), receive.Spec{
		Source: sourceID.String(), SourceName: "nas-a", Share: f.task.Share, ShareUUID: snap.ShareUUID, Lineage: f.task.Lineage,
		Snapshot: snap.UUID, CTransID: snap.CTransID, Parent: f.parent.UUID, Taken: snap.Time, Provenance: encoded,
	}, &stream)
	f.check(err)
	f.parent = snap
	f.task.Base = snap.Origin
	return got
}

// replaceShare deletes the share and binds the task to an unrelated one.
func (f *fixture) replaceShare() {
	f.fake.HideShare("photos")
	f.check(f.fake.CreateShare("photos"))
	f.task.ShareUUID = f.share("photos").UUID
	f.task.Lineage = btrfs.UUID{}
	f.parent = btrfs.Snapshot{}
}

// rollBack replaces the share with one made from a snapshot, as an owner does by hand.
func (f *fixture) rollBack(to btrfs.UUID) {
	f.fake.HideShare("photos")
	f.check(f.fake.Restore(f.t.Context(), receive.Received{UUID: to}, "photos"))
	f.task.Lineage = cmp.Or(f.task.Lineage, f.task.ShareUUID)
	f.task.ShareUUID = f.share("photos").UUID
}

// restore is like rollBack, as btrmesh does it when it knows of no newer snapshot.
func (f *fixture) restore(from model.Snapshot) {
	f.rollBack(from.Local)
	f.check(f.NoteRestore(f.task.ShareUUID, model.Restoration{Of: from.Share, Forks: model.ForksOfRestore(from, nil)}))
}

func (f *fixture) replica() receive.Replica {
	f.t.Helper()
	replica, _, err := f.fake.Find(f.t.Context(), sourceID.String(), f.task.Share)
	f.check(err)
	return replica
}

func (f *fixture) received() []Entry {
	f.t.Helper()
	entries, err := f.ReplicaEntries(f.replica())
	f.check(err)
	return entries
}

func (f *fixture) history() []Entry {
	f.t.Helper()
	entries, err := f.History(f.t.Context(), f.task)
	f.check(err)
	return entries
}

// pruneReplica keeps only the newest snapshot, unless others are protected.
func (f *fixture) pruneReplica() {
	f.t.Helper()
	_, err := f.PruneReplica(f.t.Context(), f.replica(), plan.Keep{Last: 1}, f.task.Base)
	f.check(err)
}

// pruneTask prunes after a run, in which the target has listed the replica.
func (f *fixture) pruneTask(s TaskState) {
	f.t.Helper()
	s.Task = f.task
	s.Asked = true
	for _, got := range slices.Backward(f.replica().Snapshots) {
		s.OnTarget = append(s.OnTarget, wire.Held{UUID: got.Snapshot, Taken: got.Taken})
	}
	_, err := f.PruneTask(f.t.Context(), s)
	f.check(err)
}

func (f *fixture) thin(lowSpace bool) {
	f.t.Helper()
	_, err := f.ThinBacklog(f.t.Context(), f.task, time.Time{}, lowSpace)
	f.check(err)
}

// want checks the versions that entries have on the disk.
func (f *fixture) want(entries []Entry, want string) {
	f.t.Helper()
	var versions []string
	for _, e := range entries {
		files, err := f.fake.FilesOf(e.Local)
		f.check(err)
		versions = append(versions, files["version"])
	}
	if got := strings.Join(versions, " "); got != want {
		f.t.Errorf("the snapshots have the versions %q, want %q", got, want)
	}
}

// wantRulings checks a plan: "-" is a snapshot that is not selected, and "x" one that is deleted.
func (f *fixture) wantRulings(p Plan, err error, want string) {
	f.t.Helper()
	f.check(err)
	var rulings []string
	for _, item := range p.Items {
		switch {
		case item.Delete:
			rulings = append(rulings, "x"+string(item.Objection))
		default:
			rulings = append(rulings, cmp.Or(string(item.Objection), "-"))
		}
	}
	if got := strings.Join(rulings, ", "); got != want {
		f.t.Errorf("the rulings are %q, want %q", got, want)
	}
}

func everything(Entry) bool { return true }

func always(btrfs.UUID) bool { return true }

func never(btrfs.UUID) bool { return false }
