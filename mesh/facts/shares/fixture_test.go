package shares

import (
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
	"btrmesh/test/support/btrfstest"
)

// appliance is a pool that starts with the share "photos", and a store.
type appliance struct {
	*btrfstest.Fake
	t        *testing.T
	store    *state.Store
	restored map[btrfs.UUID]model.Restoration
}

func newAppliance(t *testing.T) *appliance {
	t.Helper()
	a := &appliance{Fake: btrfstest.NewFake("tank"), t: t, restored: map[btrfs.UUID]model.Restoration{}}
	store, err := state.OpenMemory()
	a.check(err)
	t.Cleanup(func() { a.check(store.Close()) })
	a.store = store
	a.check(a.CreateShare("photos"))
	return a
}

func (a *appliance) check(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

// Restoration implements Origins.
func (a *appliance) Restoration(s btrfs.Share) (model.Restoration, bool, error) {
	restored, found := a.restored[s.UUID]
	return restored, found, nil
}

func (a *appliance) subvolume(name string) btrfs.Share {
	a.t.Helper()
	share, err := a.Share(a.t.Context(), name)
	a.check(err)
	return share
}

func (a *appliance) task(name string) state.Task {
	a.t.Helper()
	t, err := state.Read(a.store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(name) })
	a.check(err)
	return t
}

func (a *appliance) record(task string) state.Share {
	a.t.Helper()
	s, err := Get(a.store, a.task(task))
	a.check(err)
	return s
}

func (a *appliance) find(t state.Task) (Found, error) {
	return Pool{Disk: &pools.Pool{Shares: a.Fake}, Store: a.store, Origins: a}.Find(a.t.Context(), t)
}

// play carries out steps that are separated by semicolons:
//
//	create NAME, mv FROM TO, rm NAME, write NAME
//	fork FROM TO       a writable snapshot of the share itself
//	clone FROM TO      through a snapshot that stays
//	orphan FROM TO     through a snapshot that is deleted
//	restore FROM TO    like orphan, with the record of a restore
//	add TASK SHARE PLACE, run TASK, give-up TASK
func (a *appliance) play(script string) {
	a.t.Helper()
	for step := range strings.SplitSeq(script, ";") {
		switch words := strings.Fields(step); words[0] {
		case "create":
			a.check(a.CreateShare(words[1]))
		case "mv":
			a.check(a.RenameShare(words[1], words[2]))
		case "rm":
			a.check(a.DeleteSubvolume(words[1]))
		case "write":
			a.check(a.WriteFile(words[1], "file", []byte("new")))
		case "fork":
			a.check(a.CloneSubvolume(words[1], words[2]))
		case "clone", "orphan", "restore":
			a.copy(words[0], words[1], words[2])
		case "add":
			a.add(words[1], words[2], words[3])
		case "run":
			a.run(words[1])
		case "give-up":
			t := a.task(words[1])
			a.check(a.store.Update(func(tx *state.Tx) error { return Note(tx, &t, Delete) }))
		default:
			a.t.Fatalf("unknown step %q", step)
		}
	}
}

func (a *appliance) copy(how, from, to string) {
	original := a.subvolume(from)
	snap, err := a.Snapshot(a.t.Context(), original, "task", time.Now())
	a.check(err)
	a.check(a.Restore(a.t.Context(), receive.Received{UUID: snap.UUID}, to))
	if how != "clone" {
		a.check(a.ReleaseSnapshot(a.t.Context(), snap, "task"))
	}
	if how == "restore" {
		a.restored[a.subvolume(to).UUID] = model.Restoration{Of: original.UUID, Forks: model.Forks{{Share: original.UUID}}}
	}
}

func (a *appliance) add(name, share, place string) {
	t := state.Task{Name: name, Share: share, TargetPool: place, Enabled: true}
	a.check(a.store.Update(func(tx *state.Tx) error {
		all, err := tx.Tasks()
		a.check(err)
		a.check(Attach(tx, &t, a.subvolume(share), btrfs.UUID{}, all))
		return tx.PutTask(t)
	}))
}

func (a *appliance) run(name string) {
	found, err := a.find(a.task(name))
	a.check(err)
	a.check(a.store.Update(func(tx *state.Tx) error {
		_, err := Bind(tx, name, found)
		return err
	}))
}
