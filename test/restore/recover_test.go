package restore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/stream/wire"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// withLostSource loses nas-a after it has sent version 2 to nas-c, but only version 1 to nas-b.
func withLostSource(t *testing.T, test func(f *meshtest.Cluster, b, c, d *meshtest.Member)) {
	t.Helper()
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.NewBigShare("music")
		a.EditEachMinute(1, 1)
		a.Set("photos-nas-b", `{"every_seconds":7200,"limit_bytes_per_second":1000000}`)
		a.EditEachMinute(2, 2)
		_, err := f.Nodes[1].ReplaceAppliance(a.Ctx(), control.ReplaceAppliance{Appliance: "nas-a", Successor: "nas-d"})
		meshtest.WantCode(f.T, err, problem.CodeUsage)
		a.Halt()
		time.Sleep(time.Minute)
		test(f, f.Nodes[1], f.Nodes[2], f.Nodes[3])
	})
}

//test:full
func TestRecover_UsesBestCopyAndContinuesAllReplicas(t *testing.T) {
	withLostSource(t, func(f *meshtest.Cluster, b, c, d *meshtest.Member) {
		if plan, err := d.RecoveryPlan(d.Ctx(), control.Recover{}); err != nil || len(plan.Shares) > 0 {
			f.T.Fatalf("without authorisation: %+v, %v", plan, err)
		}
		b.Replace("nas-a", d)
		c.Replace("nas-a", d)
		b.WantMention("on nas-d: sudo btrmesh recover")
		d.SetTrust(b, true)
		d.Check(d.RecoverAll())
		d.WantFile("photos", "diary", "2")
		time.Sleep(10 * time.Second)
		d.WantHistory("photos-nas-b", "1 incremental ok")
		d.WantHistory("photos-nas-c", "1 incremental ok")
		b.WantVersions(d, "- 1 2")
		if got := d.Shown("photos-nas-b"); got.LimitBytesPerSecond != 1e6 || !strings.Contains(d.MustExport(), "'everything'") {
			f.T.Errorf("task %+v, configuration:\n%s", got, d.MustExport())
		}
		if plan, err := d.RecoveryPlan(d.Ctx(), control.Recover{}); err != nil || len(plan.Shares) > 0 {
			f.T.Errorf("afterwards: %+v, %v", plan, err)
		}
	})
}

//test:full
func TestRecover_ContinuesAfterFailuresAndOverwritesNothing(t *testing.T) {
	withLostSource(t, func(f *meshtest.Cluster, b, c, d *meshtest.Member) {
		c.Replace("nas-a", d)
		d.NewShare("photos", map[string]string{"mine": "1"})
		meshtest.WantCode(f.T, d.RecoverAll(), problem.CodeRunFailed)
		d.WantFile("photos", "mine", "1")
		d.Check(d.Fake.RenameShare("photos", "other"))

		d.Fake.Inject(meshtest.Fault(btrfstest.OpHoldSnapshot)) // after the share was created
		meshtest.WantCode(f.T, d.RecoverAll(), problem.CodeRunFailed)
		d.Crash()
		d.Start()
		d.Check(d.RecoverAll())
		d.WantFile("photos", "diary", "2")

		b.Replace("nas-a", d)
		d.Check(d.RecoverAll())
		d.SetTrust(b, true) // the share is live by now
		time.Sleep(time.Minute)
		d.WantHistory("photos-nas-b", "1 incremental ok")
		b.WantReplicaOf(d, "photos")
	})
}

//test:full
func TestPromote_ContinuesIncrementallyToSecondTarget(t *testing.T) {
	withLostSource(t, func(_ *meshtest.Cluster, b, c, _ *meshtest.Member) {
		c.Promote("photos@nas-a")
		b.Grant(c)
		task := c.Add("photos", b, 60)
		time.Sleep(10 * time.Second)
		c.WantHistory(task, "1 incremental ok")
		b.WantReplicaOf(c, "photos")
	})
}

