package mesh

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// withProtectedTree runs test with photos and photos/raw on nas-a, and the quick start's policy on both appliances.
func withProtectedTree(t *testing.T, test func(f *cluster, a, b *member)) {
	t.Helper()
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.grant(b)
		a.newShare("photos", map[string]string{"one": "good"})
		a.newShare("photos/raw", map[string]string{"two": "good"})
		a.protectAll()
		b.protectAll()
		test(f, a, b)
	})
}

func (m *member) move(from, to string) {
	m.t.Helper()
	m.check(m.fake.RenameShare(from, to))
}

func (m *member) deleteShares(names ...string) {
	m.t.Helper()
	for _, name := range names {
		m.check(m.fake.DeleteSubvolume(name))
	}
}

func (m *member) wantReplicas(want string) {
	m.t.Helper()
	replicas, err := m.fake.Replicas(m.ctx())
	m.check(err)
	var names []string
	for _, r := range replicas {
		names = append(names, r.Share)
	}
	slices.Sort(names)
	if got := strings.Join(names, " "); got != want {
		m.t.Errorf("%s has replicas of %q, want %q", m.name, got, want)
	}
}

func (m *member) wantQuiet() {
	m.t.Helper()
	if warnings := m.overview().Warnings; len(warnings) > 0 {
		m.t.Errorf("%s warns: %+v", m.name, warnings)
	}
}

// spoilTree replicates a bad state of the tree and returns the snapshot from before it.
func spoilTree(a *member) (good string) {
	good = a.shown("photos-nas-b").Base
	a.write("photos", map[string]string{"one": "bad"})
	a.write("photos/raw", map[string]string{"two": "bad"})
	time.Sleep(6 * time.Minute)
	return good
}

func TestPolicy_RollbackWorksAtAnyPace(t *testing.T) {
	for _, c := range []struct {
		name  string
		steps string
	}{
		{"at once", "restore aside swap"},
		{"pause before the swap", "restore pause aside swap"},
		{"pause within the swap", "restore pause aside pause swap"},
		{"old share is touched", "restore aside pause touch pause swap"},
		{"restart within the swap", "restore aside pause crash swap"},
		{"old share is deleted first", "restore aside pause delete pause swap"},
		{"moved aside first", "aside pause restore pause swap"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withProtectedTree(t, func(f *cluster, a, b *member) {
				good := spoilTree(a)
				steps := map[string]func(){
					"restore": func() {
						a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", Snapshot: good, As: "photos-restored"}))
					},
					"pause":  func() { time.Sleep(11 * time.Minute) },
					"aside":  func() { a.move("photos", "photos-old") },
					"swap":   func() { a.move("photos-restored", "photos") },
					"touch":  func() { a.write("photos-old", map[string]string{"one": "worse"}) },
					"delete": func() { a.deleteShares("photos-old/raw", "photos-old") },
					"crash":  func() { a.crash(); a.start() },
				}
				for step := range strings.FieldsSeq(c.steps) {
					steps[step]()
				}
				time.Sleep(11 * time.Minute)

				b.wantFile(b.newestPath("photos@nas-a"), "one", "good")
				b.wantFile(b.newestPath("photos/raw@nas-a"), "two", "good")
				b.wantReplicas("photos photos/raw")
				a.wantTasks("photos-nas-b photos-raw-nas-b")
				if history := b.committed(a, "photos"); len(history) < 3 || history[0].Dir != good {
					f.t.Errorf("the history has %d snapshots and begins with %s, want %s", len(history), history[0].Dir, good)
				}
				if strings.Contains(c.steps, "touch") { // the restore lacks that work, which is reported
					wantProtection("newer_work newer_work", a, b)
					return
				}
				if !strings.Contains(c.steps, "delete") {
					a.wantMention("photos-old")
					wantProtection("safe safe", a, b)
					steps["delete"]()
					time.Sleep(6 * time.Minute)
				}
				wantProtection("safe safe", a, b)
				a.wantQuiet()
			})
		})
	}
}

