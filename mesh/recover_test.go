package mesh

import (
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
	"btrmesh/stream/wire"
)

func (m *member) replace(lost string, successor *member) {
	m.t.Helper()
	_, err := m.ReplaceAppliance(m.ctx(), control.ReplaceAppliance{Appliance: lost, Successor: successor.name})
	m.check(err)
}

func (m *member) recoverAll() error {
	return m.Recover(m.ctx(), control.Recover{}, func(o control.Operation) error {
		if o.Error != nil {
			return o.Error
		}
		return nil
	})
}

// withLostSource loses nas-a after it has sent version 2 to nas-c, but only version 1 to nas-b.
func withLostSource(t *testing.T, test func(f *cluster, b, c, d *member)) {
	t.Helper()
	withPolicy(t, func(f *cluster, a *member) {
		a.newBigShare("music")
		a.editEachMinute(1, 1)
		a.set("photos-nas-b", `{"every_seconds":7200,"limit_bytes_per_second":1000000}`)
		a.editEachMinute(2, 2)
		_, err := f.nodes[1].ReplaceAppliance(a.ctx(), control.ReplaceAppliance{Appliance: "nas-a", Successor: "nas-d"})
		wantCode(f.t, err, control.CodeUsage)
		a.halt()
		time.Sleep(time.Minute)
		test(f, f.nodes[1], f.nodes[2], f.nodes[3])
	})
}

func TestRecover_UsesBestCopyAndContinuesAllReplicas(t *testing.T) {
	withLostSource(t, func(f *cluster, b, c, d *member) {
		if plan, err := d.RecoveryPlan(d.ctx(), control.Recover{}); err != nil || len(plan.Shares) > 0 {
			f.t.Fatalf("without authorisation: %+v, %v", plan, err)
		}
		b.replace("nas-a", d)
		c.replace("nas-a", d)
		b.wantMention("on nas-d: sudo btrmesh recover")
		d.check(d.recoverAll())
		d.wantFile("photos", "diary", "2")
		time.Sleep(10 * time.Second)
		d.wantHistory("photos-nas-b", "1 incremental ok")
		d.wantHistory("photos-nas-c", "1 incremental ok")
		b.wantVersions(d, "- 1 2")
		if got := d.shown("photos-nas-b"); got.LimitBytesPerSecond != 1e6 || !strings.Contains(d.export(), "'everything'") {
			f.t.Errorf("task %+v, configuration:\n%s", got, d.export())
		}
		if plan, err := d.RecoveryPlan(d.ctx(), control.Recover{}); err != nil || len(plan.Shares) > 0 {
			f.t.Errorf("afterwards: %+v, %v", plan, err)
		}
	})
}

func TestRecover_ContinuesAfterFailuresAndOverwritesNothing(t *testing.T) {
	withLostSource(t, func(f *cluster, b, c, d *member) {
		c.replace("nas-a", d)
		d.newShare("photos", map[string]string{"mine": "1"})
		wantCode(f.t, d.recoverAll(), control.CodeRunFailed)
		d.wantFile("photos", "mine", "1")
		d.check(d.fake.RenameShare("photos", "other"))

		d.fake.Inject(fault(btrfstest.OpHoldSnapshot)) // after the share was created
		wantCode(f.t, d.recoverAll(), control.CodeRunFailed)
		d.crash()
		d.start()
		d.check(d.recoverAll())
		d.wantFile("photos", "diary", "2")

		b.replace("nas-a", d)
		d.check(d.recoverAll())
		d.setTrust(b, true) // the share is live by now
		time.Sleep(time.Minute)
		d.wantHistory("photos-nas-b", "1 incremental ok")
		b.wantReplicaOf(d, "photos")
	})
}

func TestPromote_ContinuesIncrementallyToSecondTarget(t *testing.T) {
	withLostSource(t, func(_ *cluster, b, c, _ *member) {
		c.promote("photos@nas-a")
		b.grant(c)
		task := c.add("photos", b, 60)
		time.Sleep(10 * time.Second)
		c.wantHistory(task, "1 incremental ok")
		b.wantReplicaOf(c, "photos")
	})
}

func TestOffer_CannotBuildOnAnotherMembersReplica(t *testing.T) {
	withLostSource(t, func(f *cluster, b, _, d *member) {
		known := b.committed(f.nodes[0], "photos")[0].Snapshot
		b.remove(f.nodes[0])
		b.grant(d)
		out, have, leave, err := d.offer(d.ctx(), b.identity.ID(), wire.Offer{Task: "t", Run: 1, Share: "x", Pool: "tank", Known: []btrfs.UUID{known}})
		d.check(err)
		out.Close()
		leave()
		if len(have.Own) > 0 {
			f.t.Error("the target offers a snapshot that the source may not read")
		}
	})
}

func TestRecover_WarnsOfMassChange(t *testing.T) {
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(b, c)
		a.newShare("docs", numberedFiles(0, 20, "good"))
		a.add("docs", b, 60)
		time.Sleep(5 * time.Second)
		a.rewrite(0, 20, "encrypted")
		good := b.committed(a, "docs")[0].Dir
		a.halt()
		time.Sleep(time.Minute)

		for snapshot, warns := range map[string]bool{good: false, "latest": true} {
			done, err := b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: "docs@nas-a", Snapshot: snapshot, As: snapshot})
			if err != nil || strings.Contains(done.Warning, good) != warns {
				f.t.Errorf("restore %s: %q, %v", snapshot, done.Warning, err)
			}
		}
		b.replace("nas-a", c)
		if plan, err := c.RecoveryPlan(c.ctx(), control.Recover{}); err != nil || !strings.Contains(strings.Join(plan.Warnings, " "), good) {
			f.t.Errorf("the plan does not name %s: %+v, %v", good, plan, err)
		}
	})
}

func TestRecover_KnowsPolicyAfterFirstCopy(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		a.halt() // before any periodic exchange of reports
		time.Sleep(time.Minute)
		d := f.nodes[3]
		f.nodes[1].replace("nas-a", d)
		d.check(d.recoverAll())
		if !strings.Contains(d.export(), "'everything'") {
			f.t.Errorf("configuration:\n%s", d.export())
		}
	})
}

func TestRecover_WarnsOfDisabledTask(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		a.editPolicy(control.SetPolicy{Enabled: new(false)})
		time.Sleep(time.Minute)
		a.halt()
		time.Sleep(time.Minute)
		d := f.nodes[3]
		f.nodes[1].replace("nas-a", d)
		plan, err := d.RecoveryPlan(d.ctx(), control.Recover{})
		if err != nil || !strings.Contains(strings.Join(plan.Warnings, "\n"), "task enable photos-nas-b") {
			f.t.Errorf("warnings: %q, %v", plan.Warnings, err)
		}
	})
}
