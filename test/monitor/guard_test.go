package monitor

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// wantGuarded checks that the alarm names a snapshot in which the given number of files are good.
func wantGuarded(m *meshtest.Member, source *meshtest.Member, good int) {
	m.T.Helper()
	replicas, err := m.Replicas(m.Ctx(), control.Where{})
	m.Check(err)
	for _, snap := range m.Committed(source, "docs") {
		files, err := m.Fake.FilesOf(snap.UUID)
		m.Check(err)
		if snap.Dir == replicas[0].MassChange.Snapshot && strings.Count(fmt.Sprint(files), "good") == good {
			return
		}
	}
	m.T.Errorf("alarm %+v names no snapshot with %d good files: %s", replicas[0].MassChange, good, m.KeptBy("docs@nas-a"))
}

//test:full
func TestGuard_SlowAttackWarnsUntilAcknowledged(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		for i := 0; i < 30; i += 5 {
			b.WantCondition("guard.mass_change", false)
			b.Restart()
			a.Rewrite(i, i+5, "encrypted")
		}
		_, err := b.Acknowledge(b.Ctx(), control.Acknowledge{Shares: []string{"docs@nas-a"}, DryRun: true})
		b.Check(err)
		wantGuarded(b, a, 100)
		a.WantCondition("guard.mass_change", true)
		b.WantCondition("guard.mass_change", true)
		b.WantReplicaOf(a, "docs")
		meshtest.WantProtection("mass_change", a, b)
		a.WantCondition("share.mass_change", false) // one problem raises one alert
		a.Browse().WantText("/tasks/docs-nas-b?do=restore", "(before a mass change)")

		_, err = b.Acknowledge(b.Ctx(), control.Acknowledge{Shares: []string{"docs@nas-a"}})
		b.Check(err)
		a.Rewrite(0, 1, "edited")
		a.WantCondition("guard.mass_change", false)
		meshtest.WantProtection("safe", a, b)
		b.WantKeptBy("docs@nas-a", "nas-b: base, last | nas-b: guard baseline | nas-b: pinned")
	})
}

func TestGuard_FloodKeepsEarliestPin(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, task string) {
		for i := range 10 {
			a.Write("docs", meshtest.NumberedFiles(0, 100, fmt.Sprint(i)))
			a.Trigger(task, i%2 == 0)
			time.Sleep(5 * time.Second)
		}
		wantGuarded(b, a, 100)
		// The first four, the first beyond those, and the latest.
		b.WantKeptBy("docs@nas-a", "nas-b: base, last"+strings.Repeat(" | nas-b: pinned", 6))
	})
}

func TestGuard_CountsEachFileOnceAndCoversImports(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		for i := range 4 {
			a.Rewrite(0, 20, fmt.Sprint("good", i))
		}
		a.Rewrite(100, 300, "good")
		a.Rewrite(100, 150, "encrypted")
		b.WantCondition("guard.mass_change", false)
		a.Rewrite(150, 200, "encrypted")
		wantGuarded(b, a, 300)
	})
}

//test:race
func TestGuard_NoRetentionUntilPinIsWritten(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		b.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpWriteMeta, Err: syscall.EIO, Every: true})
		a.Rewrite(0, 100, "encrypted")
		a.Rewrite(0, 1, "ransom note")
		b.WantCondition("guard.failed", true)
		a.Halt()
		b.Crash()
		b.Fake.Heal()
		b.Start()
		time.Sleep(time.Second) // the start repeats the review
		wantGuarded(b, a, 100)
		b.WantCondition("guard.failed", false)
	})
}

func TestGuard_GrantSetsThreshold(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		allow := func(req control.AllowPool) error {
			req.Pool, req.Appliance = b.Fake.Label(), "nas-a"
			_, err := b.AllowPool(b.Ctx(), req)
			return err
		}
		meshtest.WantCode(b.T, allow(control.AllowPool{GuardPercent: 101}), problem.CodeUsage)
		b.Check(allow(control.AllowPool{Clear: []control.GrantLimit{control.GrantGuard}}))
		a.Rewrite(0, 100, "still good")
		b.WantKeptBy("docs@nas-a", "nas-b: base, last")

		b.Check(allow(control.AllowPool{GuardPercent: 1}))
		b.Check(allow(control.AllowPool{QuotaBytes: 1 << 30}))
		a.Rewrite(0, 9, "encrypted")
		b.WantCondition("guard.mass_change", false)
		a.Rewrite(9, 10, "encrypted")
		wantGuarded(b, a, 100)
	})
}

