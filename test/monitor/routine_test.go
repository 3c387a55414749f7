package monitor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func declareRoutine(m *meshtest.Member, share string) control.Routine {
	m.T.Helper()
	done, err := m.Acknowledge(m.Ctx(), control.Acknowledge{Shares: []string{share}, Routine: true})
	m.Check(err)
	if len(done.Routines) != 1 {
		m.T.Fatalf("the result is %+v, want one routine", done)
	}
	return done.Routines[0]
}

// chore rewrites some files of scans, and waits for all guards.
func chore(a *meshtest.Member, files int) {
	a.T.Helper()
	save(a, "scans", letters("inbox", 0, files, a.Now().String()))
	time.Sleep(time.Minute)
}

func routineOn(m *meshtest.Member, share string) *control.Routine {
	m.T.Helper()
	st, err := m.Status(m.Ctx(), control.StatusRequest{Share: share})
	m.Check(err)
	return st.Shares[0].Routine
}

func wantNoAlarm(members ...*meshtest.Member) {
	for _, m := range members {
		m.T.Helper()
		m.WantCondition("guard.mass_change", false)
	}
}

func TestRoutine_SilencesUpToTwiceTheSizeOnEachApplianceThatGotTheAnswer(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		chore(a, 12)
		routine := declareRoutine(a, "scans")
		if routine.Files != 24 || len(routine.Next) != 1 {
			t.Errorf("the routine is %+v, want 24 files and a command for nas-b", routine)
		}
		chore(a, 24)
		wantNoAlarm(a)
		wantAlarms(b, 2)

		declareRoutine(b, "scans")
		for range 3 {
			chore(a, 24)
		}
		a.WantQuiet()
		b.WantQuiet()
		if kept := b.KeptBy("scans@nas-a"); strings.Count(kept, "pinned") != 3 {
			t.Errorf("nas-b keeps %s, want two acknowledged pins and that of the latest routine change", kept)
		}
		chore(a, 25)
		wantAlarms(a, 1)
	})
}

//test:full
func TestRoutine_KeepsTheStateBeforeTheLatestChangeForAWeek(t *testing.T) {
	withHomes(t, func(a, _ *meshtest.Member) {
		a.Set("scans-nas-b", `{"keep_source":1}`)
		chore(a, 12)
		declareRoutine(a, "scans")
		save(a, "scans", map[string]string{"inbox/letter-0.txt": "a contract"})
		chore(a, 12)
		for day := range 8 {
			if has := a.HasSourceSnapshotWith("inbox/letter-0.txt", "a contract"); has != (day <= 6) {
				t.Errorf("after %d days, the source has the earlier state: %t", day, has)
			}
			meshtest.Pause(24*time.Hour, a.Cluster.Nodes...)
			save(a, "scans", map[string]string{"diary": fmt.Sprint(day)})
		}
	})
}

//test:full
func TestRoutine_EvidenceStillRaisesTheAlarm(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		chore(a, 12)
		declareRoutine(a, "scans")
		declareRoutine(b, "scans")
		save(a, "scans", encrypted("inbox", 0, 12))
		time.Sleep(time.Minute)
		for _, m := range []*meshtest.Member{a, b} {
			wantWords(t, massChangeOn(m).Text.String(), ransomware)
			_, err := m.Acknowledge(m.Ctx(), control.Acknowledge{Shares: []string{"scans"}, Routine: true})
			meshtest.WantError(t, err, problem.CodeUsage, "cannot be routine")
			wantAlarms(m, 1)
		}
	})
}

//test:full
func TestRoutine_CanBeSeenAndUndone(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		chore(a, 12)
		_, err := a.Acknowledge(a.Ctx(), control.Acknowledge{Shares: []string{"scans"}, Routine: true, DryRun: true})
		a.Check(err)
		if routine := routineOn(a, "scans"); routine != nil {
			t.Errorf("the dry run has stored %+v", routine)
		}
		for m, address := range map[*meshtest.Member]string{a: "tank:scans", b: "scans@nas-a"} {
			declareRoutine(m, "scans")
			if routine := routineOn(m, address); routine == nil || routine.Undo.String() != "sudo btrmesh replica guard "+address+" default" {
				t.Errorf("%s shows the routine %+v", m.Name, routine)
			}
			undone, err := m.SetGuard(m.Ctx(), control.SetGuard{Replica: address, Guard: control.GuardDefault})
			m.Check(err)
			if !undone.EndedRoutine || undone.RoutineFiles != 0 || routineOn(m, address) != nil {
				t.Errorf("the result on %s is %+v", m.Name, undone)
			}
		}
		chore(a, 12)
		wantAlarms(a, 1)
		wantAlarms(b, 1)
	})
}

//test:full
func TestRoutine_RefusesWhatItCannotMeasure(t *testing.T) {
	withHomes(t, func(a, _ *meshtest.Member) {
		chore(a, 12)
		for words, req := range map[string]control.Acknowledge{
			"needs the name of a share": {},
			"no recent mass change":     {Shares: []string{"scans", "homes"}},
			"--newer-work":              {Shares: []string{"scans"}, NewerWork: true},
		} {
			req.Routine = true
			_, err := a.Acknowledge(a.Ctx(), req)
			meshtest.WantError(t, err, problem.CodeUsage, words)
		}
		_, err := a.Acknowledge(a.Ctx(), control.Acknowledge{Shares: []string{"scnas"}, Routine: true})
		meshtest.WantCode(t, err, problem.CodeShareNotFound)
		wantAlarms(a, 1)
		if routine := routineOn(a, "scans"); routine != nil {
			t.Errorf("a refused command has stored %+v", routine)
		}
	})
}

//test:full
func TestRoutine_CoversLaterPartsAndPlaces(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		chore(a, 12)
		declareRoutine(a, "scans")
		declareRoutine(b, "scans")
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.NewShare("scans/old", letters("inbox", 0, 30, "first"))
		a.WantSynced()
		save(a, "scans/old", letters("inbox", 0, 20, "second"))
		chore(a, 20)
		wantNoAlarm(a, b)
	})
}

//test:full
func TestRoutine_SurvivesAReinstalledSource(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		chore(a, 12)
		declareRoutine(a, "scans")
		declareRoutine(b, "scans")
		time.Sleep(10 * time.Minute)
		a.Reinstall()
		a.SucceedItself(b)
		a.WantSynced()
		chore(a, 12)
		chore(a, 12)
		wantNoAlarm(a, b)
		if routineOn(a, "scans") == nil {
			t.Error("the source has forgotten the answer")
		}
	})
}

//test:full
func TestRoutine_SurvivesATargetThatLostItsDatabase(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		chore(a, 12)
		declareRoutine(a, "scans")
		declareRoutine(b, "scans")
		b.LoseState()
		meshtest.PairNodes(a, b)
		time.Sleep(time.Minute)
		chore(a, 12)
		wantNoAlarm(a, b)
	})
}

//test:full
func TestRoutine_SurvivesARecoveryFromAVault(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		a.NewShare("scans", letters("inbox", 0, 30, "first"))
		a.WantSynced()
		chore(a, 12)
		declareRoutine(a, "scans")
		chore(a, 12)
		a.Halt()
		_, err := spare.AddVault(spare.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		spare.Check(err)
		spare.Check(spare.RecoverAll())
		spare.WantSynced()
		chore(spare, 12)
		chore(spare, 12)
		wantNoAlarm(spare)
	})
}
