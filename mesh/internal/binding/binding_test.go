package binding

import (
	"errors"
	"io/fs"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/btrfstest"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/model"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// disk is a pool with the share "photos", to which task is bound.
type disk struct {
	*btrfstest.Fake
	t    *testing.T
	task state.Task
}

func (d *disk) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *disk) share(name string) btrfs.Share {
	d.t.Helper()
	share, err := d.Share(d.t.Context(), name)
	d.check(err)
	return share
}

// Restoration implements Origins for a pool whose shares were all made by hand.
func (d *disk) Restoration(btrfs.Share) (model.Restoration, bool, error) {
	return model.Restoration{}, false, nil
}

// clone creates "photos" from a new snapshot of the named share.
func (d *disk) clone(name string) btrfs.Snapshot {
	d.t.Helper()
	snap, err := d.Snapshot(d.t.Context(), d.share(name), "task", time.Now())
	d.check(err)
	d.check(d.Restore(d.t.Context(), receive.Received{UUID: snap.UUID}, "photos"))
	return snap
}

func TestResolve(t *testing.T) {
	// Each case starts after "photos" was renamed to "old".
	cases := []struct {
		name     string
		change   func(*disk)
		share    string
		relation Relation
		err      error
	}{
		{name: "renamed", change: func(*disk) {}, share: "old"},
		{name: "deleted", change: func(d *disk) { d.HideShare("old") }, err: fs.ErrNotExist},
		{name: "name reused", change: func(d *disk) { d.check(d.CreateShare("photos")) }, share: "old"},
		{name: "rolled back", change: func(d *disk) { d.clone("old") }, share: "photos", relation: Descendant},
		{name: "rolled back to a deleted snapshot", share: "photos", relation: Untraceable, change: func(d *disk) {
			d.check(d.ReleaseSnapshot(d.t.Context(), d.clone("old"), "task"))
		}},
		{name: "recreated", share: "photos", relation: Unrelated, change: func(d *disk) {
			d.HideShare("old")
			d.check(d.CreateShare("photos"))
		}},
		{name: "clone of another share", share: "old", change: func(d *disk) {
			d.check(d.CreateShare("other"))
			d.clone("other")
		}},
		{name: "same name outside the pool's path", err: runs.ErrNamesake, change: func(d *disk) {
			d.task.Elsewhere = true
			d.clone("old")
			d.HideShare("old")
		}},
	}
	store, err := state.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close() //nolint:errcheck // in memory
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			d := &disk{Fake: btrfstest.NewFake("tank"), t: t}
			d.check(d.CreateShare("photos"))
			d.task = state.Task{Share: "photos", ShareUUID: d.share("photos").UUID}
			d.check(d.RenameShare("photos", "old"))
			c.change(d)
			got, err := Resolve(t.Context(), &pools.Pool{Shares: d.Fake}, store, d, d.task)
			if !errors.Is(err, c.err) || got.Share.Name != c.share || got.Relation != c.relation {
				t.Errorf("got %q, relation %d, %v; want %q, %d, %v", got.Share.Name, got.Relation, err, c.share, c.relation, c.err)
			}
		})
	}
}

func TestResolve_AgreesWithARunThatHasJustBoundTheTask(t *testing.T) {
	d := &disk{Fake: btrfstest.NewFake("tank"), t: t}
	store, err := state.OpenMemory()
	d.check(err)
	defer store.Close() //nolint:errcheck // in memory
	d.check(d.CreateShare("photos"))
	outdated := state.Task{Name: "photos-nas-b", Share: "photos", ShareUUID: d.share("photos").UUID}
	d.check(d.RenameShare("photos", "old"))
	d.clone("old")
	stored := outdated
	Result{Share: d.share("photos"), Relation: Descendant}.Apply(&stored)
	d.check(store.Update(func(tx *state.Tx) error { return tx.PutTask(stored) }))

	got, err := Resolve(t.Context(), &pools.Pool{Shares: d.Fake}, store, d, outdated)
	if err != nil || got.Share.Name != "photos" || got.Relation != Descendant {
		t.Errorf("got %q, relation %d, %v; want the descendant photos", got.Share.Name, got.Relation, err)
	}
}
