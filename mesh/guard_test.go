package mesh

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// withGuardedShare replicates the share docs with 100 files, keeping one snapshot on each side.
func withGuardedShare(t *testing.T, test func(a, b *member, task string)) {
	t.Helper()
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("docs", numberedFiles(0, 100, "good"))
		task := a.add("docs", b, 60)
		a.set(task, `{"keep_source":1,"keep_target":"1"}`)
		time.Sleep(5 * time.Second)
		test(a, b, task)
	})
}

func numberedFiles(from, to int, content string) map[string]string {
	files := map[string]string{}
	for i := from; i < to; i++ {
		files[fmt.Sprint(i)] = content
	}
	return files
}

// rewrite writes a range of files and waits for the next run.
func (m *member) rewrite(from, to int, content string) {
	m.write("docs", numberedFiles(from, to, content))
	time.Sleep(time.Minute)
}

func (m *member) wantCondition(code string, want bool) {
	m.t.Helper()
	warnings := m.overview().Warnings
	if slices.ContainsFunc(warnings, func(c control.Condition) bool { return c.Code == code }) != want {
		m.t.Errorf("want %s to be %v, got %+v", code, want, warnings)
	}
}

// wantGuarded checks that the alarm names a snapshot in which the given number of files are good.
func (m *member) wantGuarded(source *member, good int) {
	m.t.Helper()
	replicas, err := m.Replicas(m.ctx(), control.Where{})
	m.check(err)
	for _, snap := range m.committed(source, "docs") {
		files, err := m.fake.FilesOf(snap.UUID)
		m.check(err)
		if snap.Dir == replicas[0].MassChange.Snapshot && strings.Count(fmt.Sprint(files), "good") == good {
			return
		}
	}
	m.t.Errorf("alarm %+v names no snapshot with %d good files: %s", replicas[0].MassChange, good, m.keptBy("docs@nas-a"))
}

func TestGuard_SlowAttackWarnsUntilAcknowledged(t *testing.T) {
	withGuardedShare(t, func(a, b *member, _ string) {
		for i := 0; i < 30; i += 5 {
			b.wantCondition("guard.mass_change", false)
			b.restart()
			a.rewrite(i, i+5, "encrypted")
		}
		_, err := b.AcknowledgeReplica(b.ctx(), control.AcknowledgeReplica{Replica: "docs@nas-a", Dry: control.Dry{DryRun: true}})
		b.check(err)
		b.wantGuarded(a, 100)
		a.wantCondition("guard.mass_change", true)
		b.wantCondition("guard.mass_change", true)
		b.wantReplicaOf(a, "docs")
		wantProtection("mass_change", a, b)
		a.wantCondition("share.mass_change", false) // one problem raises one alert
		a.browse().wantText("/tasks/docs-nas-b?do=restore-task", "(before a mass change)")

		_, err = b.AcknowledgeReplica(b.ctx(), control.AcknowledgeReplica{Replica: "docs@nas-a"})
		b.check(err)
		a.rewrite(0, 1, "edited")
		a.wantCondition("guard.mass_change", false)
		wantProtection("safe", a, b)
		b.wantKeptBy("docs@nas-a", "nas-b: base, last | nas-b: guard baseline | nas-b: pinned")
	})
}

func TestGuard_FloodKeepsEarliestPin(t *testing.T) {
	withGuardedShare(t, func(a, b *member, task string) {
		for i := range 10 {
			a.write("docs", numberedFiles(0, 100, fmt.Sprint(i)))
			a.trigger(task, i%2 == 0)
			time.Sleep(5 * time.Second)
		}
		b.wantGuarded(a, 100)
		b.wantKeptBy("docs@nas-a", "nas-b: base, last"+strings.Repeat(" | nas-b: pinned", 4))
	})
}

func TestGuard_CountsEachFileOnceAndCoversImports(t *testing.T) {
	withGuardedShare(t, func(a, b *member, _ string) {
		for i := range 4 {
			a.rewrite(0, 20, fmt.Sprint("good", i))
		}
		a.rewrite(100, 300, "good")
		a.rewrite(100, 150, "encrypted")
		b.wantCondition("guard.mass_change", false)
		a.rewrite(150, 200, "encrypted")
		b.wantGuarded(a, 300)
	})
}

