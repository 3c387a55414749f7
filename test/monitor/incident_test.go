package monitor

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// trySync runs sync, which fails while every place is away.
func trySync(m *meshtest.Member) {
	m.Check(m.Sync(m.Ctx(), control.SyncShares{}, func(control.Sync) error { return nil }))
}

func wantAlarms(m *meshtest.Member, count int) {
	m.T.Helper()
	if alarms := m.Alarms(); len(alarms) != count {
		m.T.Fatalf("%s shows the alarms %q, want %d", m.Name, alarms, count)
	}
}

func acknowledge(m *meshtest.Member, wantShares ...string) {
	m.T.Helper()
	done, err := m.Acknowledge(m.Ctx(), control.Acknowledge{})
	m.Check(err)
	if !slices.Equal(done.Shares, wantShares) {
		m.T.Errorf("%s acknowledged %q, want %q", m.Name, done.Shares, wantShares)
	}
}

//test:full
func TestIncident_DiskIsUnplugged(t *testing.T) {
	for name, setup := range map[string]meshtest.DiskSetup{"local": {Found: true}, "remote": {Remote: true, Found: true}} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithDisks(t, setup, func(r *meshtest.Rotation) {
				a := r.A
				a.Write("photos", meshtest.NumberedFiles(0, 20, "good"))
				trySync(a)
				r.Usb1.Unmount(fs.ErrNotExist)
				time.Sleep(time.Minute)
				a.Write("photos", meshtest.NumberedFiles(0, 20, "encrypted"))
				trySync(a)
				wantAlarms(a, 1)
				a.Browse().WantText("/", "20 files in photos were deleted or rewritten")
				time.Sleep(2 * time.Minute)
				if !a.Alerted("guard.mass_change") {
					a.T.Error("no alert was sent")
				}
				a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
				a.WantFile("photos", "7", "good")
				acknowledge(a, "photos")

				r.PlugIn(r.Usb1)
				time.Sleep(6 * time.Minute)
				wantAlarms(a, 0)
				a.Write("photos", meshtest.NumberedFiles(0, 20, "encrypted again"))
				trySync(a)
				wantAlarms(a, 1)
				acknowledge(a, "photos")
			})
		})
	}
}

//test:full
func TestIncident_IsAcknowledgedWhileTheAlarmedDiskIsAway(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{Found: true}, func(r *meshtest.Rotation) {
		a := r.A
		for _, version := range []string{"good", "encrypted"} {
			a.Write("photos", meshtest.NumberedFiles(0, 20, version))
			trySync(a)
			time.Sleep(time.Minute)
		}
		r.Usb1.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		wantAlarms(a, 1)
		acknowledge(a, "photos")
		wantAlarms(a, 0)

		r.PlugIn(r.Usb1)
		wantAlarms(a, 0)
		time.Sleep(10 * time.Minute)
		acknowledge(a) // the disk has no alarm left
	})
}

func TestIncident_SlowAttackWhilePeerIsOff(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		time.Sleep(time.Minute)
		b.Halt()
		time.Sleep(time.Minute)
		for i := 0; i < 30; i += 10 {
			wantAlarms(a, 0)
			a.Restart()
			a.Rewrite(i, i+10, "encrypted")
		}
		trySync(a)
		wantAlarms(a, 1)
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.WantExactly("docs", meshtest.NumberedFiles(0, 100, "good"))
		time.Sleep(3 * time.Minute)
		wantAlarms(a, 1)
		a.WantMention("have since been rolled back")
	})
}

func TestIncident_LocalOnly(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		good := meshtest.NumberedFiles(0, 20, "good")
		a.NewShare("docs", good)
		a.AddWith(control.AddTask{Share: "docs", LocalOnly: true, EverySeconds: 3600})
		time.Sleep(time.Minute)
		a.Write("docs", meshtest.NumberedFiles(0, 20, "an accident"))
		a.RollBack("docs", "latest")
		a.WantSynced()
		wantAlarms(a, 0)

		a.Rewrite(0, 20, "encrypted")
		a.WantSynced()
		wantAlarms(a, 1)
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.WantExactly("docs", good)
		acknowledge(a, "docs")
		a.WantSynced()
		wantAlarms(a, 0)
	})
}