func TestPolicy_RollbackLeavesNewerNestedSubvolumeBehind(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		good := spoilTree(a)
		a.newShare("photos/later", map[string]string{"three": "3"})
		time.Sleep(time.Minute)
		a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", Snapshot: good, As: "photos-restored"}))
		a.move("photos", "photos-old")
		a.move("photos-restored", "photos")
		time.Sleep(6 * time.Minute)
		a.deleteShares("photos-old/later", "photos-old/raw", "photos-old")
		time.Sleep(6 * time.Minute)
		a.wantTasks("photos-nas-b photos-raw-nas-b")
		wantProtection("safe safe", a)
		b.wantFile(b.newestPath("photos/later@nas-a"), "three", "3")
	})
}

func TestTask_StaysWithRenamedShareThatIsInUse(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		a.move("photos", "pictures")
		time.Sleep(6 * time.Minute)
		a.write("pictures", map[string]string{"one": "newer"})
		time.Sleep(6 * time.Minute)
		a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", As: "photos"}))
		a.write("pictures", map[string]string{"one": "newest"})
		a.write("pictures/raw", map[string]string{"two": "newest"})
		time.Sleep(6 * time.Minute)
		b.wantFile(b.newestPath("photos@nas-a"), "one", "newest")
		b.wantFile(b.newestPath("photos/raw@nas-a"), "two", "newest")
	})
}

func TestPolicy_FailbackWorksAtAnyPace(t *testing.T) {
	for _, pause := range []time.Duration{10 * time.Second, 11 * time.Minute} {
		t.Run(fmt.Sprint(pause), func(t *testing.T) {
			withProtectedTree(t, func(_ *cluster, a, b *member) {
				a.halt()
				b.promote("photos@nas-a")
				b.write("photos/raw", map[string]string{"two": "written on nas-b"})
				time.Sleep(pause)
				a.start()
				time.Sleep(pause)
				b.wantTasks("")
				b.wantMention("replica reverse photos@nas-a")
				_, err := b.ReverseReplica(b.ctx(), control.ReverseReplica{Replica: "photos@nas-a", EverySeconds: 300})
				b.check(err)
				time.Sleep(pause)
				b.handOver("photos-nas-a")
				time.Sleep(pause)
				a.move("photos", "photos.old")
				time.Sleep(pause)
				a.promote("photos@nas-b")
				time.Sleep(pause)
				_, err = a.ReverseReplica(a.ctx(), control.ReverseReplica{Replica: "photos@nas-b", EverySeconds: 300})
				a.check(err)
				a.write("photos", map[string]string{"one": "back home"})
				time.Sleep(11 * time.Minute)

				a.deleteShares("photos.old/raw", "photos.old")
				b.deleteShares("photos/raw", "photos")
				time.Sleep(6 * time.Minute)
				a.wantTasks("photos-nas-b photos-raw-nas-b")
				b.wantReplicas("photos photos/raw")
				b.wantFile(b.newestPath("photos@nas-a"), "one", "back home")
				b.wantFile(b.newestPath("photos/raw@nas-a"), "two", "written on nas-b")
				wantProtection("safe safe", a, b)
			})
		})
	}
}

func TestPolicy_SkipsShortLivedContainer(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		a.check(a.fake.CloneSubvolume("photos/raw", "photos/.#machine.web7ebd"))
		a.newShare("photos/.#machine.web7ebd/var", nil)
		time.Sleep(time.Minute)
		a.wantQuiet()
		a.deleteShares("photos/.#machine.web7ebd/var", "photos/.#machine.web7ebd")
		time.Sleep(6 * time.Minute)
		b.wantReplicas("photos photos/raw")
		wantProtection("safe safe", a, b)
	})
}