func TestGuard_NoRetentionUntilPinIsWritten(t *testing.T) {
	withGuardedShare(t, func(a, b *member, _ string) {
		b.fake.Inject(btrfstest.Fault{Op: btrfstest.OpWriteMeta, Err: syscall.EIO, Every: true})
		a.rewrite(0, 100, "encrypted")
		a.rewrite(0, 1, "ransom note")
		b.wantCondition("guard.failed", true)
		a.halt()
		b.crash()
		b.fake.Heal()
		b.start()
		time.Sleep(2 * time.Minute)
		b.wantGuarded(a, 100)
		b.wantCondition("guard.failed", false)
	})
}

func TestGuard_GrantSetsThreshold(t *testing.T) {
	withGuardedShare(t, func(a, b *member, _ string) {
		allow := func(req control.AllowPool) error {
			req.Pool, req.Appliance = b.fake.Label(), "nas-a"
			_, err := b.AllowPool(b.ctx(), req)
			return err
		}
		wantCode(b.t, allow(control.AllowPool{GuardPercent: 101}), control.CodeUsage)
		b.check(allow(control.AllowPool{Clear: []control.GrantLimit{control.GrantGuard}}))
		a.rewrite(0, 100, "still good")
		b.wantKeptBy("docs@nas-a", "nas-b: base, last")

		b.check(allow(control.AllowPool{GuardPercent: 1}))
		b.check(allow(control.AllowPool{QuotaBytes: 1 << 30}))
		a.rewrite(0, 9, "encrypted")
		b.wantCondition("guard.mass_change", false)
		a.rewrite(9, 10, "encrypted")
		b.wantGuarded(a, 100)
	})
}

func TestSnapshots_CountsChangesBeforeAndAfterSending(t *testing.T) {
	withGuardedShare(t, func(a, b *member, _ string) {
		wantChanges := func(m *member, share string) {
			list, err := m.Snapshots(m.ctx(), control.ListSnapshots{Share: share})
			m.check(err)
			want := control.Changes{Added: 3, Modified: 2, Deleted: 1, Bytes: 15}
			if got := list[0].Changes; got == nil || *got != want {
				m.t.Errorf("%s: changes are %+v, want %+v", share, got, want)
			}
		}
		b.halt()
		a.check(a.fake.RemoveFile("docs", "0"))
		a.rewrite(98, 103, "new")
		time.Sleep(2 * time.Minute)
		wantChanges(a, "docs")
		b.start()
		time.Sleep(3 * time.Minute)
		wantChanges(b, "docs@nas-a")
	})
}

func TestGuard_ThresholdIsAppliedAndExported(t *testing.T) {
	withGuardedShare(t, func(_, b *member, _ string) {
		for _, value := range []string{"50%", "off"} {
			b.wantApplied(control.Apply{TOML: fmt.Sprintf("[[grant]]\npool = 'tank'\nappliance = 'nas-a'\nguard = %q\n", value)}, 1)
			exported := b.export()
			if _, after, _ := strings.Cut(exported, "guard = "); !strings.Contains(after, value) {
				b.t.Errorf("the export lacks %s:\n%s", value, exported)
			}
			b.wantApplied(control.Apply{TOML: exported}, 0)
		}
	})
}

// rotate adds and deletes a tenth of the files of docs in each of some runs.
func (m *member) rotate(first, runs int) {
	for run := first; run < first+runs; run++ {
		for i := 10 * run; i < 10*run+10; i++ {
			m.check(m.fake.RemoveFile("docs", fmt.Sprint(i)))
		}
		m.rewrite(100+10*run, 110+10*run, "good")
	}
}

