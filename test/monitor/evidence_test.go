package monitor

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

const ransomware = "possible ransomware"

// letters returns some numbered files of a folder with readable text.
func letters(folder string, from, to int, version string) map[string]string {
	files := map[string]string{}
	for i := from; i < to; i++ {
		files[fmt.Sprintf("%s/letter-%d.txt", folder, i)] = strings.Repeat(fmt.Sprintf("Letter %d, %s version.\n", i, version), 100)
	}
	return files
}

// encrypted returns the same files as letters, with random bytes.
func encrypted(folder string, from, to int) map[string]string {
	files := letters(folder, from, to, "first")
	for i := from; i < to; i++ {
		name := fmt.Sprintf("%s/letter-%d.txt", folder, i)
		files[name] = meshtest.Blob(byte(i), len(files[name]))
	}
	return files
}

// save writes files and copies them.
func save(m *meshtest.Member, share string, files map[string]string) control.Sync {
	m.T.Helper()
	time.Sleep(time.Minute)
	m.Write(share, files)
	return m.WantSynced()
}

// protectHomes protects homes, with 60 files in pc and 540 others, and scans with 30 files.
func protectHomes(a *meshtest.Member) {
	a.NewShare("homes", letters("pc", 0, 60, "first"))
	a.Write("homes", letters("laptop", 0, 540, "first"))
	a.NewShare("scans", letters("inbox", 0, 30, "first"))
	a.ProtectAll()
	a.WantSynced()
}

func withHomes(t *testing.T, test func(a, b *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.Grant(b)
		protectHomes(a)
		test(a, b)
	})
}

// statusAs returns the status as a client of the API gets it.
func statusAs(m *meshtest.Member, role control.Access) string {
	m.T.Helper()
	answer := m.Request(role, http.MethodGet, "/v1/status", "")
	if answer.Code != http.StatusOK {
		m.T.Fatalf("the status is %d: %s", answer.Code, answer.Body)
	}
	return answer.Body.String()
}

// massChangeOn returns the cause about a mass change as root sees it.
func massChangeOn(m *meshtest.Member) control.Cause {
	m.T.Helper()
	st, err := m.Status(control.WithAccess(m.Ctx(), control.Change), control.StatusRequest{})
	m.Check(err)
	i := slices.IndexFunc(st.Causes, func(c control.Cause) bool { return c.Code == "guard.mass_change" })
	if i < 0 {
		m.T.Fatalf("%s has no alarm, only %+v", m.Name, st.Causes)
	}
	return st.Causes[i]
}

func wantWords(t *testing.T, text string, words ...string) {
	t.Helper()
	for _, word := range words {
		if !strings.Contains(text, word) {
			t.Errorf("%q lacks %q", text, word)
		}
	}
}

func TestEvidence_FindsAnAttackOnOneFolderOfALargeShare(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		synced := save(a, "homes", encrypted("pc", 0, 60))
		wantWords(t, strings.Join(synced.Warnings, "\n"), ransomware, "homes")
		time.Sleep(time.Minute)
		for _, m := range []*meshtest.Member{a, b} {
			wantWords(t, massChangeOn(m).Text.String(), ransomware, "60 of 600 files", "in homes/pc include letter-", "Their owner is ")
			wantWords(t, statusAs(m, control.Change), `"folder":"pc"`)
			if shown := statusAs(m, control.Read); strings.Contains(shown, "letter-") || strings.Contains(shown, "/pc") {
				t.Errorf("a reader of %s sees names: %s", m.Name, shown)
			}
		}
		hints := massChangeOn(a).Hints
		folder := slices.IndexFunc(hints.Strings(), func(hint string) bool { return strings.Contains(hint, "rollback tank:homes/pc --to ") })
		if folder != 1 || !strings.Contains(hints[0].String(), "rollback tank:homes --before-alarm") {
			t.Fatalf("the hints are %q, want the rollback of the share and then that of the folder", hints)
		}
		a.RollBack("homes/pc", massChangeOn(a).Alarms[0].Snapshot)
		a.WantFile("homes", "pc/letter-7.txt", letters("pc", 7, 8, "first")["pc/letter-7.txt"])
		save(a, "homes", letters("laptop", 0, 3, "second"))
		time.Sleep(time.Minute)
		if cause := massChangeOn(a); !strings.Contains(cause.Text.String(), "rolled back") || strings.Contains(cause.Hints[0].String(), "rollback") {
			t.Errorf("after the rollback of the folder, the cause is %q with the hints %q", cause.Text, cause.Hints)
		}
		acknowledge(b, "homes@nas-a")
		a.WantSynced()
		a.WantCondition("guard.mass_change", false)
	})
}

