package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// withUnequalPlaces runs test where docs on nas-a goes to nas-b every five minutes, and to nas-c when runSlow is
// called. Only nas-b has the newest work. good is the content of the share.
func withUnequalPlaces(t *testing.T, test func(a, b *meshtest.Member, good map[string]string, runSlow func())) {
	t.Helper()
	meshtest.SkipIfRace(t)
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(a, c)
		good := meshtest.NumberedFiles(0, 100, "good")
		a.NewShare("docs", good)
		a.AddWith(control.AddTask{Share: "docs", To: b.Name, EverySeconds: 300})
		slow := a.AddWith(control.AddTask{Share: "docs", To: c.Name, EverySeconds: 86400})
		time.Sleep(time.Minute)
		maps.Copy(good, meshtest.NumberedFiles(100, 105, "newest work"))
		a.Write("docs", meshtest.NumberedFiles(100, 105, "newest work"))
		f.Advance(6 * time.Minute)
		test(a, b, good, func() {
			a.Trigger(slow, false)
			time.Sleep(time.Minute)
		})
	})
}

//test:full
func TestRollback_BeforeAlarmTakesTheNewestStateBeforeTheAttack(t *testing.T) {
	for name, steps := range map[string]string{
		"at once":                           "all slow",
		"after an honest edit":              "edit all slow",
		"slow attack":                       "some some some some some all slow",
		"slow start":                        "some all slow",
		"slow place copies during it":       "some slow some some all slow",
		"fast place is off":                 "off all slow",
		"slow place sees only an aftermath": "edit all all all slow",
	} {
		t.Run(name, func(t *testing.T) {
			withUnequalPlaces(t, func(a, b *meshtest.Member, good map[string]string, runSlow func()) {
				encrypted := 0
				for i, step := range strings.Fields(steps) {
					switch step {
					case "edit":
						good["7"] = "edited"
						a.Write("docs", map[string]string{"7": "edited"})
					case "some":
						a.Write("docs", meshtest.NumberedFiles(encrypted, encrypted+8, "encrypted"))
						encrypted += 8
					case "all":
						a.Write("docs", meshtest.NumberedFiles(encrypted, 105, fmt.Sprint("encrypted ", i)))
					case "slow":
						runSlow()
					case "off":
						b.Crash()
					}
					a.Cluster.Advance(6 * time.Minute)
				}
				for _, pause := range []time.Duration{0, 6 * time.Minute, 0} {
					a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
					a.WantExactly("docs", good)
					time.Sleep(pause)
				}
				if warnings := fmt.Sprint(a.Overview().Warnings); strings.Contains(warnings, "--before-alarm") {
					a.T.Errorf("status still suggests a rollback: %s", warnings)
				}
			})
		})
	}
}

//test:full
func TestRollback_BeforeAlarmComparesAShareThatWasRolledBack(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *meshtest.Member, good map[string]string, _ func()) {
		rollBack := func() control.ShareChange {
			return a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true})).Shares[0]
		}
		a.Write("docs", meshtest.NumberedFiles(0, 105, "encrypted"))
		a.Cluster.Advance(6 * time.Minute)
		rollBack()
		good["later"] = "work"
		a.Write("docs", map[string]string{"later": "work"})
		a.Cluster.Advance(6 * time.Minute)

		a.Write("docs", meshtest.NumberedFiles(0, 105, "encrypted again"))
		rollBack()
		a.WantExactly("docs", good)

		a.Write("docs", meshtest.NumberedFiles(0, 3, "edited"))
		if warnings := fmt.Sprint(rollBack().Warnings); !strings.Contains(warnings, "3 files") {
			a.T.Errorf("the warnings %s do not count the changed files", warnings)
		}
		a.WantFile("docs", "1", "edited")
	})
}