func TestIncident_FloodKeepsEarliestPinsOnSource(t *testing.T) {
	withOutage(t, "1", func(a, _ *meshtest.Member) {
		for i := range 9 {
			a.Rewrite(0, 100, fmt.Sprint("encrypted ", i))
		}
		wantAlarms(a, 6) // the first four, the first beyond those, and the latest
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.WantFile("docs", "thesis", "new work")
	})
}

func TestIncident_NoThinningUntilPinIsWritten(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		b.Halt()
		time.Sleep(2 * time.Minute)
		a.Rewrite(100, 101, "new work")
		a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpWriteMeta, Err: syscall.EIO, Every: true})
		a.Rewrite(0, 101, "encrypted")
		a.Rewrite(0, 1, "ransom note")
		a.WantCondition("guard.failed", true)
		a.Fake.Heal()
		time.Sleep(3 * time.Minute)
		a.WantCondition("guard.failed", false)
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.WantFile("docs", "100", "new work")
	})
}

func TestIncident_SourceKeepsTheExceptionOfAPlaceThatIsOff(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		_, err := b.SetGuard(b.Ctx(), control.SetGuard{Replica: "docs@nas-a", Guard: "80"})
		b.Check(err)
		a.Write("docs", meshtest.NumberedFiles(0, 50, "edited"))
		a.WantSynced()
		b.Halt()
		a.Restart()
		a.Write("docs", meshtest.NumberedFiles(0, 50, "edited again"))
		trySync(a)
		wantAlarms(a, 0)
		a.Write("docs", meshtest.NumberedFiles(0, 100, "encrypted"))
		trySync(a)
		wantAlarms(a, 1)
	})
}

//test:full
func TestIncident_IsOneWarningThatTheTargetsCanEnd(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		a := m.A
		a.NewShare("docs", meshtest.NumberedFiles(0, 20, "good"))
		a.Add("docs", m.B, 60)
		a.Add("docs", m.C, 3600)
		time.Sleep(time.Minute)
		a.Rewrite(20, 25, "good")
		time.Sleep(time.Minute)
		a.Write("docs", meshtest.NumberedFiles(0, 25, "encrypted"))
		a.WantSynced()
		wantAlarms(a, 1)
		time.Sleep(time.Minute)
		wantAlarms(a, 1)
		acknowledge(m.B, "docs@nas-a")
		time.Sleep(2 * time.Minute)
		wantAlarms(a, 1)
		acknowledge(m.C, "docs@nas-a")
		time.Sleep(time.Second)
		meshtest.WantProtection("safe", a, m.B, m.C)
		acknowledge(a)
	})
}

//test:full
func TestIncident_PlanOffersSmallShare(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		for share, files := range map[string]int{"docs": 20, "videos": 9, "notes": 9} {
			a.NewShare(share, meshtest.NumberedFiles(0, files, "good"))
		}
		a.Cluster.Advance(11 * time.Minute)
		good := a.Shown("videos-nas-b").Base
		for share, files := range map[string]int{"docs": 20, "videos": 9, "notes": 2} {
			a.Write(share, meshtest.NumberedFiles(0, files, "encrypted"))
		}
		a.Cluster.Advance(6 * time.Minute)
		plan := control.Rollback{BeforeAlarm: true, DryRun: true}
		offers := a.Succeeds(a.TryRollback(plan)).Warnings
		if len(offers) != 1 || !strings.HasSuffix(offers[0].String(), "sudo btrmesh rollback tank:videos --to "+good) {
			a.T.Fatalf("the plan offers %q, want snapshot %s of videos", offers, good)
		}
		a.Browse().WantText("/?do=rollback&state=alarm", "videos, 9 of 9 files were also deleted or rewritten")
		a.Browse().WantText("/?do=rollback&state=alarm", "Roll back to it…")
		a.RollBack("tank:videos", good)
		a.WantExactly("videos", meshtest.NumberedFiles(0, 9, "good"))
		if offers := a.Succeeds(a.TryRollback(plan)).Warnings; len(offers) > 0 {
			a.T.Errorf("the plan still offers %q", offers)
		}
	})
}
