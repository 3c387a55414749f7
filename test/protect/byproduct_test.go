package protect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

//test:full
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
			meshtest.WithProtectedTree(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
				good := meshtest.SpoilTree(a)
				steps := map[string]func(){
					"restore": func() {
						a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", At: good, As: "photos-restored"}))
					},
					"pause":  func() { f.Advance(11 * time.Minute) },
					"aside":  func() { a.Move("photos", "photos-old") },
					"swap":   func() { a.Move("photos-restored", "photos") },
					"touch":  func() { a.Write("photos-old", map[string]string{"one": "worse"}) },
					"delete": func() { a.DeleteShares("photos-old/raw", "photos-old") },
					"crash":  func() { a.Crash(); a.Start() },
				}
				for step := range strings.FieldsSeq(c.steps) {
					steps[step]()
				}
				f.Advance(11 * time.Minute)

				b.WantFile(b.NewestPath("photos@nas-a"), "one", "good")
				b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "good")
				b.WantReplicas("photos photos/raw")
				a.WantTasks("photos-nas-b photos-raw-nas-b")
				if history := b.Committed(a, "photos"); len(history) < 3 || history[0].Dir != good {
					f.T.Errorf("the history has %d snapshots and begins with %s, want %s", len(history), history[0].Dir, good)
				}
				if strings.Contains(c.steps, "touch") { // the restore lacks that work, which is reported
					meshtest.WantProtection("newer_work newer_work", a, b)
					return
				}
				if !strings.Contains(c.steps, "delete") {
					meshtest.WantProtection("safe safe", a, b)
					steps["delete"]()
					f.Advance(6 * time.Minute)
				}
				meshtest.WantProtection("safe safe", a, b)
				a.WantQuiet()
			})
		})
	}
}

func TestPolicy_RollbackLeavesNewerNestedSubvolumeBehind(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		a.NewShare("photos/later", map[string]string{"three": "3"})
		time.Sleep(time.Minute)
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", At: good, As: "photos-restored"}))
		a.Move("photos", "photos-old")
		a.Move("photos-restored", "photos")
		a.Cluster.Advance(6 * time.Minute)
		a.DeleteShares("photos-old/later", "photos-old/raw", "photos-old")
		a.Cluster.Advance(6 * time.Minute)
		a.WantTasks("photos-nas-b photos-raw-nas-b")
		meshtest.WantProtection("safe safe", a)
		b.WantFile(b.NewestPath("photos/later@nas-a"), "three", "3")
	})
}

func TestTask_StaysWithRenamedShareThatIsInUse(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Move("photos", "pictures")
		a.Cluster.Advance(6 * time.Minute)
		a.Write("pictures", map[string]string{"one": "newer"})
		a.Cluster.Advance(6 * time.Minute)
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "photos"}))
		a.Write("pictures", map[string]string{"one": "newest"})
		a.Write("pictures/raw", map[string]string{"two": "newest"})
		a.Cluster.Advance(6 * time.Minute)
		b.WantFile(b.NewestPath("photos@nas-a"), "one", "newest")
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "newest")
	})
}

//test:full
func TestPolicy_FailbackWorksAtAnyPace(t *testing.T) {
	for _, pause := range []time.Duration{10 * time.Second, 11 * time.Minute} {
		t.Run(fmt.Sprint(pause), func(t *testing.T) {
			meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				a.Halt()
				b.Promote("photos@nas-a")
				b.Write("photos/raw", map[string]string{"two": "written on nas-b"})
				time.Sleep(pause)
				a.Start()
				time.Sleep(pause)
				b.WantTasks("")
				b.WantMention("failover photos --from nas-a")
				_, err := b.TakeOverAs("photos@nas-a", "")
				b.Check(err)
				time.Sleep(pause)
				b.MustHandOver("photos-nas-a")
				time.Sleep(pause)
				a.Move("photos", "photos.old")
				time.Sleep(pause)
				a.Promote("photos@nas-b")
				time.Sleep(pause)
				_, err = a.TakeOverAs("photos@nas-b", "")
				a.Check(err)
				a.Write("photos", map[string]string{"one": "back home"})
				a.Cluster.Advance(11 * time.Minute)

				a.DeleteShares("photos.old/raw", "photos.old")
				b.DeleteShares("photos/raw", "photos")
				a.Cluster.Advance(6 * time.Minute)
				a.WantTasks("photos-nas-b photos-raw-nas-b")
				b.WantReplicas("photos photos/raw")
				b.WantFile(b.NewestPath("photos@nas-a"), "one", "back home")
				b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "written on nas-b")
				meshtest.WantProtection("safe safe", a, b)
			})
		})
	}
}

