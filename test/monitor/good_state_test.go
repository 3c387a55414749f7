package monitor

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func wantFiles(m *meshtest.Member, share string, files map[string]string) {
	m.T.Helper()
	for name, content := range files {
		m.WantFile(share, name, content)
	}
}

// withMail is like withHomes, with 30 files in the part homes/mail.
func withMail(t *testing.T, test func(a, b *meshtest.Member)) {
	t.Helper()
	withHomes(t, func(a, b *meshtest.Member) {
		a.NewShare("homes/mail", letters("inbox", 0, 30, "first"))
		a.Cluster.Advance(10 * time.Minute)
		a.WantSynced()
		test(a, b)
	})
}

//test:full
func TestRestores_ChooseTheLastReadableState(t *testing.T) {
	type restored struct {
		on       *meshtest.Member
		as, said string
	}
	for route, restore := range map[string]func(a, b *meshtest.Member) restored{
		"restore": func(a, _ *meshtest.Member) restored {
			done, err := a.TryRestore(control.RestoreShare{Share: "homes", As: "again"})
			a.Check(err)
			return restored{a, "again", done.Warning}
		},
		"restore of the replica": func(_, b *meshtest.Member) restored {
			done, err := b.TryRestore(control.RestoreShare{Share: "homes@nas-a", As: "again"})
			b.Check(err)
			return restored{b, "again", done.Warning}
		},
		"recover": func(a, _ *meshtest.Member) restored {
			a.ReplaceDisk()
			return restored{a, "homes", a.TryRecover(control.RecoveryScope{}).Warning}
		},
		"failover from a live source": func(a, b *meshtest.Member) restored {
			return restored{b, "homes", meshtest.WarningsOf(b.Succeeds(b.TryFailover(a)))}
		},
		"failover": func(a, b *meshtest.Member) restored {
			a.Crash()
			time.Sleep(time.Minute)
			return restored{b, "homes", meshtest.WarningsOf(b.Succeeds(b.TryFailover(a)))}
		},
	} {
		for share, folder := range map[string]string{"homes": "pc", "homes/mail": "inbox"} {
			t.Run(route+" after an attack on "+share, func(t *testing.T) {
				withMail(t, func(a, b *meshtest.Member) {
					save(a, "homes", map[string]string{"diary": "work"})
					save(a, "homes/mail", map[string]string{"draft": "work"})
					save(a, share, encrypted(folder, 0, 30))
					save(a, share, map[string]string{"late": "work"})
					newest := b.NewestName(a, share)
					time.Sleep(time.Minute)

					r := restore(a, b)
					wantFiles(r.on, r.as, letters("pc", 0, 60, "first"))
					wantFiles(r.on, r.as+"/mail", letters("inbox", 0, 30, "first"))
					r.on.WantFile(r.as, "diary", "work")
					r.on.WantFile(r.as+"/mail", "draft", "work")
					wantWords(t, r.said, "last readable", newest)
					if r.as == "homes" {
						wantWords(t, r.said, "is pinned")
						r.on.Cluster.Advance(10 * time.Minute)
						r.on.WantCondition("snapshot.abandoned", false)
						r.on.RollBack(share, newest)
						r.on.WantFile(share, "late", "work")
					}
				})
			})
		}
	}
}

//test:full
func TestRestores_ChooseTheNewestStateWithoutOpenEvidence(t *testing.T) {
	for name, change := range map[string]func(a, b *meshtest.Member){
		"a chore": func(a, _ *meshtest.Member) { save(a, "scans", letters("inbox", 0, 30, "second")) },
		"an acknowledged attack": func(a, b *meshtest.Member) {
			save(a, "scans", encrypted("inbox", 0, 30))
			time.Sleep(time.Minute)
			_, err := a.Acknowledge(a.Ctx(), control.Acknowledge{})
			a.Check(err)
		},
		"an attack that was rolled back": func(a, _ *meshtest.Member) {
			save(a, "scans", encrypted("inbox", 0, 30))
			a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		},
		"an attack whose folder was rolled back": func(a, _ *meshtest.Member) {
			save(a, "scans", encrypted("inbox", 0, 30))
			a.RollBack("scans/inbox", massChangeOn(a).Alarms[0].Snapshot)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withHomes(t, func(a, b *meshtest.Member) {
				change(a, b)
				save(a, "scans", map[string]string{"late": "work"})
				a.Check(a.RestoreAs(control.RestoreShare{Share: "scans", As: "again"}))
				a.WantFile("again", "late", "work")
			})
		})
	}
}

