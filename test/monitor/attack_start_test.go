package monitor

import (
	"maps"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withVaultToo is like withHomes, with a place that only counts.
func withVaultToo(t *testing.T, test func(a, b *meshtest.Member)) {
	t.Helper()
	withHomes(t, func(a, b *meshtest.Member) {
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.WantSynced()
		test(a, b)
	})
}

//test:full
func TestRollback_ReturnsToTheStartOfAnAttackWithEvidence(t *testing.T) {
	for name, before := range map[string]func(a, b *meshtest.Member){
		"honest edits":  func(a, _ *meshtest.Member) { save(a, "homes", letters("laptop", 400, 450, "second")) },
		"an open chore": func(a, _ *meshtest.Member) { save(a, "homes", letters("laptop", 300, 540, "second")) },
		"a chore in a part": func(a, _ *meshtest.Member) {
			save(a, "homes/mail", letters("inbox", 0, 30, "second"))
			save(a, "homes/mail", map[string]string{"draft": "new work"})
		},
		"an attack whose folder was rolled back": func(a, b *meshtest.Member) {
			save(a, "homes", encrypted("pc", 0, 60))
			time.Sleep(time.Minute)
			a.RollBack("homes/pc", massChangeOn(a).Alarms[0].Snapshot)
			acknowledge(b, "homes@nas-a")
			a.WantSynced()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withVaultToo(t, func(a, b *meshtest.Member) {
				a.NewShare("homes/mail", letters("inbox", 0, 30, "first"))
				a.WantSynced()
				before(a, b)
				save(a, "homes", map[string]string{"contract": "new work"})
				want := map[string]map[string]string{}
				for _, share := range []string{"homes", "homes/mail"} {
					files, err := a.Fake.FilesOf(a.SubvolumeOf(share))
					a.Check(err)
					want[share] = files
				}
				save(a, "homes", encrypted("laptop", 0, 200))
				time.Sleep(time.Minute)
				wantWords(t, massChangeOn(a).Text.String(), "The unreadable files in homes/laptop ")
				for range 2 { // a repetition must go no further
					a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"homes"}, BeforeAlarm: true}))
					for share, files := range want {
						got, err := a.Fake.FilesOf(a.SubvolumeOf(share))
						a.Check(err)
						if !maps.Equal(got, files) {
							t.Fatalf("%s differs from its state before the attack", share)
						}
					}
					a.WantSynced()
				}
			})
		})
	}
}

//test:full
func TestRollback_IncludesTheSlowStartOfAnAttackWithEvidence(t *testing.T) {
	withVaultToo(t, func(a, _ *meshtest.Member) {
		for i := 0; i < 15; i += 5 {
			save(a, "homes", encrypted("pc", i, i+5))
		}
		save(a, "homes", encrypted("laptop", 0, 200))
		time.Sleep(time.Minute)
		a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"homes"}, BeforeAlarm: true}))
		a.WantFile("homes", "pc/letter-0.txt", letters("pc", 0, 1, "first")["pc/letter-0.txt"])
	})
}

// attackSlowly encrypts 40 files in pc, which is below the threshold of homes. Only the last run has enough for evidence.
func attackSlowly(a *meshtest.Member) {
	for i := 0; i < 15; i += 5 {
		save(a, "homes", encrypted("pc", i, i+5))
	}
	save(a, "homes", encrypted("pc", 15, 40))
	time.Sleep(time.Minute)
}

// wantSlowAttackUndone attacks homes slowly, and checks that no hint leaves an encrypted file or discards earlier work.
func wantSlowAttackUndone(t *testing.T, a *meshtest.Member) {
	t.Helper()
	want, err := a.Fake.FilesOf(a.SubvolumeOf("homes"))
	a.Check(err)
	attackSlowly(a)
	cause := massChangeOn(a)
	wantWords(t, cause.Text.String(), ransomware)
	if state := a.ProtectionOf("homes").State; state != "mass_change" {
		t.Errorf("during the alarm, the share is %s", state)
	}
	rollBacks := []control.Rollback{{Shares: []string{"homes"}, BeforeAlarm: true}}
	for _, hint := range cause.Hints.Strings() {
		if _, options, isOfFolder := strings.Cut(hint, "rollback tank:homes/pc --to "); isOfFolder {
			rollBacks = []control.Rollback{{Shares: []string{"homes/pc"}, To: strings.Fields(options)[0]}, rollBacks[0]}
		}
	}
	for _, req := range rollBacks {
		a.Succeeds(a.TryRollback(req))
		got, err := a.Fake.FilesOf(a.SubvolumeOf("homes"))
		a.Check(err)
		if !maps.Equal(got, want) {
			t.Fatalf("after %+v, homes differs from its state before the attack", req)
		}
	}
}

//test:full
func TestHints_UndoAllOfASlowAttack(t *testing.T) {
	for name, before := range map[string]func(a *meshtest.Member){
		"a target and a vault": func(*meshtest.Member) {},
		"a chore and new files": func(a *meshtest.Member) {
			save(a, "homes", letters("laptop", 300, 540, "second"))
			save(a, "homes", letters("new", 0, 10, "first"))
		},
		"the base of an archived task": func(a *meshtest.Member) {
			_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "everything"})
			a.Check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withVaultToo(t, func(a, _ *meshtest.Member) {
				before(a)
				wantSlowAttackUndone(t, a)
			})
		})
	}
}

//test:full
func TestHints_UndoAllOfASlowAttackWithOnlyAVault(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.NewShare("homes", letters("pc", 0, 600, "first"))
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.WantSynced()
		save(a, "homes", letters("new", 0, 10, "first"))
		wantSlowAttackUndone(t, a)
		acknowledge(a, "homes")
		a.WantSynced()
		a.WantCondition("guard.mass_change", false)
	})
}

//test:full
func TestHints_OfferNoRollbackForAChoreBeforeAnAttack(t *testing.T) {
	withHomes(t, func(a, _ *meshtest.Member) {
		save(a, "homes", letters("laptop", 300, 540, "second"))
		save(a, "homes", encrypted("pc", 0, 60))
		time.Sleep(time.Minute)
		warnings := massChangeOn(a).Warnings
		if len(warnings) != 2 {
			t.Fatalf("the warnings are %+v, want one for the chore and one for the attack", warnings)
		}
		for _, w := range warnings {
			offersRollback := strings.Contains(strings.Join(w.Hints.Strings(), "\n"), " rollback ")
			if offersRollback != strings.Contains(w.Text.String(), ransomware) {
				t.Errorf("%q has the hints %q", w.Text, w.Hints)
			}
		}
	})
}