func TestPolicy_SkipsShortLivedContainer(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Check(a.Fake.CloneSubvolume("photos/raw", "photos/.#machine.web7ebd"))
		a.NewShare("photos/.#machine.web7ebd/var", nil)
		time.Sleep(time.Minute)
		a.WantQuiet()
		a.DeleteShares("photos/.#machine.web7ebd/var", "photos/.#machine.web7ebd")
		a.Cluster.Advance(6 * time.Minute)
		b.WantReplicas("photos photos/raw")
		meshtest.WantProtection("safe safe", a, b)
	})
}

//test:full
func TestPolicy_KeepsRestoredCopyOnRequest(t *testing.T) {
	for name, keep := range map[string]func(a, b *meshtest.Member){
		"task": func(a, b *meshtest.Member) { a.Add("copy", b, 300) },
		"work": func(a, _ *meshtest.Member) { a.Write("copy/raw", map[string]string{"new": "work"}) },
		"policy": func(a, _ *meshtest.Member) {
			a.MustEditPolicy(control.SetPolicy{Shares: []string{"*", "copy"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "copy"}))
				time.Sleep(time.Minute)
				b.WantReplicas("photos photos/raw")
				keep(a, b)
				time.Sleep(time.Minute)
				b.WantReplicaOf(a, "copy")
				b.WantReplicaOf(a, "copy/raw")
				a.WantQuiet()
			})
		})
	}
}

//test:full
func TestPolicy_ReportsContainerSubvolumesThatStay(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.NewShare("docker/btrfs/subvolumes/1f", nil)
		time.Sleep(62 * time.Minute)
		a.WantMention("container subvolumes such as docker/btrfs/subvolumes/1f")
		b.WantReplicas("photos photos/raw")
	})
}

func TestPolicy_AdoptsPromotedShareWhoseReplicaIsDeleted(t *testing.T) {
	meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		a.ProtectAll()
		b.ProtectAll()
		a.Halt()
		b.Promote("photos@nas-a")
		b.Remove(a)
		time.Sleep(time.Minute)
		c.WantNoReplica()
		_, err := b.DeleteReplica(b.Ctx(), control.DeleteReplica{Replica: "photos@nas-a"})
		b.Check(err)
		time.Sleep(time.Minute)
		c.WantReplicaOf(b, "photos")
	})
}

func TestPolicy_ExcludesOnlyWhatIsNotMeantToBeCopied(t *testing.T) {
	meshtest.WithProtectedTree(t, func(f *meshtest.Cluster, a, _ *meshtest.Member) {
		want := map[string]bool{"photos/frozen": false, "photos/frozen.tmp": true, "photos/\xff": false, "photos/@swap": true}
		for name := range want {
			a.NewShare("new", nil)
			a.Move("new", name)
			if share, err := a.Fake.Share(a.Ctx(), name); err == nil && strings.Contains(name, "frozen") {
				a.Check(a.Fake.Freeze(a.Ctx(), share))
			}
		}
		a.MustEditPolicy(control.SetPolicy{Exclude: []string{"*/*.tmp"}})
		for name, excluded := range want {
			share, err := a.Fake.Share(a.Ctx(), name)
			a.Check(err)
			if got := a.Daemon.Services.Inventory.IsExcluded(share.UUID); got != excluded {
				f.T.Errorf("%q is excluded: %t, want %t", name, got, excluded)
			}
		}
	})
}

func TestTask_CountsLocalDaysUnlessItContinuesAnOlderOne(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, name string) {
		localDays := func() bool {
			stored, err := state.Read(a.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(name) })
			a.Check(err)
			return stored.LocalDays
		}
		if !localDays() {
			f.T.Error("a new task counts UTC days")
		}
		a.Update(func(tx *state.Tx) error { return tx.ChangeTask(name, func(t *state.Task) { t.LocalDays = false }) })
		a.Grant(b)
		a.MustHandOver(name)
		b.MustHandOver(b.FailOver("photos@nas-a").Name)
		a.Move("photos", "photos.old")
		if continued := a.FailOver("photos@nas-b"); continued.Name != name || localDays() {
			f.T.Errorf("the failback has changed the days of %s", continued.Name)
		}
	})
}

//test:full
func TestPolicy_DeletingShareThatHasMovedRaisesNothing(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		b := f.Nodes[1]
		a.Grant(b)
		a.MustHandOver("photos-nas-b")
		b.FailOver("photos@nas-a")
		a.WantTasks("photos-nas-c")
		a.DeleteShares("photos")
		f.Advance(5 * time.Minute)
		meshtest.WantProtection("safe", a, b)
		f.Nodes[2].WantFile(f.Nodes[2].NewestPath("photos@nas-a"), "one", "1")
	})
}
