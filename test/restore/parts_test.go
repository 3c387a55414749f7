package restore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestRestore_ReturnsTheTreeOfTheSnapshot(t *testing.T) {
	for name, byPolicy := range map[string]bool{"policy": true, "tasks": false} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithTree(t, byPolicy, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
				first := b.NewestName(a, "photos")
				a.WriteTree("2")
				a.Cluster.Advance(11 * time.Minute)
				a.SwitchService(false)
				for version, snapshot := range map[string]string{"1": first, "2": ""} {
					_, err := b.TryRestore(control.RestoreShare{
						Share: "photos@nas-a", At: snapshot, As: "copy" + version,
					})
					b.Check(err)
					b.WantTree("copy"+version, version)
				}
				a.SwitchService(true)
				a.ReplaceDisk()
				for version, snapshot := range map[string]string{"1": first, "2": ""} {
					a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", At: snapshot, As: "copy" + version}))
					a.WantTree("copy"+version, version)
				}
				a.Grant(b)
				b.Promote("photos@nas-a")
				b.WantTree("photos", "2")
				_, err := b.TakeOverAs("photos@nas-a", "")
				b.Check(err)
				b.WantTasks("photos-nas-a photos-raw-2026-nas-a photos-raw-nas-a")
			})
		})
	}
}

func TestRestore_IgnoresDeletedNamesakeOfAPart(t *testing.T) {
	meshtest.WithTree(t, true, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
		a.Fake.HideShare("photos/raw/2026")
		time.Sleep(time.Minute)
		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: "photos-raw-2026-nas-b"})
		a.Check(err)
		a.NewShare("photos/raw/2026", nil)
		a.WriteTree("2")
		a.Cluster.Advance(11 * time.Minute)
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "copy"}))
		a.WantTree("copy", "2")
		wantNewestFile(a, "photos/raw/2026/version", "", "/raw/20262")
		wantNewestFile(b, "photos@nas-a/raw/2026/version", "", "/raw/20262")
	})
}

//test:full
func TestFile_FollowsAPathOutOfItsSubvolume(t *testing.T) {
	meshtest.WithTree(t, true, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
		nested := b.NewestName(a, "photos")
		a.Fake.HideShare("photos/raw/2026")
		time.Sleep(time.Minute)
		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: "photos-raw-2026-nas-b"})
		a.Check(err)
		a.Write("photos/raw", map[string]string{"2026/version": "plain"})
		a.Cluster.Advance(6 * time.Minute)
		plain := b.NewestName(a, "photos")
		for m, share := range map[*meshtest.Member]string{a: "photos", b: "photos@nas-a"} {
			wantNewestFile(m, share+"/raw/2026/version", "", "plain")
			wantNewestFile(m, share+"/raw/2026/version", plain, "plain")
			wantNewestFile(m, share+"/raw/2026/version", nested, "/raw/20261")
		}
	})
}

func TestFailover_NamesPartThatWasNotRelayed(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, _, b, c *meshtest.Member) {
		b.AddReleasedRelay("photos@nas-a", c, 300)
		b.AddReleasedRelay("photos/raw@nas-a", c, 300)
		time.Sleep(time.Minute)
		req := control.TakeOver{Shares: []string{"photos@nas-a@nas-b"}, As: "photos"}
		_, err := c.TakeOver(req)
		meshtest.WantError(f.T, err, "part_missing", "missing: raw/2026", "--as photos --allow-missing")
		c.WantNoShare("photos")

		req.AllowMissing = true
		done, err := c.TakeOver(req)
		if err != nil || !strings.Contains(meshtest.WarningsOf(done), "raw/2026 is left empty") {
			f.T.Errorf("warning %q, error %v", meshtest.WarningsOf(done), err)
		}
		c.WantFile("photos/raw", "version", "/raw1")
	})
}