func TestGuard_RotationStopsAlarmingOnceDeclared(t *testing.T) {
	withGuardedShare(t, func(a, b *member, _ string) {
		a.rotate(0, 4)
		b.wantCondition("guard.mass_change", true)
		_, err := b.SetGuard(b.ctx(), control.SetGuard{Replica: "docs@nas-a", Guard: "rotating"})
		b.check(err)
		b.loseDatabase()
		held := len(b.committed(a, "docs"))
		a.rotate(4, 8)
		b.wantCondition("guard.mass_change", false)
		if now := len(b.committed(a, "docs")); now > held {
			b.t.Errorf("the guard keeps %d snapshots, up from %d: %s", now, held, b.keptBy("docs@nas-a"))
		}

		a.rewrite(120, 220, "encrypted")
		b.wantCondition("guard.mass_change", true)
		b.wantGuarded(a, 100)
	})
}

func TestGuard_SettingOfOneReplicaLeavesTheOthers(t *testing.T) {
	withGuardedShare(t, func(a, b *member, _ string) {
		a.newShare("cache", numberedFiles(0, 100, "good"))
		a.add("cache", b, 60)
		time.Sleep(time.Minute)
		_, err := b.SetGuard(b.ctx(), control.SetGuard{Replica: "cache@nas-a", Guard: "off"})
		b.check(err)
		if _, err := b.SetGuard(b.ctx(), control.SetGuard{Replica: "docs@nas-a", Guard: "101"}); err == nil {
			b.t.Error("101% was accepted")
		}
		a.write("cache", numberedFiles(0, 100, "new"))
		a.rewrite(0, 100, "encrypted")
		time.Sleep(time.Minute)
		if alarms := b.alarms(); len(alarms) != 1 || !strings.HasPrefix(alarms[0], "docs@") {
			b.t.Errorf("the alarms are %q, want one of docs", alarms)
		}
	})
}

func TestAcknowledge_EndsAnIncidentOnlyOnItsTarget(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		for _, content := range []string{"good", "encrypted"} {
			a.write("photos", numberedFiles(0, 50, content))
			a.write("photos/raw", numberedFiles(0, 50, content))
			time.Sleep(6 * time.Minute)
		}
		wantHints := []string{"sudo btrmesh rollback --before-alarm", "on nas-b: sudo btrmesh acknowledge --from nas-a"}
		if hints := a.onlyCause("guard.mass_change", 2).Hints; !slices.Equal(hints, wantHints) {
			a.t.Errorf("the hints are %q, want %q", hints, wantHints)
		}
		a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true}))
		time.Sleep(time.Minute)
		if hints := a.onlyCause("guard.mass_change", 2).Hints; !slices.Equal(hints, wantHints[1:]) {
			a.t.Errorf("the hints after the rollback are %q, want %q", hints, wantHints[1:])
		}

		done, err := a.Acknowledge(a.ctx(), control.Acknowledge{})
		a.check(err)
		if len(done.Changes) > 0 || !slices.Equal(done.Elsewhere, []string{"nas-b"}) {
			a.t.Errorf("the source acknowledged %+v", done)
		}
		a.restart()
		time.Sleep(time.Minute)
		a.wantCondition("guard.mass_change", false)
		a.wantCondition("guard.accepted", true)
		b.wantCondition("guard.mass_change", true)
		if len(b.alarms()) != 2 {
			b.t.Errorf("the target's alarms are %q, want both", b.alarms())
		}

		a.write("photos", numberedFiles(0, 50, "encrypted again"))
		time.Sleep(6 * time.Minute)
		a.wantCondition("guard.mass_change", true)
		_, err = b.Acknowledge(b.ctx(), control.Acknowledge{From: "nas-a"})
		b.check(err)
		time.Sleep(time.Minute)
		a.wantQuiet()
		b.wantQuiet()
	})
}