//test:full
func TestOffer_CannotBuildOnAnotherMembersReplica(t *testing.T) {
	withLostSource(t, func(f *meshtest.Cluster, b, _, d *meshtest.Member) {
		known := b.Committed(f.Nodes[0], "photos")[0].Snapshot
		b.Remove(f.Nodes[0])
		b.Grant(d)
		out, have, leave, err := d.Daemon.Services.Source.Offer(d.Ctx(), b.Identity.ID(), wire.Offer{Task: "t", Run: 1, Share: "x", Pool: "tank", Known: []btrfs.UUID{known}})
		d.Check(err)
		out.Close()
		leave(d.Ctx())
		if len(have.Own) > 0 {
			f.T.Error("the target offers a snapshot that the source may not read")
		}
	})
}

func TestRecover_WarnsOfMassChange(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(b, c)
		a.NewShare("docs", meshtest.NumberedFiles(0, 20, "good"))
		a.Add("docs", b, 60)
		time.Sleep(5 * time.Second)
		a.Rewrite(0, 20, "encrypted")
		good := b.Committed(a, "docs")[0].Dir
		a.Halt()
		time.Sleep(time.Minute)

		for snapshot, warns := range map[string]bool{good: false, "latest": true} {
			done, err := b.TryRestore(control.RestoreShare{Share: "docs@nas-a", At: snapshot, As: snapshot})
			if err != nil || strings.Contains(done.Warning, good) != warns {
				f.T.Errorf("restore %s: %q, %v", snapshot, done.Warning, err)
			}
		}
		b.Replace("nas-a", c)
		if plan, err := c.RecoveryPlan(c.Ctx(), control.Recover{}); err != nil ||
			!strings.Contains(strings.Join(plan.Warnings.Strings(), " "), good) {
			f.T.Errorf("the plan does not name %s: %+v, %v", good, plan, err)
		}
	})
}

func TestRecover_KnowsPolicyAfterFirstCopy(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.Halt() // before any periodic exchange of reports
		time.Sleep(time.Minute)
		d := f.Nodes[3]
		f.Nodes[1].Replace("nas-a", d)
		d.Check(d.RecoverAll())
		if !strings.Contains(d.MustExport(), "'everything'") {
			f.T.Errorf("configuration:\n%s", d.MustExport())
		}
	})
}

func TestRecover_WarnsOfDisabledTask(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.MustEditPolicy(control.SetPolicy{Enabled: new(false)})
		time.Sleep(time.Minute)
		a.Halt()
		time.Sleep(time.Minute)
		d := f.Nodes[3]
		f.Nodes[1].Replace("nas-a", d)
		plan, err := d.RecoveryPlan(d.Ctx(), control.Recover{})
		if err != nil || !strings.Contains(strings.Join(plan.Warnings.Strings(), "\n"), "task enable photos-nas-b") {
			f.T.Errorf("warnings: %q, %v", plan.Warnings, err)
		}
	})
}

//test:full
func TestRecover_PolicyCoversNewShares(t *testing.T) {
	meshtest.WithTree(t, true, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		a.Halt()
		time.Sleep(time.Minute)
		b.Replace("nas-a", c)
		c.Check(c.RecoverAll())
		c.NewShare("music", map[string]string{"song": "la"})
		a.Cluster.Advance(6 * time.Minute)
		b.WantFile(b.NewestPath("music@nas-c"), "song", "la")
	})
}

//test:full
func TestRecover_JoinsReplicasFromBeforeAndAfterASwap(t *testing.T) {
	for _, synced := range []bool{true, false} {
		t.Run(fmt.Sprint("synced=", synced), func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 4, func(f *meshtest.Cluster) {
				a, b, c, d := f.Nodes[0], f.Nodes[1], f.Nodes[2], f.Nodes[3]
				meshtest.PairNodes(a, b)
				meshtest.PairNodes(a, c)
				meshtest.PairNodes(b, d)
				meshtest.SmallShare(a)
				task := a.Add("photos", b, meshtest.Daily)
				time.Sleep(time.Minute)
				a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "restored"}))
				a.Move("photos", "photos-old")
				a.Move("restored", "photos")
				if synced {
					a.Trigger(task, false)
				} else {
					a.Set(task, `{"window":"22:00-23:00"}`)
					d.SetTrust(c, true) // nas-b cannot vouch for a task of another subvolume
				}
				time.Sleep(time.Minute)
				a.Write("photos", map[string]string{"new": "work"})
				a.Add("photos", c, meshtest.Daily)
				time.Sleep(time.Minute)
				a.Halt()
				time.Sleep(time.Minute)
				b.Replace("nas-a", d)
				c.Replace("nas-a", d)
				for range 2 {
					d.Check(d.RecoverAll())
					d.WantFile("photos", "new", "work")
				}
				d.Set(task, `{"window":""}`)
				d.Write("photos", map[string]string{"new": "continued"})
				for _, holder := range []*meshtest.Member{b, c} {
					d.Trigger("photos-"+holder.Name, false)
					time.Sleep(time.Minute)
					holder.WantFile(holder.NewestPath("photos@nas-d"), "new", "continued")
				}
			})
		})
	}
}

