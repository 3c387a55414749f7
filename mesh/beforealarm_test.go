package mesh

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// withUnequalPlaces runs test where docs on nas-a goes to nas-b every five minutes, and to nas-c when runSlow is
// called. Only nas-b has the newest work. good is the content of the share.
func withUnequalPlaces(t *testing.T, test func(a, b *member, good map[string]string, runSlow func())) {
	t.Helper()
	skipIfRace(t)
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(a, c)
		good := numberedFiles(0, 100, "good")
		a.newShare("docs", good)
		a.addWith(control.AddTask{Share: "docs", To: b.name, TaskSettings: control.TaskSettings{EverySeconds: 300}})
		slow := a.addWith(control.AddTask{Share: "docs", To: c.name, TaskSettings: control.TaskSettings{EverySeconds: 86400}})
		time.Sleep(time.Minute)
		maps.Copy(good, numberedFiles(100, 105, "newest work"))
		a.write("docs", numberedFiles(100, 105, "newest work"))
		time.Sleep(6 * time.Minute)
		test(a, b, good, func() {
			a.trigger(slow, false)
			time.Sleep(time.Minute)
		})
	})
}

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
			withUnequalPlaces(t, func(a, b *member, good map[string]string, runSlow func()) {
				encrypted := 0
				for i, step := range strings.Fields(steps) {
					switch step {
					case "edit":
						good["7"] = "edited"
						a.write("docs", map[string]string{"7": "edited"})
					case "some":
						a.write("docs", numberedFiles(encrypted, encrypted+8, "encrypted"))
						encrypted += 8
					case "all":
						a.write("docs", numberedFiles(encrypted, 105, fmt.Sprint("encrypted ", i)))
					case "slow":
						runSlow()
					case "off":
						b.crash()
					}
					time.Sleep(6 * time.Minute)
				}
				for _, pause := range []time.Duration{0, 6 * time.Minute, 0} {
					a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true}))
					a.wantExactly("docs", good)
					time.Sleep(pause)
				}
				if warnings := fmt.Sprint(a.overview().Warnings); strings.Contains(warnings, "--before-alarm") {
					a.t.Errorf("status still suggests a rollback: %s", warnings)
				}
			})
		})
	}
}

func TestRollback_BeforeAlarmComparesAShareThatWasRolledBack(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *member, good map[string]string, _ func()) {
		rollBack := func() control.ShareChange {
			return a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true})).Shares[0]
		}
		a.write("docs", numberedFiles(0, 105, "encrypted"))
		time.Sleep(6 * time.Minute)
		rollBack()
		good["later"] = "work"
		a.write("docs", map[string]string{"later": "work"})
		time.Sleep(6 * time.Minute)

		a.write("docs", numberedFiles(0, 105, "encrypted again"))
		rollBack()
		a.wantExactly("docs", good)

		a.write("docs", numberedFiles(0, 3, "edited"))
		if warnings := fmt.Sprint(rollBack().Warnings); !strings.Contains(warnings, "3 files") {
			a.t.Errorf("the warnings %s do not count the changed files", warnings)
		}
		a.wantFile("docs", "1", "edited")
	})
}

func TestRollback_BeforeAlarmNamesTheStateBeforeAFewEarlierChanges(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *member, good map[string]string, _ func()) {
		before := a.shown("docs-nas-b").Base
		for _, files := range []int{2, 105} {
			a.write("docs", numberedFiles(0, files, "encrypted"))
			time.Sleep(6 * time.Minute)
		}
		warnings := fmt.Sprint(a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true})).Warnings)
		if !strings.Contains(warnings, "2 files") || !strings.Contains(warnings, before) {
			a.t.Errorf("the warnings %s do not name snapshot %s", warnings, before)
		}
		a.rollBack("docs", before)
		a.wantExactly("docs", good)
	})
}

func TestRollback_DoesNotWarnOfTheOlderPinInASlowPlace(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *member, good map[string]string, runSlow func()) {
		last := a.shown("docs-nas-b").Base
		a.write("docs", numberedFiles(0, 105, "encrypted"))
		time.Sleep(6 * time.Minute)
		runSlow()
		if warnings := a.rollBack("docs", last).Warnings; len(warnings) > 0 {
			a.t.Errorf("the rollback to the last good state warns: %q", warnings)
		}
		a.wantExactly("docs", good)
	})
}