func TestPolicy_KeepsRestoredCopyOnRequest(t *testing.T) {
	for name, keep := range map[string]func(a, b *member){
		"task": func(a, b *member) { a.add("copy", b, 300) },
		"policy": func(a, _ *member) {
			a.editPolicy(control.SetPolicy{Shares: []string{"*", "copy"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProtectedTree(t, func(_ *cluster, a, b *member) {
				a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", As: "copy"}))
				time.Sleep(time.Minute)
				b.wantReplicas("photos photos/raw")
				a.wantMention("--share tank:copy")
				a.wantMention("btrfs subvolume delete /fake/tank/copy/raw /fake/tank/copy")
				keep(a, b)
				time.Sleep(time.Minute)
				b.wantReplicaOf(a, "copy")
				b.wantReplicaOf(a, "copy/raw")
				a.wantQuiet()
			})
		})
	}
}

func TestPolicy_ReportsContainerSubvolumesThatStay(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		a.newShare("docker/btrfs/subvolumes/1f", nil)
		time.Sleep(62 * time.Minute)
		a.wantMention("container subvolumes such as docker/btrfs/subvolumes/1f")
		b.wantReplicas("photos photos/raw")
	})
}

func TestPolicy_AdoptsPromotedShareWhoseReplicaIsDeleted(t *testing.T) {
	withStranger(t, func(_ *cluster, a, b, c *member) {
		a.protectAll()
		b.protectAll()
		a.halt()
		b.promote("photos@nas-a")
		b.remove(a)
		time.Sleep(time.Minute)
		c.wantNoReplica()
		_, err := b.DeleteReplica(b.ctx(), control.DeleteReplica{Replica: "photos@nas-a"})
		b.check(err)
		time.Sleep(time.Minute)
		c.wantReplicaOf(b, "photos")
	})
}

func TestPolicy_ExcludesOnlyWhatIsNotMeantToBeCopied(t *testing.T) {
	withProtectedTree(t, func(f *cluster, a, _ *member) {
		want := map[string]bool{"photos/frozen": false, "photos/frozen.tmp": true, "photos/\xff": false, "photos/@swap": true}
		for name := range want {
			a.newShare("new", nil)
			a.move("new", name)
			if share, err := a.fake.Share(a.ctx(), name); err == nil && strings.Contains(name, "frozen") {
				a.check(a.fake.Freeze(a.ctx(), share))
			}
		}
		a.editPolicy(control.SetPolicy{Exclude: []string{"*/*.tmp"}})
		for name, excluded := range want {
			share, err := a.fake.Share(a.ctx(), name)
			a.check(err)
			if got := a.services.Inventory.IsExcluded(share.UUID); got != excluded {
				f.t.Errorf("%q is excluded: %t, want %t", name, got, excluded)
			}
		}
	})
}

func TestTask_CountsLocalDaysUnlessItContinuesAnOlderOne(t *testing.T) {
	withPair(t, 300, func(f *cluster, a, b *member, name string) {
		localDays := func() bool {
			stored, err := state.Read(a.store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(name) })
			a.check(err)
			return stored.LocalDays
		}
		if !localDays() {
			f.t.Error("a new task counts UTC days")
		}
		a.update(func(tx *state.Tx) error { return tx.ChangeTask(name, func(t *state.Task) { t.LocalDays = false }) })
		a.grant(b)
		a.handOver(name)
		b.handOver(b.failOver("photos@nas-a").Name)
		a.move("photos", "photos.old")
		if continued := a.failOver("photos@nas-b"); continued.Name != name || localDays() {
			f.t.Errorf("the failback has changed the days of %s", continued.Name)
		}
	})
}

func TestPolicy_DeletingShareThatHasMovedRaisesNothing(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		b := f.nodes[1]
		a.grant(b)
		a.handOver("photos-nas-b")
		b.failOver("photos@nas-a")
		a.wantTasks("photos-nas-c")
		a.deleteShares("photos")
		time.Sleep(5 * time.Minute)
		wantProtection("safe", a, b)
		f.nodes[2].wantFile(f.nodes[2].newestPath("photos@nas-a"), "one", "1")
	})
}