//test:full
func TestRollback_BeforeAlarmNamesTheStateBeforeAFewEarlierChanges(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *meshtest.Member, good map[string]string, _ func()) {
		before := a.Shown("docs-nas-b").Base
		for _, files := range []int{2, 105} {
			a.Write("docs", meshtest.NumberedFiles(0, files, "encrypted"))
			a.Cluster.Advance(6 * time.Minute)
		}
		warnings := fmt.Sprint(a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true})).Warnings)
		if !strings.Contains(warnings, "2 files") || !strings.Contains(warnings, before) {
			a.T.Errorf("the warnings %s do not name snapshot %s", warnings, before)
		}
		a.RollBack("docs", before)
		a.WantExactly("docs", good)
	})
}

func TestRollback_DoesNotWarnOfTheOlderPinInASlowPlace(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *meshtest.Member, good map[string]string, runSlow func()) {
		last := a.Shown("docs-nas-b").Base
		a.Write("docs", meshtest.NumberedFiles(0, 105, "encrypted"))
		a.Cluster.Advance(6 * time.Minute)
		runSlow()
		if warnings := a.RollBack("docs", last).Warnings; len(warnings) > 0 {
			a.T.Errorf("the rollback to the last good state warns: %q", warnings)
		}
		a.WantExactly("docs", good)
	})
}

func TestRollback_BeforeAlarmReversesAnUndoThatBroughtTheAttackBack(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *meshtest.Member, good map[string]string, _ func()) {
		a.Write("docs", meshtest.NumberedFiles(0, 105, "encrypted"))
		a.RollBack("docs", "latest")
		time.Sleep(time.Minute)
		undoRollback(a, "docs")
		time.Sleep(time.Minute)
		if warnings := fmt.Sprint(a.Overview().Warnings); strings.Contains(warnings, "since been rolled back") {
			a.T.Errorf("status calls the attack reversed: %s", warnings)
		}
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.WantExactly("docs", good)
		time.Sleep(time.Minute)
		if warnings := fmt.Sprint(a.Overview().Warnings); strings.Contains(warnings, "--before-alarm") {
			a.T.Errorf("status still suggests a rollback: %s", warnings)
		}
	})
}

//test:full
func TestRollback_BeforeAlarmNamesTheStateAfterALargerCleanUp(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *meshtest.Member, _ map[string]string, _ func()) {
		a.Write("docs", meshtest.NumberedFiles(0, 10, "edited"))
		a.Cluster.Advance(6 * time.Minute)
		edited := a.Shown("docs-nas-b").Base
		a.Write("docs", meshtest.NumberedFiles(10, 105, "encrypted"))
		a.Cluster.Advance(6 * time.Minute)
		if warnings := fmt.Sprint(a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true})).Warnings); !strings.Contains(warnings, edited) {
			a.T.Errorf("the warnings %s do not name snapshot %s", warnings, edited)
		}
		a.RollBack("docs", edited)
		a.WantFile("docs", "1", "edited")
		a.WantFile("docs", "50", "good")
	})
}

// rollBackUnderAttack encrypts docs and rolls it back. Before that has finished, the attack encrypts some files again.
func rollBackUnderAttack(m *meshtest.Member, files int) control.ShareOperation {
	m.T.Helper()
	m.Write("docs", meshtest.NumberedFiles(0, 105, "encrypted"))
	m.Cluster.Advance(6 * time.Minute)
	m.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Pause: time.Minute})
	var result control.ShareOperation
	var rollback sync.WaitGroup
	rollback.Go(func() { result = m.TryRollback(control.Rollback{BeforeAlarm: true}) })
	time.Sleep(30 * time.Second)
	m.Write("docs", meshtest.NumberedFiles(0, files, "encrypted again"))
	rollback.Wait()
	return result
}

//test:full
func TestRollback_StopsWhileTheAttackContinues(t *testing.T) {
	for name, repeat := range map[string]control.Rollback{
		"repeated": {BeforeAlarm: true},
		"resumed":  {Shares: []string{"docs"}, Resume: true},
	} {
		t.Run(name, func(t *testing.T) {
			withUnequalPlaces(t, func(a, _ *meshtest.Member, good map[string]string, _ func()) {
				a.WantRefusal(rollBackUnderAttack(a, 105), problem.CodeRestoreIncomplete)
				a.Cluster.Advance(6 * time.Minute)
				if warnings := fmt.Sprint(a.Overview().Warnings); strings.Contains(warnings, "since been rolled back") {
					a.T.Errorf("status calls the attack reversed: %s", warnings)
				}
				a.Succeeds(a.TryRollback(repeat))
				a.WantExactly("docs", good)
			})
		})
	}
}