//test:full
func TestEvidence_TheRollbackOfItsFolderRaisesNoFurtherAlarm(t *testing.T) {
	withVaultToo(t, func(a, b *meshtest.Member) {
		save(a, "scans", encrypted("inbox", 0, 30))
		time.Sleep(time.Minute)
		a.RollBack("scans/inbox", massChangeOn(a).Alarms[0].Snapshot)
		a.Write("scans", map[string]string{"diary": "a client keeps writing"})
		acknowledge(a, "scans")
		acknowledge(b, "scans@nas-a")
		a.WantSynced()
		time.Sleep(time.Minute)
		wantNoAlarm(a, b)

		save(a, "scans", encrypted("inbox", 0, 30))
		wantAlarms(a, 1)
	})
}

//test:full
func TestEvidence_AReturnedFolderExcusesNoOtherLoss(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		save(a, "scans", letters("filed", 0, 30, "first"))
		for name := range letters("inbox", 0, 30, "first") {
			a.Check(a.Fake.RemoveFile("scans", name))
		}
		a.WantSynced()
		save(a, "scans", letters("inbox", 0, 30, "first"))
		acknowledge(b, "scans@nas-a")
		save(a, "scans", letters("filed", 0, 30, "lost"))
		time.Sleep(time.Minute)
		wantAlarms(a, 1)
		wantAlarms(b, 1)
	})
}

//test:full
func TestEvidence_AChoreGetsNeutralWords(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		synced := save(a, "scans", letters("inbox", 0, 12, "second"))
		wantWords(t, strings.Join(synced.Warnings, "\n"), "many files in scans")
		time.Sleep(time.Minute)
		for _, m := range []*meshtest.Member{a, b} {
			cause := massChangeOn(m)
			wantWords(t, cause.Text.String(), "12 of 30 files", "They can be restored", "were in scans/inbox")
			wantWords(t, cause.Hints[0].String(), "acknowledge")
			wantWords(t, cause.Hints[1].String(), "snapshot diff")
			if shown := statusAs(m, control.Change); strings.Contains(shown, "ransomware") {
				t.Errorf("%s accuses without evidence: %s", m.Name, shown)
			}
		}
	})
}

//test:full
func TestEvidence_AnAttackOverManyRunsIsOneAlarmThatGrows(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		save(a, "homes", encrypted("pc", 0, 12))
		a.WantCondition("guard.mass_change", false)
		save(a, "homes", encrypted("pc", 12, 24))
		save(a, "homes", encrypted("pc", 24, 60))
		save(a, "homes", encrypted("laptop", 0, 25))
		time.Sleep(time.Minute)
		for _, m := range []*meshtest.Member{a, b} {
			wantAlarms(m, 1)
			cause := massChangeOn(m)
			wantWords(t, cause.Text.String(), ransomware, "85 of 600 files")
			if strings.Contains(strings.Join(cause.Hints.Strings(), "\n"), "homes/pc") {
				t.Errorf("the hints %q offer one of two damaged folders", cause.Hints)
			}
		}
		a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"homes"}, BeforeAlarm: true}))
		a.WantFile("homes", "pc/letter-0.txt", letters("pc", 0, 1, "first")["pc/letter-0.txt"])
	})
}

//test:full
func TestEvidence_AGuardThatIsOffStaysOff(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		_, err := b.SetGuard(b.Ctx(), control.SetGuard{Replica: "homes@nas-a", Guard: control.GuardOff})
		b.Check(err)
		save(a, "homes", encrypted("pc", 0, 60))
		time.Sleep(time.Minute)
		a.WantCondition("guard.mass_change", false)
		b.WantCondition("guard.mass_change", false)
	})
}

