package replicate

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestRun_SharesWithOneNameDoNotShareASnapshot(t *testing.T) {
	meshtest.WithTwoTargets(t, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		a.NewShare("photos", map[string]string{"owner": "old"})
		a.Add("photos", b, 60)
		time.Sleep(5 * time.Second)
		a.SwitchService(false)
		a.Check(a.Fake.RenameShare("photos", "archive"))
		a.Write("archive", map[string]string{"more": "data"})
		a.NewShare("photos", map[string]string{"owner": "new"})
		a.Add("photos", c, 60)
		time.Sleep(time.Minute)
		a.SwitchService(true)
		time.Sleep(10 * time.Second)
		b.WantFile(b.NewestPath("photos@nas-a"), "owner", "old")
		c.WantFile(c.NewestPath("photos@nas-a"), "owner", "new")
	})
}

func TestRun_RecreatedShareOffersRestoreFirst(t *testing.T) {
	for name, lose := range map[string]func(*meshtest.Member){
		"share deleted": func(a *meshtest.Member) { a.Fake.HideShare("photos") },
		"disk replaced": (*meshtest.Member).ReplaceDisk,
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
				time.Sleep(5 * time.Second)
				lose(a)
				a.NewShare("photos", nil)
				a.Trigger(task, false)
				want := "sudo btrmesh restore photos-nas-b --as photos-restored"
				if hints := a.Shown(task).Hints; len(hints) == 0 || hints[0].String() != want {
					f.T.Errorf("hints are %q, want %q first", hints, want)
				}
				a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "photos-restored"}))
				a.Trigger(task, false)
				b.WantFile(b.NewestPath("photos@nas-a"), "one", "1")

				a.Check(a.Fake.RenameShare("photos", "photos-new"))
				a.Check(a.Fake.RenameShare("photos-restored", "photos"))
				a.Write("photos", map[string]string{"three": "3"})
				a.Trigger(task, false)
				b.WantReplicaOf(a, "photos")
			})
		})
	}
}

func TestTakeBack_FindsRenamedShare(t *testing.T) {
	for _, nameReused := range []bool{false, true} {
		t.Run(fmt.Sprint("name reused ", nameReused), func(t *testing.T) {
			meshtest.WithPair(t, 3600, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
				time.Sleep(5 * time.Second)
				a.MustHandOver(task)
				a.Check(a.Fake.RenameShare("photos", "archive"))
				if nameReused {
					a.NewShare("photos", nil)
				}
				_, err := a.Conflicts(a.Ctx(), control.TaskRequest{Task: task})
				a.Check(err)
				_, err = a.UndoHandover()
				a.Check(err)
				a.Write("archive", map[string]string{"one": "writable"})
				a.Trigger(task, false)
				b.WantFile(b.NewestPath("photos@nas-a"), "one", "writable")
			})
		})
	}
}
