package failover

import (
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

func TestHandover_IncludesHandMadeNestedTask(t *testing.T) {
	meshtest.WithHandMadeTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Write("photos/raw", map[string]string{"last": "word"})
		a.MustHandOver("photos-nas-b")
		a.WantWritable(false, "photos", "photos/raw")
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "last", "word")

		_, err := a.UndoHandover("photos/raw")
		a.Check(err)
		a.WantWritable(true, "photos", "photos/raw")
		a.WantTasks("photos-nas-b photos-raw-nas-b")
	})
}

func TestHandover_IgnoresTaskOfDeletedSubvolume(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		meshtest.SmallShare(a)
		a.NewShare("photos/raw", nil)
		a.ProtectAll()
		a.Check(a.Fake.DeleteSubvolume("photos/raw"))
		a.MustHandOver("photos-nas-b")
		if got := a.Shown("photos-raw-nas-b").Phase; got != task.Active {
			f.T.Errorf("the task of the deleted subvolume is %s", got)
		}
		if got := a.Shown("photos-nas-b").Phase; got != task.HandedOver {
			f.T.Errorf("the share is %s", got)
		}
	})
}

func TestHandover_LeavesShareWritableIfTargetFails(t *testing.T) {
	meshtest.WithHandMadeTree(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
		b.PromoteAs("photos/raw@nas-a", "raw")
		if _, err := a.HandOver(b.Name, "photos"); err == nil {
			f.T.Error("the handover started although the target refuses a part")
		}
		b.Halt()
		if _, err := a.HandOver(b.Name, "photos"); err == nil {
			f.T.Error("the handover started although the target is off")
		}
		time.Sleep(time.Minute)
		a.WantWritable(true, "photos", "photos/raw")
	})
}

func TestHandover_IsNotCompleteUntilEveryPartIs(t *testing.T) {
	meshtest.WithHandMadeTree(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
		startHandover(a, "photos-nas-b", func() {
			a.Write("photos/raw", map[string]string{"last": "word"})
			b.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.EIO, Every: true}) // only the part has changes
		})
		time.Sleep(time.Minute)
		a.Crash()
		a.Start()
		time.Sleep(time.Minute)
		if got := a.Shown("photos-nas-b"); got.Phase != task.HandingOver {
			f.T.Errorf("the share is %s while a part is not", got.Phase)
		}

		repeated := make(chan error)
		go func() {
			_, err := a.HandOver(b.Name, "photos")
			repeated <- err
		}()
		select {
		case err := <-repeated:
			f.T.Fatalf("the repeated command did not wait: %v", err)
		case <-time.After(time.Minute):
		}
		b.Fake.Heal()
		a.Check(<-repeated)
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "last", "word")
		a.WantWritable(false, "photos", "photos/raw")
	})
}

//test:full
func TestTakeBack_CompletesAfterInterruption(t *testing.T) {
	for name, complete := range map[string]func(a *meshtest.Member){
		"repeated": func(a *meshtest.Member) {
			_, err := a.UndoHandover("photos")
			a.Check(err)
		},
		"restarted": func(a *meshtest.Member) { a.Restart(); time.Sleep(2 * time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithHandMadeTree(t, func(f *meshtest.Cluster, a, _ *meshtest.Member) {
				a.MustHandOver("photos-nas-b")
				a.MustHandOver("photos-raw-nas-b")
				a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpShare, Err: syscall.EIO, Every: true})
				if _, err := a.UndoHandover("photos"); err == nil {
					f.T.Fatal("the takeback succeeded without its pool")
				}
				a.Fake.Heal()
				complete(a)
				a.WantWritable(true, "photos", "photos/raw")
				a.WantTasks("photos-nas-b photos-raw-nas-b")
			})
		})
	}
}

func TestHandover_IsShownOnBothSidesUntilThePromotion(t *testing.T) {
	meshtest.WithHandMadeTree(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustHandOver("photos-nas-b")
		time.Sleep(time.Minute)
		for m, hint := range map[*meshtest.Member]string{
			a: "on nas-b: sudo btrmesh failover photos --from nas-a",
			b: "sudo btrmesh failover photos --from nas-a",
		} {
			if notes := m.ConditionsOf("share.handed_over"); len(notes) != 1 || notes[0].Hints[0].String() != hint {
				f.T.Errorf("%s shows %+v, want one note with the hint %q", m.Name, notes, hint)
			}
		}
		b.Promote("photos@nas-a")
		time.Sleep(time.Minute)
		a.WantCondition("share.handed_over", false)
		b.WantCondition("share.handed_over", false)
	})
}

func TestHandover_RefusesAHandedOverPartThatTheTargetHasLost(t *testing.T) {
	meshtest.WithHandMadeTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustHandOver("photos-raw-nas-b")
		b.ReplaceDisk()
		var last control.ShareOperation
		a.Check(a.HandOverShares(a.Ctx(), control.HandOverShares{All: true, To: b.Name}, meshtest.LastOf(&last)))
		a.WantRefusal(last, problem.CodeShareHandedOver)
		_, err := a.HandOver(b.Name, "photos")
		meshtest.WantCode(a.T, err, problem.CodeShareHandedOver)
		a.WantWritable(true, "photos")

		_, err = a.UndoHandover("photos/raw")
		a.Check(err)
		a.HandOverAll(b)
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "one", "1")
	})
}