//test:full
func TestRollback_BeforeAlarmReversesAnAttackThatOutlastedARollback(t *testing.T) {
	for name, test := range map[string]struct {
		during, total int // encrypted files
		pause         time.Duration
	}{
		"before the next run":       {20, 105, 0},
		"after another alarm":       {20, 105, 6 * time.Minute},
		"mass change only in total": {20, 40, 0},
		"few files during it":       {2, 105, 6 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			withUnequalPlaces(t, func(a, _ *meshtest.Member, good map[string]string, _ func()) {
				a.Succeeds(rollBackUnderAttack(a, test.during))
				time.Sleep(time.Minute)
				a.Write("docs", meshtest.NumberedFiles(test.during, test.total, "encrypted again"))
				time.Sleep(test.pause)
				a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
				a.WantExactly("docs", good)
			})
		})
	}
}

//test:full
func TestRollback_BeforeAlarmReportsFilesThatChangedDuringARollback(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *meshtest.Member, good map[string]string, _ func()) {
		first := a.Succeeds(rollBackUnderAttack(a, 20)).Shares[0]
		a.Cluster.Advance(6 * time.Minute)
		repeated := a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true})).Shares[0]
		for _, change := range []control.ShareChange{first, repeated} {
			warnings := fmt.Sprint(change.Warnings)
			if !strings.Contains(warnings, "20 files") || !strings.Contains(warnings, "--to "+first.Snapshot) {
				a.T.Errorf("the warnings %s do not lead back to snapshot %s", warnings, first.Snapshot)
			}
		}
		a.RollBack("docs", first.Snapshot)
		a.WantExactly("docs", good)
	})
}

// unpinOnSource ends the alarms of the source's own snapshots of docs, as an owner who needs their space would.
func unpinOnSource(m *meshtest.Member) {
	m.T.Helper()
	list, err := m.Snapshots(m.Ctx(), control.ListSnapshots{Share: "docs"})
	m.Check(err)
	for _, snap := range list {
		if slices.ContainsFunc(snap.Copies, func(c control.SnapshotCopy) bool { return c.Replica == "" && len(c.Pins) > 0 }) {
			_, err := m.UnpinSnapshot(m.Ctx(), control.UnpinSnapshot{Share: "docs", Snapshot: snap.Name})
			m.Check(err)
		}
	}
}

// attackAndStopFastPlace leaves the last good snapshot of docs only on b, which is off. It returns the snapshot's name.
func attackAndStopFastPlace(a, b *meshtest.Member, runSlow func()) string {
	a.T.Helper()
	last := a.Shown("docs-nas-b").Base
	for i := range 3 {
		a.Write("docs", meshtest.NumberedFiles(0, 105, fmt.Sprint("encrypted ", i)))
		a.Cluster.Advance(6 * time.Minute)
		runSlow()
		unpinOnSource(a)
	}
	b.Crash()
	time.Sleep(time.Minute)
	return last
}

//test:full
func TestRollback_BeforeAlarmRefusesWhileANewerPinIsOutOfReach(t *testing.T) {
	for name, awaySeconds := range map[string]int64{"failed": 0, "away on purpose": 14 * 86400} {
		t.Run(name, func(t *testing.T) {
			withUnequalPlaces(t, func(a, b *meshtest.Member, good map[string]string, runSlow func()) {
				a.Set("docs-nas-b", fmt.Sprintf(`{"away_seconds":%d}`, awaySeconds))
				last := attackAndStopFastPlace(a, b, runSlow)
				refused := a.TryRollback(control.Rollback{BeforeAlarm: true})
				a.WantRefusal(refused, problem.CodePeerUnreachable)
				if text := refused.Error.Text(); !strings.Contains(text, last) || !strings.Contains(text, "--allow-missing") {
					a.T.Errorf("the error does not name snapshot %s and the way around it: %s", last, text)
				}
				b.Start()
				a.Cluster.Advance(6 * time.Minute)
				a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
				a.WantExactly("docs", good)
			})
		})
	}
}