//test:full
func TestIncident_IncludesAShareThatTheAttackEmptied(t *testing.T) {
	withHomes(t, func(a, _ *meshtest.Member) {
		remove(a, "scans", letters("inbox", 0, 30, "first"))
		save(a, "homes", encrypted("pc", 0, 60))
		time.Sleep(time.Minute)
		wantWords(t, massChangeOn(a).Hints[0].String(), "rollback tank:homes tank:scans --before-alarm")
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		wantFiles(a, "homes", letters("pc", 0, 60, "first"))
		wantFiles(a, "scans", letters("inbox", 0, 30, "first"))
	})
}

//test:full
func TestRollback_BeforeAlarmKeepsReadableNewFiles(t *testing.T) {
	withHomes(t, func(a, _ *meshtest.Member) {
		want := letters("inbox", 0, 30, "first")
		remove(a, "scans", want)
		for name, content := range encrypted("inbox", 0, 30) {
			a.Write("scans", map[string]string{name + ".locked": content, ".recycle/" + name: want[name]})
		}
		save(a, "scans", nil)
		want["new/letter.txt"] = "saved after the attack"
		a.Write("scans", map[string]string{"new/letter.txt": want["new/letter.txt"]})
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.WantExactly("scans", want)
	})
}

//test:full
func TestIncident_StaysOpenWhileAPartIsDamaged(t *testing.T) {
	withMail(t, func(a, _ *meshtest.Member) {
		a.Write("homes/mail", encrypted("inbox", 0, 2))
		save(a, "homes", encrypted("pc", 0, 60))
		time.Sleep(time.Minute)
		a.RollBack("homes/pc", massChangeOn(a).Alarms[0].Snapshot)
		save(a, "homes", map[string]string{"diary": "work"})
		time.Sleep(time.Minute)
		if text := massChangeOn(a).Text.String(); strings.Contains(text, "rolled back") {
			t.Fatalf("two files are unreadable, but the cause is %q", text)
		}
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		wantFiles(a, "homes/mail", letters("inbox", 0, 30, "first"))
	})
}

//test:full
func TestAlarm_ReturnsAfterTheUndoOfItsRollback(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		save(a, "scans", encrypted("inbox", 0, 30))
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		save(a, "scans", nil)
		acknowledge(b, "scans@nas-a")
		save(a, "scans", nil)
		a.Cluster.Advance(time.Hour)
		wantNoAlarm(a, b)

		a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"scans"}, Undo: true}))
		save(a, "scans", nil)
		a.Cluster.Advance(time.Hour)
		wantWords(t, massChangeOn(a).Text.String(), ransomware)
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		wantFiles(a, "scans", letters("inbox", 0, 30, "first"))
	})
}

//test:full
func TestAlarm_AboutOneFolderReturnsAfterTheUndoOfAWholeRollback(t *testing.T) {
	withHomes(t, func(a, _ *meshtest.Member) {
		save(a, "homes", encrypted("pc", 0, 60))
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		save(a, "homes", nil)
		a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"homes"}, Undo: true}))
		save(a, "homes", nil)
		a.Cluster.Advance(time.Hour)
		wantWords(t, massChangeOn(a).Text.String(), ransomware)
		_, err := a.TryRestore(control.RestoreShare{Share: "homes", As: "again"})
		a.Check(err)
		wantFiles(a, "again", letters("pc", 0, 60, "first"))
	})
}

func TestVerdict_AsksAboutAChangeWithoutEvidence(t *testing.T) {
	withHomes(t, func(a, _ *meshtest.Member) {
		save(a, "scans", letters("inbox", 0, 30, "second"))
		time.Sleep(time.Minute)
		verdict := a.Overview().Verdict
		if want := "was that you? Many files in scans were deleted or rewritten"; verdict.Text != want || verdict.Level != control.Degraded {
			t.Errorf("the verdict is %+v, want %q", verdict, want)
		}
		wantWords(t, massChangeOn(a).Hints[0].String(), "acknowledge")
		a.Browse().WantText("/", "Was that you? Many files in scans")

		save(a, "homes", encrypted("pc", 0, 60))
		time.Sleep(time.Minute)
		wantWords(t, a.Overview().Verdict.Text, "at risk")
	})
}

//test:full
func TestFailover_PassesOverAnAttackThatItsLastRunBrings(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		a.Write("scans", encrypted("inbox", 0, 30))
		said := meshtest.WarningsOf(b.Succeeds(b.TryFailover(a)))
		wantFiles(b, "scans", letters("inbox", 0, 30, "first"))
		wantWords(t, said, "last readable")
	})
}