func TestGuard_RestoredShareRaisesAnAlarmOnlyIfItLacksThePinnedFiles(t *testing.T) {
	for content, wantAlarms := range map[string]int{"good": 1, "encrypted again": 2} {
		t.Run(content, func(t *testing.T) {
			withProtectedTree(t, func(_ *cluster, a, b *member) {
				a.newShare("docs", numberedFiles(0, 50, "good"))
				time.Sleep(11 * time.Minute)
				good := a.shown("docs-nas-b").Base
				a.write("docs", numberedFiles(0, 50, "encrypted"))
				time.Sleep(11 * time.Minute)

				a.check(a.restoreFromTask(control.RestoreTask{Task: "docs-nas-b", Snapshot: good, As: "restored"}))
				a.write("restored", numberedFiles(0, 50, content))
				a.move("docs", "docs.old")
				a.move("restored", "docs")
				time.Sleep(11 * time.Minute)
				b.wantExactly(b.newestPath("docs@nas-a"), numberedFiles(0, 50, content))
				if alarms := b.alarms(); len(alarms) != wantAlarms {
					a.t.Errorf("the alarms are %q, want %d", alarms, wantAlarms)
				}
				a.succeeds(a.tryRollback(control.Rollback{Shares: []string{"docs"}, BeforeAlarm: true}))
				a.wantExactly("docs", numberedFiles(0, 50, "good"))
			})
		})
	}
}

func TestGuard_SwapWithARestoredShareReversesTheAlarm(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		a.newShare("docs", numberedFiles(0, 50, "good"))
		time.Sleep(11 * time.Minute)
		good := a.shown("docs-nas-b").Base
		a.write("docs", numberedFiles(0, 50, "encrypted"))
		time.Sleep(11 * time.Minute)
		a.check(a.restoreFromTask(control.RestoreTask{Task: "docs-nas-b", Snapshot: good, As: "restored"}))
		a.move("docs", "docs.old")
		a.move("restored", "docs")
		a.write("docs", map[string]string{"work": "new"})
		time.Sleep(11 * time.Minute)

		for _, m := range []*member{a, b} {
			m.wantMention("have since been rolled back")
			if warnings := fmt.Sprint(m.overview().Warnings); strings.Contains(warnings, "--before-alarm") {
				a.t.Errorf("%s still suggests a rollback: %s", m.name, warnings)
			}
		}
		a.succeeds(a.tryRollback(control.Rollback{Shares: []string{"docs"}, BeforeAlarm: true}))
		a.wantFile("docs", "work", "new")
	})
}

func TestGuard_SwapReversesTheAlarmOfANestedSubvolume(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		a.newShare("docs", map[string]string{"one": "good"})
		a.newShare("docs/scans", numberedFiles(0, 50, "good"))
		time.Sleep(11 * time.Minute)
		good := a.shown("docs-nas-b").Base
		a.write("docs/scans", numberedFiles(0, 50, "encrypted"))
		time.Sleep(11 * time.Minute)
		a.wantMention("--before-alarm")
		a.check(a.restoreFromTask(control.RestoreTask{Task: "docs-nas-b", Snapshot: good, As: "restored"}))
		a.move("docs", "docs.old")
		a.move("restored", "docs")
		a.write("docs/scans", map[string]string{"work": "new"})
		time.Sleep(11 * time.Minute)

		for _, m := range []*member{a, b} {
			if warnings := fmt.Sprint(m.overview().Warnings); strings.Contains(warnings, "--before-alarm") {
				a.t.Errorf("%s still suggests a rollback: %s", m.name, warnings)
			}
		}
		a.succeeds(a.tryRollback(control.Rollback{Shares: []string{"docs"}, BeforeAlarm: true}))
		a.wantFile("docs/scans", "work", "new")
	})
}

func TestAcknowledge_DryRunReportsTheAlarmAsRaised(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		for _, content := range []string{"good", "encrypted"} {
			a.write("photos", numberedFiles(0, 50, content))
			time.Sleep(6 * time.Minute)
		}
		for _, dry := range []bool{true, false} {
			done, err := b.Acknowledge(b.ctx(), control.Acknowledge{Dry: control.Dry{DryRun: dry}})
			b.check(err)
			if pin := done.Changes[0].Pin; pin.Alarm != dry {
				b.t.Errorf("with dry run %v, the pin is %+v", dry, pin)
			}
		}
	})
}