//test:full
func TestRollback_BeforeAlarmNamesTheNewerPinThatItPassesOver(t *testing.T) {
	for name, isArchived := range map[string]bool{"allowed": false, "archived": true} {
		t.Run(name, func(t *testing.T) {
			withUnequalPlaces(t, func(a, b *meshtest.Member, _ map[string]string, runSlow func()) {
				last := attackAndStopFastPlace(a, b, runSlow)
				if isArchived {
					_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: "docs-nas-b"})
					a.Check(err)
				}
				request := control.Rollback{BeforeAlarm: true, AllowMissing: !isArchived}
				if warnings := fmt.Sprint(a.Succeeds(a.TryRollback(request)).Warnings); !strings.Contains(warnings, last) {
					a.T.Errorf("the warnings %s do not name snapshot %s", warnings, last)
				}
				a.Cluster.Advance(6 * time.Minute)
				a.Succeeds(a.TryRollback(request))
				a.WantExactly("docs", meshtest.NumberedFiles(0, 100, "good"))
			})
		})
	}
}

//test:full
func TestRollback_BeforeAlarmReversesASlowAttackAfterARollback(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *meshtest.Member, good map[string]string, runSlow func()) {
		a.Write("docs", meshtest.NumberedFiles(0, 105, "encrypted"))
		a.Cluster.Advance(6 * time.Minute)
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		for _, files := range []int{3, 10, 20, 25} { // too few for an alarm
			a.Cluster.Advance(6 * time.Minute)
			a.Write("docs", meshtest.NumberedFiles(0, files, "encrypted again"))
			runSlow()
		}
		a.Cluster.Advance(6 * time.Minute)
		a.Write("docs", meshtest.NumberedFiles(0, 105, "encrypted once more"))
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.WantExactly("docs", good)
	})
}

// The later alarms of the slow place pin encrypted states, which say nothing about the start of the attack.
//
//test:full
func TestRollback_BeforeAlarmKeepsTheBoundOfAPlaceThatIsOff(t *testing.T) {
	withUnequalPlaces(t, func(a, b *meshtest.Member, _ map[string]string, runSlow func()) {
		for i := range 3 {
			a.Write("docs", meshtest.NumberedFiles(0, 105, fmt.Sprint("encrypted ", i)))
			runSlow()
			a.Cluster.Advance(6 * time.Minute)
			unpinOnSource(a)
		}
		b.Crash()
		time.Sleep(time.Minute)
		a.WantRefusal(a.TryRollback(control.Rollback{BeforeAlarm: true}), problem.CodePeerUnreachable)
	})
}

//test:full
func TestRollback_BeforeAlarmNamesWorkBetweenARollbackAndTheNextAttack(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *meshtest.Member, _ map[string]string, _ func()) {
		a.Write("docs", meshtest.NumberedFiles(0, 105, "encrypted"))
		a.Cluster.Advance(6 * time.Minute)
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.Cluster.Advance(6 * time.Minute)
		a.Write("docs", meshtest.NumberedFiles(0, 10, "edited"))
		a.Cluster.Advance(6 * time.Minute)
		edited := a.Shown("docs-nas-b").Base
		a.Write("docs", meshtest.NumberedFiles(10, 105, "encrypted again"))
		if warnings := fmt.Sprint(a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true})).Warnings); !strings.Contains(warnings, edited) {
			a.T.Errorf("the warnings %s do not name snapshot %s", warnings, edited)
		}
		a.RollBack("docs", edited)
		a.WantFile("docs", "1", "edited")
		a.WantFile("docs", "50", "good")
	})
}