func TestSnapshots_CountsChangesBeforeAndAfterSending(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		wantChanges := func(m *meshtest.Member, share string) {
			list, err := m.Snapshots(m.Ctx(), control.ListSnapshots{Share: share})
			m.Check(err)
			want := control.Changes{Added: 3, Modified: 2, Deleted: 1, Bytes: 15}
			if got := list[0].Changes; got == nil || *got != want {
				m.T.Errorf("%s: changes are %+v, want %+v", share, got, want)
			}
		}
		b.Halt()
		a.Check(a.Fake.RemoveFile("docs", "0"))
		a.Rewrite(98, 103, "new")
		time.Sleep(2 * time.Minute)
		wantChanges(a, "docs")
		b.Start()
		time.Sleep(3 * time.Minute)
		wantChanges(b, "docs@nas-a")
	})
}

func TestGuard_ThresholdIsAppliedAndExported(t *testing.T) {
	meshtest.WithGuardedShare(t, func(_, b *meshtest.Member, _ string) {
		for _, value := range []string{"50%", "off"} {
			b.WantApplied(control.Apply{TOML: fmt.Sprintf("[[grant]]\npool = 'tank'\nappliance = 'nas-a'\nguard = %q\n", value)}, 1)
			exported := b.MustExport()
			if _, after, _ := strings.Cut(exported, "guard = "); !strings.Contains(after, value) {
				b.T.Errorf("the export lacks %s:\n%s", value, exported)
			}
			b.WantApplied(control.Apply{TOML: exported}, 0)
		}
	})
}

// rotate adds and deletes a tenth of the files of docs in each of some runs.
func rotate(m *meshtest.Member, first, runs int) {
	for run := first; run < first+runs; run++ {
		for i := 10 * run; i < 10*run+10; i++ {
			m.Check(m.Fake.RemoveFile("docs", fmt.Sprint(i)))
		}
		m.Rewrite(100+10*run, 110+10*run, "good")
	}
}

//test:full
func TestGuard_RotationStopsAlarmingOnceDeclared(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		rotate(a, 0, 4)
		b.WantCondition("guard.mass_change", true)
		_, err := b.SetGuard(b.Ctx(), control.SetGuard{Replica: "docs@nas-a", Guard: "rotating"})
		b.Check(err)
		b.LoseDatabase()
		held := len(b.Committed(a, "docs"))
		rotate(a, 4, 8)
		b.WantCondition("guard.mass_change", false)
		if now := len(b.Committed(a, "docs")); now > held {
			b.T.Errorf("the guard keeps %d snapshots, up from %d: %s", now, held, b.KeptBy("docs@nas-a"))
		}

		a.Rewrite(120, 220, "encrypted")
		b.WantCondition("guard.mass_change", true)
		wantGuarded(b, a, 100)
	})
}

func TestGuard_SettingOfOneReplicaLeavesTheOthers(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		a.NewShare("cache", meshtest.NumberedFiles(0, 100, "good"))
		a.Add("cache", b, 60)
		time.Sleep(time.Minute)
		_, err := b.SetGuard(b.Ctx(), control.SetGuard{Replica: "cache@nas-a", Guard: "off"})
		b.Check(err)
		if _, err := b.SetGuard(b.Ctx(), control.SetGuard{Replica: "docs@nas-a", Guard: "101"}); err == nil {
			b.T.Error("101% was accepted")
		}
		a.Write("cache", meshtest.NumberedFiles(0, 100, "new"))
		a.Rewrite(0, 100, "encrypted")
		time.Sleep(time.Minute)
		if alarms := b.Alarms(); len(alarms) != 1 || !strings.HasPrefix(alarms[0], "docs@") {
			b.T.Errorf("the alarms are %q, want one of docs", alarms)
		}
	})
}

//test:full
func TestAcknowledge_EndsAnIncidentOnlyOnItsTarget(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		for _, content := range []string{"good", "encrypted"} {
			a.Write("photos", meshtest.NumberedFiles(0, 50, content))
			a.Write("photos/raw", meshtest.NumberedFiles(0, 50, content))
			a.Cluster.Advance(6 * time.Minute)
		}
		wantHints := []string{
			"on nas-b: sudo btrmesh acknowledge --from nas-a",
			"sudo btrmesh snapshot diff tank:photos 20000101T000500Z", "sudo btrmesh rollback tank:photos --before-alarm",
			"sudo btrmesh acknowledge photos --from nas-a --routine  # if this is normal for it",
		}
		if hints := a.OnlyCause("guard.mass_change", 2).Hints; !slices.Equal(hints.Strings(), wantHints) {
			a.T.Errorf("the hints are %q, want %q", hints, wantHints)
		}
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		time.Sleep(time.Minute)
		if hints := a.OnlyCause("guard.mass_change", 2).Hints; !slices.Equal(hints.Strings(), wantHints[:1]) {
			a.T.Errorf("the hints after the rollback are %q, want %q", hints, wantHints[:1])
		}

		done, err := a.Acknowledge(a.Ctx(), control.Acknowledge{})
		a.Check(err)
		if len(done.Changes) != 2 || len(done.Shares) != 2 || !slices.Equal(done.Elsewhere, []string{"nas-b"}) {
			a.T.Errorf("the source acknowledged %+v", done)
		}
		a.Restart()
		time.Sleep(time.Minute)
		a.WantCondition("guard.mass_change", false)
		a.WantCondition("guard.accepted", true)
		b.WantCondition("guard.mass_change", true)
		if len(b.Alarms()) != 2 {
			b.T.Errorf("the target's alarms are %q, want both", b.Alarms())
		}

		a.Write("photos", meshtest.NumberedFiles(0, 50, "encrypted again"))
		a.Cluster.Advance(6 * time.Minute)
		a.WantCondition("guard.mass_change", true)
		_, err = b.Acknowledge(b.Ctx(), control.Acknowledge{From: "nas-a"})
		b.Check(err)
		time.Sleep(time.Minute)
		a.WantQuiet()
		b.WantQuiet()
	})
}

