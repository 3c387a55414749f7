package mesh

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/control"
)

// check fails the test if err is not nil.
func (m *member) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatalf("%s: %v", m.name, err)
	}
}

// wantFile checks the content of a file in a share or below a snapshot's path.
func (m *member) wantFile(at, name, want string) {
	m.t.Helper()
	files, err := m.fake.Files(at)
	if err != nil || files[name] != want {
		m.t.Errorf("%s: %s/%s contains %.40q, %v; want %.40q", m.name, at, name, files[name], err, want)
	}
}

// newestPath returns the path of the newest snapshot of a replica.
func (m *member) newestPath(replica string) string {
	m.t.Helper()
	list, err := m.ReplicaSnapshots(m.ctx(), control.SnapshotsRequest{Replica: replica})
	m.check(err)
	return list[0].Path
}

// replaceDisk gives m an empty disk and adopts it as the pool.
func (m *member) replaceDisk() {
	m.t.Helper()
	m.halt()
	m.fake = btrfstest.NewFake("tank")
	m.volume = newVolume(m.fake)
	m.start()
	time.Sleep(20 * time.Second)
	_, err := m.AdoptPool(m.ctx(), control.AdoptPool{Pool: "tank"})
	m.check(err)
}

func TestRun_SharesWithOneNameDoNotShareASnapshot(t *testing.T) {
	withTwoTargets(t, func(_ *cluster, a, b, c *member) {
		a.newShare("photos", map[string]string{"owner": "old"})
		a.add("photos", b, 60)
		time.Sleep(5 * time.Second)
		a.switchService(false)
		a.check(a.fake.RenameShare("photos", "archive"))
		a.write("archive", map[string]string{"more": "data"})
		a.newShare("photos", map[string]string{"owner": "new"})
		a.add("photos", c, 60)
		time.Sleep(time.Minute)
		a.switchService(true)
		time.Sleep(10 * time.Second)
		b.wantFile(b.newestPath("photos@nas-a"), "owner", "old")
		c.wantFile(c.newestPath("photos@nas-a"), "owner", "new")
	})
}

func TestRun_CloneOfAnotherShareDoesNotTakeOverTheTask(t *testing.T) {
	withPair(t, 3600, func(_ *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		a.newShare("private", map[string]string{"one": "secret"})
		private, err := a.fake.Share(a.ctx(), "private")
		a.check(err)
		a.check(a.fake.RenameShare("photos", "archive"))
		a.check(a.fake.Restore(a.ctx(), receive.Received{UUID: private.UUID}, "photos"))
		a.trigger(task, false)
		b.wantFile(b.newestPath("photos@nas-a"), "one", "1")
	})
}

func TestRun_RollbackOfNamesakeDoesNotTakeOverTheTask(t *testing.T) {
	withPair(t, 3600, func(_ *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		a.check(a.fake.RenameShare("photos", "archive"))
		a.newShare("photos", map[string]string{"one": "another share"})
		namesakeTask := a.add("photos", b, 3600)
		time.Sleep(time.Minute)

		namesake, err := a.fake.Share(a.ctx(), "photos")
		a.check(err)
		a.check(a.fake.RenameShare("photos", "aside"))
		a.check(a.fake.Restore(a.ctx(), receive.Received{UUID: namesake.UUID}, "photos"))
		a.fake.HideShare("aside")
		a.write("archive", map[string]string{"one": "still in use"})
		a.write("photos", map[string]string{"one": "rolled back"})
		a.trigger(task, false)
		a.trigger(namesakeTask, false)

		b.wantFile(b.newestPath(a.shown(task).Replica), "one", "still in use")
		b.wantFile(b.newestPath(a.shown(namesakeTask).Replica), "one", "rolled back")
	})
}

func TestRun_RecreatedShareOffersRestoreFirst(t *testing.T) {
	for name, lose := range map[string]func(*member){
		"share deleted": func(a *member) { a.fake.HideShare("photos") },
		"disk replaced": (*member).replaceDisk,
	} {
		t.Run(name, func(t *testing.T) {
			withPair(t, 3600, func(f *cluster, a, b *member, task string) {
				time.Sleep(5 * time.Second)
				lose(a)
				a.newShare("photos", nil)
				a.trigger(task, false)
				want := "sudo btrmesh task restore photos-nas-b --as photos-restored"
				if hints := a.shown(task).Hints; len(hints) == 0 || hints[0] != want {
					f.t.Errorf("hints are %q, want %q first", hints, want)
				}
				a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "photos-restored"}))
				a.trigger(task, false)
				b.wantFile(b.newestPath("photos@nas-a"), "one", "1")

				a.check(a.fake.RenameShare("photos", "photos-new"))
				a.check(a.fake.RenameShare("photos-restored", "photos"))
				a.write("photos", map[string]string{"three": "3"})
				a.trigger(task, false)
				b.wantReplicaOf(a, "photos")
			})
		})
	}
}

func TestTakeBack_FindsRenamedShare(t *testing.T) {
	for _, nameReused := range []bool{false, true} {
		t.Run(fmt.Sprint("name reused ", nameReused), func(t *testing.T) {
			withPair(t, 3600, func(_ *cluster, a, b *member, task string) {
				time.Sleep(5 * time.Second)
				a.handOver(task)
				a.check(a.fake.RenameShare("photos", "archive"))
				if nameReused {
					a.newShare("photos", nil)
				}
				_, err := a.Conflicts(a.ctx(), control.TaskRequest{Task: task})
				a.check(err)
				_, err = a.TakeBack(a.ctx(), control.TaskRequest{Task: task})
				a.check(err)
				a.write("archive", map[string]string{"one": "writable"})
				a.trigger(task, false)
				b.wantFile(b.newestPath("photos@nas-a"), "one", "writable")
			})
		})
	}
}