//test:full
func TestRecover_KeepsAtSignsInRelayedNames(t *testing.T) {
	meshtest.WithRelay(t, func(_ *meshtest.Cluster, a, b, c, d *meshtest.Member) {
		names := []string{"@home", "mail@work", "mail@nas-b"}
		for _, name := range names {
			a.NewShare(name, map[string]string{"name": name})
			a.Add(name, b, 60)
			time.Sleep(5 * time.Second)
			b.Add(name+"@nas-a", c, 60)
		}
		time.Sleep(2 * time.Minute)
		a.Halt()
		b.Halt()
		time.Sleep(time.Minute)
		c.Replace("nas-b", d)
		c.Replace("nas-a", d)
		d.Check(d.RecoverAll())
		for _, name := range names {
			d.WantFile(name, "name", name)
		}
	})
}

//test:full
func TestRecover_ShareWithoutATaskCanBeProtected(t *testing.T) {
	meshtest.WithRelay(t, func(_ *meshtest.Cluster, a, b, c, d *meshtest.Member) {
		a.Halt()
		b.Halt()
		time.Sleep(time.Minute)
		c.Replace("nas-a", d)
		if err := d.RecoverAll(); err == nil {
			d.T.Error("the recovery does not report that the relay was not searched")
		}
		c.Grant(d)
		d.MustProtect(control.SetPolicy{})
		d.Write("photos", map[string]string{"new": "work"})
		a.Cluster.Advance(11 * time.Minute)
		c.WantFile(c.NewestPath("photos@nas-d"), "new", "work")
	})
}

//test:full
func TestRecover_EndsAllWarningsDespiteAnArchivedTask(t *testing.T) {
	meshtest.WithTree(t, false, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		a.DeleteShares("photos/raw/2026")
		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: "photos-raw-2026-nas-b"})
		a.Check(err)
		f.Advance(6 * time.Minute)
		a.Halt()
		time.Sleep(time.Minute)
		b.Replace("nas-a", c)
		b.Restart()
		time.Sleep(time.Minute)
		c.Check(c.RecoverAll())
		time.Sleep(time.Minute)

		c.WantFile("photos/raw", "version", "/raw1")
		for _, m := range []*meshtest.Member{b, c} {
			if verdict := m.Overview().Verdict; verdict.Level != "" {
				f.T.Errorf("%s says: %s", m.Name, verdict.Text)
			}
		}
		b.WantReplicas("photos photos/raw photos/raw/2026")
	})
}

func TestRecover_NeverSubstitutesTheChosenPool(t *testing.T) {
	meshtest.WithStranger(t, func(f *meshtest.Cluster, a, b, _ *meshtest.Member) {
		a.Add("photos", b, meshtest.Daily)
		time.Sleep(time.Minute)
		a.Halt()
		b.Halt()
		b.USB = b.Cluster.NewDisk("usb")
		b.Start()
		time.Sleep(time.Minute)
		b.Replace("nas-a", b)
		recoverInto := func(pool string) error {
			return b.Recover(b.Ctx(), control.Recover{Pool: pool}, func(o control.Operation) error {
				if o.Error != nil {
					return o.Error
				}
				return nil
			})
		}
		meshtest.WantError(f.T, recoverInto("tank"), problem.CodeRunFailed, "pool tank holds its replica")
		if files, err := b.USB.Fake.Files("photos"); err == nil {
			f.T.Fatalf("the pool usb has photos with %q", files)
		}
		b.Check(recoverInto("usb"))
		if files, err := b.USB.Fake.Files("photos"); err != nil || files["one"] != "1" {
			f.T.Errorf("photos has %q, %v", files, err)
		}
	})
}