//test:full
func TestIncident_EachGetsItsOwnAlertWithoutFileNames(t *testing.T) {
	meshtest.WithAlertPair(t, func(m *meshtest.AlertMesh) {
		a := m.A
		a.Grant(m.B)
		protectHomes(a)
		time.Sleep(10 * time.Minute)
		m.DiscardAlerts()
		both := []string{"nas-a degraded guard.mass_change", "nas-b degraded guard.mass_change"}
		save(a, "scans", letters("inbox", 0, 12, "second"))
		m.WantAlerts(3*time.Minute, both...)
		save(a, "scans", letters("inbox", 12, 24, "second"))
		m.WantAlerts(3*time.Minute, both...)

		save(a, "scans", encrypted("inbox", 0, 15))
		for _, message := range m.WantAlerts(3*time.Minute, both...) {
			sent, err := json.Marshal(message)
			a.Check(err)
			wantWords(t, string(sent), ransomware)
			if strings.Contains(string(sent), "letter-") || strings.Contains(string(sent), "inbox") {
				t.Errorf("the alert names files: %s", sent)
			}
		}
		save(a, "scans", encrypted("inbox", 15, 30)) // the same attack
		a.Restart()
		m.WantAlerts(10 * time.Minute)
	})
}

//test:full
func TestIncident_AnAttackGetsAPinAfterManyOpenAlarms(t *testing.T) {
	attacks := map[string]map[string]string{"evidence": encrypted("inbox", 0, 30), "count": letters("inbox", 0, 30, "lost")}
	for name, attack := range attacks {
		t.Run(name, func(t *testing.T) {
			withHomes(t, func(a, b *meshtest.Member) {
				a.Set("scans-nas-b", `{"keep_source":1,"keep_target":"3"}`)
				for i := range 6 {
					save(a, "scans", letters("inbox", 0, 12, fmt.Sprint(i)))
				}
				save(a, "scans", map[string]string{"thesis": "the only draft"})
				attack["thesis"] = "lost"
				save(a, "scans", attack)
				for i := range 8 {
					save(a, "scans", letters("inbox", 0, 30, fmt.Sprint("again ", i)))
				}
				time.Sleep(time.Minute)
				hasThesis := false
				for _, snap := range b.Committed(a, "scans") {
					files, err := b.Fake.FilesOf(snap.UUID)
					b.Check(err)
					hasThesis = hasThesis || files["thesis"] == "the only draft"
				}
				if !hasThesis || !a.HasSourceSnapshotWith("thesis", "the only draft") {
					t.Errorf("the state before the attack is gone: %s", a.KeptBy("scans"))
				}
				if alarms := b.Alarms(); len(alarms) > 8 {
					t.Errorf("the alarms are not bounded: %q", alarms)
				}
			})
		})
	}
}

//test:full
func TestIncident_AnOldAlarmIsLeftOutOfTheHints(t *testing.T) {
	for _, gap := range []time.Duration{time.Minute, 47 * time.Hour} {
		t.Run(gap.String(), func(t *testing.T) {
			withHomes(t, func(a, b *meshtest.Member) {
				save(a, "scans", letters("inbox", 0, 12, "second"))
				time.Sleep(time.Minute)
				meshtest.Pause(gap, a, b)
				save(a, "scans", map[string]string{"contract": "new work"})
				save(a, "homes", encrypted("pc", 0, 60))
				time.Sleep(time.Minute)
				for _, m := range []*meshtest.Member{a, b} {
					cause := massChangeOn(m)
					wantWords(t, cause.Text.String(), ransomware, "A separate warning about scans is still open.")
					hints := strings.Join(cause.Hints.Strings(), "\n")
					wantWords(t, hints, "rollback tank:homes --before-alarm")
					if strings.Contains(hints, "scans") || strings.Contains(hints, "acknowledge --from") {
						t.Errorf("the hints of %s concern scans: %s", m.Name, hints)
					}
				}

				done := a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
				wantWords(t, meshtest.WarningsOf(done), "scans has an alarm from another incident", "rollback tank:scans --before-alarm")
				if len(done.Shares) != 1 {
					t.Fatalf("the plain rollback has changed %+v, want only homes", done.Shares)
				}
				a.WantFile("scans", "contract", "new work")
			})
		})
	}
}
