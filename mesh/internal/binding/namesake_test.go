package binding

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// bound is a disk with the share "photos" and stored tasks.
type bound struct {
	*disk
	store *state.Store
	clock time.Time
}

func newBound(t *testing.T) *bound {
	t.Helper()
	d := &disk{Fake: btrfstest.NewFake("tank"), t: t}
	store, err := state.OpenMemory()
	d.check(err)
	t.Cleanup(func() { d.check(store.Close()) })
	d.check(d.CreateShare("photos"))
	return &bound{disk: d, store: store, clock: time.Now()}
}

// add stores a task for the subvolume that is named "photos" now.
func (b *bound) add(name, targetPool string) *state.Task {
	b.clock = b.clock.Add(time.Hour)
	t := state.Task{Name: name, Share: "photos", ShareUUID: b.share("photos").UUID, TargetPool: targetPool, Created: b.clock}
	b.check(b.store.Update(func(tx *state.Tx) error { return tx.PutTask(t) }))
	return &t
}

// bind binds t as a run does, and expects the named share.
func (b *bound) bind(t *state.Task, want string) {
	b.t.Helper()
	found, err := Resolve(b.t.Context(), &pools.Pool{Shares: b.Fake}, b.store, b, *t)
	b.check(err)
	if found.Share.Name != want || found.Relation == Unrelated {
		b.t.Fatalf("task %s has %q with relation %d; want %q", t.Name, found.Share.Name, found.Relation, want)
	}
	found.Apply(t)
	b.check(b.store.Update(func(tx *state.Tx) error { return tx.PutTask(*t) }))
}

// rollBack moves "photos" aside and replaces it with a snapshot, which it returns.
func (b *bound) rollBack(aside string) btrfs.Snapshot {
	b.check(b.RenameShare("photos", aside))
	return b.clone(aside)
}

func TestResolve_IgnoresRollbackOfNamesake(t *testing.T) {
	cleanUps := map[string]func(*bound, btrfs.Snapshot){
		"nothing deleted":  func(*bound, btrfs.Snapshot) {},
		"share deleted":    func(b *bound, _ btrfs.Snapshot) { b.HideShare("aside") },
		"snapshot deleted": func(b *bound, s btrfs.Snapshot) { b.check(b.ReleaseSnapshot(b.t.Context(), s, "task")) },
	}
	for name, cleanUp := range cleanUps {
		for _, place := range []string{"tank", "usb"} {
			for _, seesRename := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, to %s, rename seen %v", name, place, seesRename), func(t *testing.T) {
					b := newBound(t)
					first := b.add("first", "tank")
					b.check(b.RenameShare("photos", "old"))
					b.check(b.CreateShare("photos"))
					if seesRename {
						b.bind(first, "old")
					}
					second := b.add("second", place)
					cleanUp(b, b.rollBack("aside"))

					b.bind(first, "old")
					b.bind(second, "photos")
					b.bind(first, "old")
				})
			}
		}
	}
}

func TestResolve_IgnoresRollbackOfOlderShareThatTookItsName(t *testing.T) {
	b := newBound(t)
	first := b.add("first", "tank")
	b.check(b.RenameShare("photos", "parked"))
	b.bind(first, "parked")
	b.check(b.CreateShare("photos"))
	second := b.add("second", "tank")
	b.check(b.RenameShare("photos", "old"))
	b.check(b.RenameShare("parked", "photos"))
	b.bind(first, "photos")
	b.rollBack("aside")
	b.HideShare("aside")

	b.bind(second, "old")
	b.bind(first, "photos")
}

func TestResolve_IgnoresRollbackOfCloneWithItsOwnTask(t *testing.T) {
	b := newBound(t)
	first := b.add("first", "tank")
	b.rollBack("old")
	second := b.add("second", "tank")
	b.bind(first, "old")
	b.rollBack("aside")

	b.bind(first, "old")
	b.bind(second, "photos")
}

func TestResolve_AllTasksOfShareFollowUntraceableRollbacks(t *testing.T) {
	b := newBound(t)
	slow := b.add("slow", "usb")
	fast := b.add("fast", "tank")
	for _, aside := range []string{"one", "two"} {
		b.check(b.ReleaseSnapshot(t.Context(), b.rollBack(aside), "task"))
		b.bind(fast, "photos")
	}
	b.add("late", "offsite")
	b.bind(slow, "photos")
}