func TestRollback_BeforeAlarmReversesAnUndoThatBroughtTheAttackBack(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *member, good map[string]string, _ func()) {
		a.write("docs", numberedFiles(0, 105, "encrypted"))
		a.rollBack("docs", "latest")
		time.Sleep(time.Minute)
		a.undoRollback("docs")
		time.Sleep(time.Minute)
		if warnings := fmt.Sprint(a.overview().Warnings); strings.Contains(warnings, "since been rolled back") {
			a.t.Errorf("status calls the attack reversed: %s", warnings)
		}
		a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true}))
		a.wantExactly("docs", good)
		time.Sleep(time.Minute)
		if warnings := fmt.Sprint(a.overview().Warnings); strings.Contains(warnings, "--before-alarm") {
			a.t.Errorf("status still suggests a rollback: %s", warnings)
		}
	})
}

func TestRollback_BeforeAlarmNamesTheStateAfterALargerCleanUp(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *member, _ map[string]string, _ func()) {
		a.write("docs", numberedFiles(0, 10, "edited"))
		time.Sleep(6 * time.Minute)
		edited := a.shown("docs-nas-b").Base
		a.write("docs", numberedFiles(10, 105, "encrypted"))
		time.Sleep(6 * time.Minute)
		if warnings := fmt.Sprint(a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true})).Warnings); !strings.Contains(warnings, edited) {
			a.t.Errorf("the warnings %s do not name snapshot %s", warnings, edited)
		}
		a.rollBack("docs", edited)
		a.wantFile("docs", "1", "edited")
		a.wantFile("docs", "50", "good")
	})
}

// rollBackUnderAttack encrypts docs and rolls it back. Before that has finished, the attack encrypts some files again.
func (m *member) rollBackUnderAttack(files int) control.ShareOperation {
	m.t.Helper()
	m.write("docs", numberedFiles(0, 105, "encrypted"))
	time.Sleep(6 * time.Minute)
	m.fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Pause: time.Minute})
	var result control.ShareOperation
	var rollback sync.WaitGroup
	rollback.Go(func() { result = m.tryRollback(control.Rollback{BeforeAlarm: true}) })
	time.Sleep(30 * time.Second)
	m.write("docs", numberedFiles(0, files, "encrypted again"))
	rollback.Wait()
	return result
}

func TestRollback_StopsWhileTheAttackContinues(t *testing.T) {
	for name, repeat := range map[string]control.Rollback{
		"repeated": {BeforeAlarm: true},
		"resumed":  {Shares: []string{"docs"}, Resume: true},
	} {
		t.Run(name, func(t *testing.T) {
			withUnequalPlaces(t, func(a, _ *member, good map[string]string, _ func()) {
				a.wantRefusal(a.rollBackUnderAttack(105), control.CodeRestoreIncomplete)
				time.Sleep(6 * time.Minute)
				if warnings := fmt.Sprint(a.overview().Warnings); strings.Contains(warnings, "since been rolled back") {
					a.t.Errorf("status calls the attack reversed: %s", warnings)
				}
				a.succeeds(a.tryRollback(repeat))
				a.wantExactly("docs", good)
			})
		})
	}
}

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
			withUnequalPlaces(t, func(a, _ *member, good map[string]string, _ func()) {
				a.succeeds(a.rollBackUnderAttack(test.during))
				time.Sleep(time.Minute)
				a.write("docs", numberedFiles(test.during, test.total, "encrypted again"))
				time.Sleep(test.pause)
				a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true}))
				a.wantExactly("docs", good)
			})
		})
	}
}

func TestRollback_BeforeAlarmReportsFilesThatChangedDuringARollback(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *member, good map[string]string, _ func()) {
		first := a.succeeds(a.rollBackUnderAttack(20)).Shares[0]
		time.Sleep(6 * time.Minute)
		repeated := a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true})).Shares[0]
		for _, change := range []control.ShareChange{first, repeated} {
			warnings := fmt.Sprint(change.Warnings)
			if !strings.Contains(warnings, "20 files") || !strings.Contains(warnings, "--to "+first.Snapshot) {
				a.t.Errorf("the warnings %s do not lead back to snapshot %s", warnings, first.Snapshot)
			}
		}
		a.rollBack("docs", first.Snapshot)
		a.wantExactly("docs", good)
	})
}