func TestRestoreTask_NamedSnapshotNeedsItsOwnParts(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, _ *meshtest.Member) {
		first := b.NewestName(a, "photos")
		a.WriteTree("2")
		f.Advance(6 * time.Minute)
		a.ReplaceDisk()
		raw, _, err := b.Fake.Find(b.Ctx(), a.ID(), "photos/raw")
		b.Check(err)
		for _, snap := range raw.Snapshots[:len(raw.Snapshots)-1] {
			b.Check(b.Fake.Delete(b.Ctx(), raw, snap))
		}
		err = a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", At: first, As: "then"})
		meshtest.WantError(f.T, err, "part_missing", "missing: raw")
		a.WantNoShare("then")
	})
}

//test:full
func TestRestore_InterruptedSetExposesNothingAndCanBeRepeated(t *testing.T) {
	type command struct {
		op  btrfstest.Op
		run func(a, b, c *meshtest.Member) (*meshtest.Member, func() error)
	}
	commands := map[string]command{
		"restore on the source": {btrfstest.OpRestore, func(a, _, _ *meshtest.Member) (*meshtest.Member, func() error) {
			a.ReplaceDisk()
			return a, func() error { return a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "photos"}) }
		}},
		"restore on the target": {btrfstest.OpRestore, func(_, b, _ *meshtest.Member) (*meshtest.Member, func() error) {
			return b, func() error {
				_, err := b.TryRestore(control.RestoreShare{Share: "photos@nas-a", As: "photos"})
				return err
			}
		}},
		"failover": {btrfstest.OpPromote, func(_, b, _ *meshtest.Member) (*meshtest.Member, func() error) {
			return b, func() error {
				_, err := b.TakeOverAs("photos@nas-a", "")
				return err
			}
		}},
		"recover": {btrfstest.OpRestore, func(a, b, c *meshtest.Member) (*meshtest.Member, func() error) {
			a.Halt()
			time.Sleep(time.Minute)
			b.Replace("nas-a", c)
			return c, func() error { return c.RecoverAll() }
		}},
	}
	for name, command := range commands {
		t.Run(name, func(t *testing.T) {
			meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
				m, run := command.run(a, b, c)
				for step := range len(meshtest.TreeShares) {
					m.Fake.Inject(btrfstest.Fault{Op: command.op, Nth: step + 1, Err: btrfstest.ErrCrashed, Every: true})
					if run() == nil {
						f.T.Fatalf("it succeeded although step %d failed", step+1)
					}
					m.Crash()
					m.Start()
					time.Sleep(time.Minute)
					m.WantNoShare("photos")
					if replicas := fmt.Sprint(b.Overview().Receive); strings.Contains(replicas, "promoted") {
						f.T.Errorf("after step %d: %s", step+1, replicas)
					}
				}
				m.Check(run())
				m.WantTree("photos", "1")
			})
		})
	}
}

func TestFailover_WaitsOrWarnsDuringHandoverOfAPart(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, _ *meshtest.Member) {
		a.Write("photos/raw", map[string]string{"first": meshtest.Blob(1, 32<<10)})
		a.Volume.Slow(1 << 10)
		begun := make(chan error)
		go func() { begun <- a.BeginHandover("photos-nas-b") }()
		time.Sleep(10 * time.Second)
		a.Write("photos/raw", map[string]string{"last": meshtest.Blob(2, 1<<20)})
		err := <-begun
		a.Check(err)
		time.Sleep(time.Minute)
		plan, err := b.TakeOver(control.TakeOver{Shares: []string{"photos"}, DryRun: true})
		if err != nil || plan.Shares[0].Snapshot != "" {
			f.T.Errorf("the failover would not wait for the last changes: %+v, %v", plan.Shares, err)
		}
		b.WantNoShare("photos")

		a.Crash()
		time.Sleep(time.Minute)
		if got := meshtest.WarningsOf(b.Succeeds(b.TryFailover(a))); !strings.Contains(got, "raw had not finished") {
			f.T.Errorf("the warning is %q", got)
		}
	})
}
