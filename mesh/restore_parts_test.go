package mesh

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
	"btrmesh/state/task"
)

// newTree creates photos with raw in it, and 2026 in that.
func (m *member) newTree() {
	m.t.Helper()
	for _, share := range treeShares {
		m.newShare("photos"+share, nil)
	}
	m.writeTree("1")
}

var treeShares = []string{"", "/raw", "/raw/2026"}

func (m *member) writeTree(version string) {
	m.t.Helper()
	for _, share := range treeShares {
		m.write("photos"+share, map[string]string{"version": share + version})
	}
}

func (m *member) wantTree(root, version string) {
	m.t.Helper()
	for _, share := range treeShares {
		m.wantFile(root+share, "version", share+version)
	}
}

// withTree runs test once nas-a has sent a tree of three subvolumes to nas-b, under the quick start's policy
// or with tasks that were added by hand. nas-c is a spare.
func withTree(t *testing.T, byPolicy bool, test func(f *cluster, a, b, c *member)) {
	t.Helper()
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(b, c)
		time.Sleep(10 * time.Second)
		a.newTree()
		if byPolicy {
			_, err := a.AddPolicy(a.ctx(), control.SetPolicy{
				Name: "everything", All: true, Copies: 1, Set: task.Patch{EverySeconds: new(int64(300))},
			})
			a.check(err)
		} else {
			for _, share := range treeShares {
				a.add("photos"+share, b, 300)
				time.Sleep(7 * time.Second)
			}
		}
		time.Sleep(11 * time.Minute)
		test(f, a, b, c)
	})
}

func (m *member) newestName(source *member, share string) string {
	all := m.committed(source, share)
	return all[len(all)-1].Dir
}

func TestRestore_ReturnsTheTreeOfTheSnapshot(t *testing.T) {
	for name, byPolicy := range map[string]bool{"policy": true, "tasks": false} {
		t.Run(name, func(t *testing.T) {
			withTree(t, byPolicy, func(_ *cluster, a, b, _ *member) {
				first := b.newestName(a, "photos")
				a.writeTree("2")
				time.Sleep(11 * time.Minute)
				a.switchService(false)
				for version, snapshot := range map[string]string{"1": first, "2": ""} {
					_, err := b.RestoreReplica(b.ctx(), control.RestoreReplica{
						Replica: "photos@nas-a", Snapshot: snapshot, As: "copy" + version,
					})
					b.check(err)
					b.wantTree("copy"+version, version)
				}
				a.switchService(true)
				a.replaceDisk()
				for version, snapshot := range map[string]string{"1": first, "2": ""} {
					a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", Snapshot: snapshot, As: "copy" + version}))
					a.wantTree("copy"+version, version)
				}
				a.grant(b)
				b.promote("photos@nas-a")
				b.wantTree("photos", "2")
				_, err := b.ReverseReplica(b.ctx(), control.ReverseReplica{Replica: "photos@nas-a", EverySeconds: 300})
				b.check(err)
				b.wantTasks("photos-nas-a photos-raw-2026-nas-a photos-raw-nas-a")
			})
		})
	}
}

func TestRestore_IgnoresDeletedNamesakeOfAPart(t *testing.T) {
	withTree(t, true, func(_ *cluster, a, b, _ *member) {
		a.fake.HideShare("photos/raw/2026")
		time.Sleep(time.Minute)
		_, err := a.ArchiveTask(a.ctx(), control.TaskRequest{Task: "photos-raw-2026-nas-b"})
		a.check(err)
		a.newShare("photos/raw/2026", nil)
		a.writeTree("2")
		time.Sleep(11 * time.Minute)
		a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", As: "copy"}))
		a.wantTree("copy", "2")
		a.wantNewestFile("photos/raw/2026/version", "", "/raw/20262")
		b.wantNewestFile("photos@nas-a/raw/2026/version", "", "/raw/20262")
	})
}

func TestFile_FollowsAPathOutOfItsSubvolume(t *testing.T) {
	withTree(t, true, func(_ *cluster, a, b, _ *member) {
		nested := b.newestName(a, "photos")
		a.fake.HideShare("photos/raw/2026")
		time.Sleep(time.Minute)
		_, err := a.ArchiveTask(a.ctx(), control.TaskRequest{Task: "photos-raw-2026-nas-b"})
		a.check(err)
		a.write("photos/raw", map[string]string{"2026/version": "plain"})
		time.Sleep(6 * time.Minute)
		plain := b.newestName(a, "photos")
		for m, share := range map[*member]string{a: "photos", b: "photos@nas-a"} {
			m.wantNewestFile(share+"/raw/2026/version", "", "plain")
			m.wantNewestFile(share+"/raw/2026/version", plain, "plain")
			m.wantNewestFile(share+"/raw/2026/version", nested, "/raw/20261")
		}
	})
}