// attackAndStopFastPlace leaves the last good snapshot of docs only on b, which is off. It returns the snapshot's name.
func attackAndStopFastPlace(a, b *member, runSlow func()) string {
	a.t.Helper()
	last := a.shown("docs-nas-b").Base
	for i := range 3 {
		a.write("docs", numberedFiles(0, 105, fmt.Sprint("encrypted ", i)))
		time.Sleep(6 * time.Minute)
		runSlow()
	}
	b.crash()
	time.Sleep(time.Minute)
	return last
}

func TestRollback_BeforeAlarmRefusesWhileANewerPinIsOutOfReach(t *testing.T) {
	withUnequalPlaces(t, func(a, b *member, good map[string]string, runSlow func()) {
		last := attackAndStopFastPlace(a, b, runSlow)
		refused := a.tryRollback(control.Rollback{BeforeAlarm: true})
		a.wantRefusal(refused, control.CodePeerUnreachable)
		if text := refused.Error.Text(); !strings.Contains(text, last) || !strings.Contains(text, "--allow-missing") {
			a.t.Errorf("the error does not name snapshot %s and the way around it: %s", last, text)
		}
		b.start()
		time.Sleep(6 * time.Minute)
		a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true}))
		a.wantExactly("docs", good)
	})
}

func TestRollback_BeforeAlarmNamesTheNewerPinThatItPassesOver(t *testing.T) {
	for name, isAway := range map[string]bool{"allowed": false, "away on purpose": true} {
		t.Run(name, func(t *testing.T) {
			withUnequalPlaces(t, func(a, b *member, _ map[string]string, runSlow func()) {
				last := attackAndStopFastPlace(a, b, runSlow)
				if isAway {
					_, err := a.ArchiveTask(a.ctx(), control.TaskRequest{Task: "docs-nas-b"})
					a.check(err)
				}
				request := control.Rollback{BeforeAlarm: true, AllowMissing: !isAway}
				if warnings := fmt.Sprint(a.succeeds(a.tryRollback(request)).Warnings); !strings.Contains(warnings, last) {
					a.t.Errorf("the warnings %s do not name snapshot %s", warnings, last)
				}
				time.Sleep(6 * time.Minute)
				a.succeeds(a.tryRollback(request))
				a.wantExactly("docs", numberedFiles(0, 100, "good"))
			})
		})
	}
}

func TestRollback_BeforeAlarmReversesASlowAttackAfterARollback(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *member, good map[string]string, runSlow func()) {
		a.write("docs", numberedFiles(0, 105, "encrypted"))
		time.Sleep(6 * time.Minute)
		a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true}))
		for _, files := range []int{3, 10, 20, 25} { // too few for an alarm
			time.Sleep(6 * time.Minute)
			a.write("docs", numberedFiles(0, files, "encrypted again"))
			runSlow()
		}
		time.Sleep(6 * time.Minute)
		a.write("docs", numberedFiles(0, 105, "encrypted once more"))
		a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true}))
		a.wantExactly("docs", good)
	})
}

// The later alarms of the slow place pin encrypted states, which say nothing about the start of the attack.
func TestRollback_BeforeAlarmKeepsTheBoundOfAPlaceThatIsOff(t *testing.T) {
	withUnequalPlaces(t, func(a, b *member, _ map[string]string, runSlow func()) {
		for i := range 3 {
			a.write("docs", numberedFiles(0, 105, fmt.Sprint("encrypted ", i)))
			runSlow()
			time.Sleep(6 * time.Minute)
		}
		b.crash()
		time.Sleep(time.Minute)
		a.wantRefusal(a.tryRollback(control.Rollback{BeforeAlarm: true}), control.CodePeerUnreachable)
	})
}

func TestRollback_BeforeAlarmNamesWorkBetweenARollbackAndTheNextAttack(t *testing.T) {
	withUnequalPlaces(t, func(a, _ *member, _ map[string]string, _ func()) {
		a.write("docs", numberedFiles(0, 105, "encrypted"))
		time.Sleep(6 * time.Minute)
		a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true}))
		time.Sleep(6 * time.Minute)
		a.write("docs", numberedFiles(0, 10, "edited"))
		time.Sleep(6 * time.Minute)
		edited := a.shown("docs-nas-b").Base
		a.write("docs", numberedFiles(10, 105, "encrypted again"))
		if warnings := fmt.Sprint(a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true})).Warnings); !strings.Contains(warnings, edited) {
			a.t.Errorf("the warnings %s do not name snapshot %s", warnings, edited)
		}
		a.rollBack("docs", edited)
		a.wantFile("docs", "1", "edited")
		a.wantFile("docs", "50", "good")
	})
}