//test:full
func TestAcknowledge_OneHintEndsTheAlarmsAtTheEndOfARelay(t *testing.T) {
	meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(b, c)
		shares := []string{"docs", "photos"}
		for _, share := range shares {
			a.NewShare(share, meshtest.NumberedFiles(0, 50, "good"))
			a.Add(share, b, 60)
			time.Sleep(5 * time.Second)
			b.Add(share+"@nas-a", c, 60)
		}
		time.Sleep(2 * time.Minute)
		for _, share := range shares {
			a.Write(share, meshtest.NumberedFiles(0, 50, "encrypted"))
		}
		time.Sleep(3 * time.Minute)

		const acknowledgeAll = "sudo btrmesh acknowledge --from nas-b"
		hints := func() []string {
			causes := c.Overview().Causes
			i := slices.IndexFunc(causes, func(cause control.Cause) bool {
				return cause.ID == control.CauseID{Code: "guard.mass_change", Subject: "nas-b"}
			})
			if i < 0 {
				t.Fatalf("the causes are %+v, want the mass change", causes)
			}
			return causes[i].Hints.Strings()
		}
		for i, share := range shares {
			got := slices.DeleteFunc(hints(), func(hint string) bool { return strings.Contains(hint, "--routine") })
			answer, diff := 0, 1
			if i > 0 { // a rollback has shown that the change was not wanted
				answer, diff = len(got)-1, 0
			}
			showsRemedies := strings.Contains(got[diff], "snapshot diff") && strings.Contains(got[diff+1], "restore")
			if !showsRemedies || slices.Index(got, acknowledgeAll) != answer {
				t.Errorf("before the rollback of %s the hints are %q, want the changes, restores, and %q at %d", share, got, acknowledgeAll, answer)
			}
			a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{share}, BeforeAlarm: true}))
			time.Sleep(3 * time.Minute)
		}
		if got := hints(); !slices.Equal(got, []string{acknowledgeAll}) {
			t.Errorf("the hints after the rollbacks are %q, want only %q", got, acknowledgeAll)
		}

		_, err := c.Acknowledge(c.Ctx(), control.Acknowledge{From: "nas-b"})
		c.Check(err)
		time.Sleep(time.Minute)
		c.WantCondition("guard.mass_change", false)
	})
}

//test:full
func TestGuard_RestoredShareRaisesAnAlarmOnlyIfItLacksThePinnedFiles(t *testing.T) {
	for content, wantAlarms := range map[string]int{"good": 1, "encrypted again": 2} {
		t.Run(content, func(t *testing.T) {
			meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				a.NewShare("docs", meshtest.NumberedFiles(0, 50, "good"))
				a.Cluster.Advance(11 * time.Minute)
				good := a.Shown("docs-nas-b").Base
				a.Write("docs", meshtest.NumberedFiles(0, 50, "encrypted"))
				a.Cluster.Advance(11 * time.Minute)

				a.Check(a.RestoreAs(control.RestoreShare{Share: "docs-nas-b", At: good, As: "restored"}))
				a.Write("restored", meshtest.NumberedFiles(0, 50, content))
				a.Move("docs", "docs.old")
				a.Move("restored", "docs")
				a.Cluster.Advance(11 * time.Minute)
				b.WantExactly(b.NewestPath("docs@nas-a"), meshtest.NumberedFiles(0, 50, content))
				if alarms := b.Alarms(); len(alarms) != wantAlarms {
					a.T.Errorf("the alarms are %q, want %d", alarms, wantAlarms)
				}
				a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"docs"}, BeforeAlarm: true}))
				a.WantExactly("docs", meshtest.NumberedFiles(0, 50, "good"))
			})
		})
	}
}