func TestPromote_NamesPartThatWasNotRelayed(t *testing.T) {
	withTree(t, true, func(f *cluster, _, b, c *member) {
		b.add("photos@nas-a", c, 300)
		b.add("photos/raw@nas-a", c, 300)
		time.Sleep(time.Minute)
		req := control.PromoteReplica{Replica: "photos@nas-a@nas-b", As: "photos"}
		_, err := c.PromoteReplica(c.ctx(), req)
		wantError(f.t, err, "part_missing", "missing: raw/2026", "--as photos --allow-missing")
		c.wantNoShare("photos")

		req.AllowMissing = true
		done, err := c.PromoteReplica(c.ctx(), req)
		if err != nil || !strings.Contains(done.Warning, "raw/2026 is left empty") {
			f.t.Errorf("warning %q, error %v", done.Warning, err)
		}
		c.wantFile("photos/raw", "version", "/raw1")
	})
}

func TestRestoreTask_NamedSnapshotNeedsItsOwnParts(t *testing.T) {
	withTree(t, true, func(f *cluster, a, b, _ *member) {
		first := b.newestName(a, "photos")
		a.writeTree("2")
		time.Sleep(6 * time.Minute)
		a.replaceDisk()
		raw, _, err := b.fake.Find(b.ctx(), a.id(), "photos/raw")
		b.check(err)
		for _, snap := range raw.Snapshots[:len(raw.Snapshots)-1] {
			b.check(b.fake.Delete(b.ctx(), raw, snap))
		}
		err = a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", Snapshot: first, As: "then"})
		wantError(f.t, err, "part_missing", "missing: raw")
		a.wantNoShare("then")
	})
}

func TestRestore_InterruptedSetExposesNothingAndCanBeRepeated(t *testing.T) {
	type command struct {
		op  btrfstest.Op
		run func(a, b, c *member) (*member, func() error)
	}
	commands := map[string]command{
		"task restore": {btrfstest.OpRestore, func(a, _, _ *member) (*member, func() error) {
			a.replaceDisk()
			return a, func() error { return a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", As: "photos"}) }
		}},
		"replica restore": {btrfstest.OpRestore, func(_, b, _ *member) (*member, func() error) {
			return b, func() error {
				_, err := b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: "photos@nas-a", As: "photos"})
				return err
			}
		}},
		"promote": {btrfstest.OpPromote, func(_, b, _ *member) (*member, func() error) {
			return b, func() error {
				_, err := b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a"})
				return err
			}
		}},
		"recover": {btrfstest.OpRestore, func(a, b, c *member) (*member, func() error) {
			a.halt()
			time.Sleep(time.Minute)
			b.replace("nas-a", c)
			return c, func() error { return c.recoverAll() }
		}},
	}
	for name, command := range commands {
		t.Run(name, func(t *testing.T) {
			withTree(t, true, func(f *cluster, a, b, c *member) {
				m, run := command.run(a, b, c)
				for step := range len(treeShares) {
					m.fake.Inject(btrfstest.Fault{Op: command.op, Nth: step + 1, Err: btrfstest.ErrCrashed, Every: true})
					if run() == nil {
						f.t.Fatalf("it succeeded although step %d failed", step+1)
					}
					m.crash()
					m.start()
					time.Sleep(time.Minute)
					m.wantNoShare("photos")
					if replicas := fmt.Sprint(b.overview().Receive); strings.Contains(replicas, "promoted") {
						f.t.Errorf("after step %d: %s", step+1, replicas)
					}
				}
				m.check(run())
				m.wantTree("photos", "1")
			})
		})
	}
}

func TestPromote_RefusesOrWarnsDuringHandoverOfAPart(t *testing.T) {
	withTree(t, true, func(f *cluster, a, b, _ *member) {
		a.write("photos/raw", map[string]string{"first": blob(1, 32<<10)})
		a.volume.slow(1 << 10)
		begun := make(chan error)
		go func() {
			_, err := a.HandOver(a.ctx(), control.TaskRequest{Task: "photos-nas-b"})
			begun <- err
		}()
		time.Sleep(10 * time.Second)
		a.write("photos/raw", map[string]string{"last": blob(2, 1<<20)})
		err := <-begun
		a.check(err)
		time.Sleep(time.Minute)
		_, err = b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a"})
		wantError(f.t, err, control.CodeShareInUse, "raw", "on nas-a: sudo btrmesh task handover photos-nas-b")
		b.wantNoShare("photos")

		a.crash()
		time.Sleep(time.Minute)
		if done := b.promote("photos@nas-a"); !strings.Contains(done.Warning, "raw had not finished") {
			f.t.Errorf("the warning is %q", done.Warning)
		}
	})
}