func TestGuard_SwapWithARestoredShareReversesTheAlarm(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.NewShare("docs", meshtest.NumberedFiles(0, 50, "good"))
		a.Cluster.Advance(11 * time.Minute)
		good := a.Shown("docs-nas-b").Base
		a.Write("docs", meshtest.NumberedFiles(0, 50, "encrypted"))
		a.Cluster.Advance(11 * time.Minute)
		a.Check(a.RestoreAs(control.RestoreShare{Share: "docs-nas-b", At: good, As: "restored"}))
		a.Move("docs", "docs.old")
		a.Move("restored", "docs")
		a.Write("docs", map[string]string{"work": "new"})
		a.Cluster.Advance(11 * time.Minute)

		for _, m := range []*meshtest.Member{a, b} {
			m.WantMention("have since been rolled back")
			if warnings := fmt.Sprint(m.Overview().Warnings); strings.Contains(warnings, "--before-alarm") {
				a.T.Errorf("%s still suggests a rollback: %s", m.Name, warnings)
			}
		}
		a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"docs"}, BeforeAlarm: true}))
		a.WantFile("docs", "work", "new")
	})
}

func TestGuard_SwapReversesTheAlarmOfANestedSubvolume(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.NewShare("docs", map[string]string{"one": "good"})
		a.NewShare("docs/scans", meshtest.NumberedFiles(0, 50, "good"))
		a.Cluster.Advance(11 * time.Minute)
		good := a.Shown("docs-nas-b").Base
		a.Write("docs/scans", meshtest.NumberedFiles(0, 50, "encrypted"))
		a.Cluster.Advance(11 * time.Minute)
		a.WantMention("--before-alarm")
		a.Check(a.RestoreAs(control.RestoreShare{Share: "docs-nas-b", At: good, As: "restored"}))
		a.Move("docs", "docs.old")
		a.Move("restored", "docs")
		a.Write("docs/scans", map[string]string{"work": "new"})
		a.Cluster.Advance(11 * time.Minute)

		for _, m := range []*meshtest.Member{a, b} {
			if warnings := fmt.Sprint(m.Overview().Warnings); strings.Contains(warnings, "--before-alarm") {
				a.T.Errorf("%s still suggests a rollback: %s", m.Name, warnings)
			}
		}
		a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"docs"}, BeforeAlarm: true}))
		a.WantFile("docs/scans", "work", "new")
	})
}

func TestAcknowledge_DryRunReportsTheAlarmAsRaised(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		for _, content := range []string{"good", "encrypted"} {
			a.Write("photos", meshtest.NumberedFiles(0, 50, content))
			a.Cluster.Advance(6 * time.Minute)
		}
		for _, dry := range []bool{true, false} {
			done, err := b.Acknowledge(b.Ctx(), control.Acknowledge{DryRun: dry})
			b.Check(err)
			if pin := done.Changes[0].Pin; pin.Alarm != dry {
				b.T.Errorf("with dry run %v, the pin is %+v", dry, pin)
			}
		}
	})
}

func TestAcknowledge_IsNotTheFirstHintWhileAShareAwaitsItsRollback(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		shares := []string{"docs", "photos"}
		for _, share := range shares {
			a.NewShare(share, meshtest.NumberedFiles(0, 50, "good"))
			a.Add(share, b, 60)
		}
		time.Sleep(2 * time.Minute)
		for _, share := range shares {
			a.Write(share, meshtest.NumberedFiles(0, 50, "encrypted"))
		}
		time.Sleep(3 * time.Minute)
		a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"docs"}, BeforeAlarm: true}))
		time.Sleep(3 * time.Minute)

		causes := b.Overview().Causes
		i := slices.IndexFunc(causes, func(c control.Cause) bool { return c.Code == "guard.mass_change" })
		if i < 0 || !strings.Contains(causes[i].Hints[0].String(), "diff photos") ||
			!strings.Contains(causes[i].Hints[1].String(), "rollback tank:photos ") {
			t.Fatalf("the causes are %+v, want a mass change whose first hints show and roll back photos", causes)
		}
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.WantExactly("photos", meshtest.NumberedFiles(0, 50, "good"))
	})
}

func TestGuard_ResumesWhenItsDiskIsBack(t *testing.T) {
	meshtest.WithGuardedShare(t, func(a, b *meshtest.Member, _ string) {
		b.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpWriteMeta, Err: syscall.EIO, Every: true})
		a.Rewrite(0, 100, "encrypted")
		b.WantCondition("guard.failed", true)
		a.Halt()
		b.Volume.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		b.WantCondition("guard.failed", false)
		b.Fake.Heal()
		b.Volume.Unmount(nil)
		time.Sleep(2 * time.Minute)
		wantGuarded(b, a, 100)
	})
}
