//go:build root

package vaults

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/meshtest"
	"btrmesh/vault/backend"
	"btrmesh/vault/repo"
)

// resticUser runs stock restic on the vault of a simulated appliance, which has two states of photos and photos/raw.
type resticUser struct {
	t *testing.T
	meshtest.Vault
	first string            // the name of the older state, which is pinned
	want  map[string]string // in the newest state of photos
}

func withRestic(t *testing.T, test func(a, spare *meshtest.Member, u *resticUser)) {
	t.Helper()
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		u := &resticUser{t: a.T, Vault: v, first: a.Pin("photos@nas-a", 0), want: newestPhotos()}
		time.Sleep(time.Minute)
		a.Write("photos", map[string]string{"one": "newer"})
		a.Write("photos/raw", map[string]string{"two": "newer"})
		a.WantSynced()
		time.Sleep(time.Minute + 7*time.Second) // between two rounds of upkeep
		test(a, spare, u)
	})
}

func newestPhotos() map[string]string { return map[string]string{"one": "newer", "dir/deep": "good"} }

func (u *resticUser) fileWith(text string) string {
	path := filepath.Join(u.t.TempDir(), "file")
	must(u.t, os.WriteFile(path, []byte(text+"\n"), 0o600))
	return path
}

// run runs commands that are separated by semicolons.
func (u *resticUser) run(commands string, lastArgs ...string) {
	u.t.Helper()
	for command := range strings.SplitSeq(commands, ";") {
		lab.Restic(u.t, u.Dir, u.fileWith(u.Key), nil, append(strings.Fields(command), lastArgs...)...)
	}
}

// dropRecords does to some snapshots what restic does to those of earlier releases.
func (u *resticUser) dropRecords(selects func(s repo.Stored, isNewest bool) bool) {
	r, err := repo.Open(u.t.Context(), backend.NewDir(u.Dir), u.Key, repo.Options{})
	must(u.t, err)
	must(u.t, r.Write(u.t.Context(), func(ctx context.Context, w *repo.Writer) error {
		all, _, err := w.Snapshots(ctx)
		for _, s := range all {
			if selects(s, s.Time.Equal(all[len(all)-1].Time)) {
				s.Record = nil
				s.Original = &s.ID
				_, err := w.Commit(ctx, s.Snapshot)
				must(u.t, errors.Join(err, w.Forget(ctx, s.ID)))
			}
		}
		return err
	}))
	must(u.t, r.Close())
}

func runs(commands string, lastArgs ...string) func(*resticUser) {
	return func(u *resticUser) { u.run(commands, lastArgs...) }
}

func excludesDeep(commands string) func(*resticUser) {
	return func(u *resticUser) {
		u.run(commands)
		delete(u.want, "dir/deep")
	}
}

func dropsRecords(selects func(s repo.Stored, isNewest bool) bool) func(*resticUser) {
	return func(u *resticUser) { u.dropRecords(selects) }
}

var resticUses = map[string]struct {
	use     func(*resticUser)
	warning string // of a recovery
	deletes bool   // the older state
	edits   bool   // the newest state, so that the appliance has to store it again
	unpins  bool   // if the appliance is lost
}{
	"tag":               {use: runs("tag --add nas; tag --remove btrmesh; tag --set other")},
	"new host and time": {use: runs("rewrite --forget --new-host other --new-time", "2020-01-01 00:00:00")},
	"rewrite beside":    {use: runs("rewrite --exclude /photos/dir/deep; tag --add nas")},
	"rewrite":           {use: excludesDeep("rewrite --exclude /photos/dir --forget; prune"), edits: true, warning: "restic has rewritten"},
	"rewrite, then forget": {
		use: excludesDeep("rewrite --exclude /photos/dir; forget --keep-tag rewrite --prune"), edits: true, warning: "restic has rewritten",
	},
	"forget":              {use: runs("forget --keep-last 1"), deletes: true},
	"forget the manifest": {use: runs("forget --group-by host --keep-last 2 --prune"), deletes: true},
	"prune": {
		use: runs("prune --max-unused 0 --repack-small --repack-uncompressed --compression max; prune --repack-cacheable-only"),
	},
	"repair": {use: runs("repair index --read-all-packs; repair snapshots --forget")},
	"repair packs": {use: func(u *resticUser) {
		cmd := exec.Command("restic", "--no-cache", "-r", u.Dir, "-p", u.fileWith(u.Key), "repair", "packs")
		cmd.Dir = u.t.TempDir() // for its copies of the packs
		for _, pack := range files(u.t, u.Vault, "data/*/*") {
			cmd.Args = append(cmd.Args, filepath.Base(pack))
		}
		must(u.t, cmd.Run())
	}},
	// restic 0.20.0 fails at random to recover more than one root.
	"recover":         {use: runs("forget --keep-last 1 --path /photos; recover"), deletes: true, warning: "passed over 1 snapshot"},
	"migrate, unlock": {use: runs("migrate upgrade_repo_v2; unlock --remove-all")},
	"backup":          {use: func(u *resticUser) { u.run("backup --tag btrmesh", u.fileWith("other")) }, warning: "passed over 1 snapshot"},
	"key add": {use: func(u *resticUser) {
		const password = "0123456789abcdef0123456789abcdef" // it looks like a recovery key
		u.run("key add --new-password-file", u.fileWith(password))
		u.Key = password
	}},
	"no records":        {use: dropsRecords(func(repo.Stored, bool) bool { return true }), unpins: true},
	"no newest records": {use: dropsRecords(func(_ repo.Stored, isNewest bool) bool { return isNewest })},
	"no older records":  {use: dropsRecords(func(_ repo.Stored, isNewest bool) bool { return !isNewest }), unpins: true},
	"no inner records":  {use: dropsRecords(func(s repo.Stored, _ bool) bool { return s.Paths[0] == "/photos/raw" })},
	"no outer records":  {use: dropsRecords(func(s repo.Stored, _ bool) bool { return s.Paths[0] == "/photos" }), unpins: true},
}

// takeOver returns the plan for recovering from a vault.
func takeOver(m *meshtest.Member, v meshtest.Vault) control.RecoveryPlan {
	m.T.Helper()
	_, err := m.AddVault(m.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
	m.Check(err)
	plan, err := m.RecoveryPlan(m.Ctx(), control.Recover{})
	m.Check(err)
	return plan
}

func wantWarning(t *testing.T, warnings []string, want string) {
	t.Helper()
	if !strings.Contains(strings.Join(warnings, "\n"), want) {
		t.Errorf("the warnings are %q, want %q", warnings, want)
	}
}

//test:full
func TestRestic_LostApplianceIsRecovered(t *testing.T) {
	for name, c := range resticUses {
		t.Run(name, func(t *testing.T) {
			withRestic(t, func(a, spare *meshtest.Member, u *resticUser) {
				a.Halt()
				c.use(u)
				wantWarning(a.T, takeOver(spare, u.Vault).Warnings.Strings(), c.warning)
				if got := spare.Vault(onlyVault(spare)).Snapshots; got != 4 && !c.deletes {
					a.T.Errorf("the vault has %d snapshots, want 4", got)
				}
				spare.Check(spare.RecoverAll())
				spare.WantExactly("photos", u.want)
				spare.WantExactly("photos/raw", map[string]string{"two": "newer"})
				if !c.deletes {
					_, err := spare.TryRestore(control.RestoreShare{Share: "photos", At: u.first, As: "first"})
					spare.Check(err)
					spare.WantFile("first", "one", "good")
					spare.WantFile("first/raw", "two", "good")
				}
				if kept := spare.KeptBy("photos"); !c.deletes && !c.unpins && !strings.Contains(kept, "pinned") {
					a.T.Errorf("the pin is lost: %s", kept)
				}
				spare.Restart()
				spare.Write("photos", map[string]string{"one": "latest"})
				time.Sleep(time.Minute)
				spare.WantSynced()
				spare.WantShare("photos", "safe", 1)
				spare.WantCondition("vault.harmed", false)
			})
		})
	}
}

func onlyVault(m *meshtest.Member) string {
	all, err := m.Vaults(m.Ctx(), control.None{})
	m.Check(err)
	return all[0].Name
}

//test:long
func TestRestic_LiveApplianceCarriesOn(t *testing.T) {
	for name, c := range resticUses {
		t.Run(name, func(t *testing.T) {
			withRestic(t, func(a, spare *meshtest.Member, u *resticUser) {
				c.use(u)
				checkVault(a, "usb", true)
				a.WantCondition("vault.harmed", c.deletes)
				time.Sleep(time.Minute) // no run is scheduled, so a false "safe" would stay
				want := int64(4)
				if c.edits {
					want += 2
				}
				if got := a.Vault("usb").Snapshots; got != want && !c.deletes {
					a.T.Errorf("the vault has %d snapshots, want %d", got, want)
				}
				a.WantShare("photos", "safe", 1)
				if kept := a.KeptBy("photos@nas-a"); !c.deletes && !strings.Contains(kept, "pinned") {
					a.T.Errorf("the pin is lost: %s", kept)
				}
				a.Halt()
				u.run("check --read-data")
				recoverFrom(spare, u.Vault)
				spare.WantExactly("photos", newestPhotos())
				spare.WantExactly("photos/raw", map[string]string{"two": "newer"})
				spare.WantTasks("photos-raw-usb photos-usb")
			})
		})
	}
}

func TestRestic_RewrittenPartStaysInItsShare(t *testing.T) {
	withRestic(t, func(a, spare *meshtest.Member, u *resticUser) {
		a.Halt()
		u.run("rewrite --exclude two --forget")
		takeOver(spare, u.Vault)
		_, err := spare.TryRestore(control.RestoreShare{Share: "photos", At: u.first, As: "first"})
		spare.Check(err)
		spare.WantFile("first", "one", "good")
		spare.WantExactly("first/raw", map[string]string{})
	})
}

func TestRestic_DeletedSnapshotLeavesNoSpare(t *testing.T) {
	withRestic(t, func(a, spare *meshtest.Member, u *resticUser) {
		second := a.Shown("photos-usb").Base
		u.run("rewrite --new-host other")
		a.Write("photos", map[string]string{"one": "latest"})
		a.WantSynced()
		time.Sleep(time.Second)
		_, err := a.DeleteSnapshots(a.Ctx(), control.DeleteSnapshots{Share: "photos@nas-a", Snapshot: second})
		a.Check(err)
		want := a.Vault("usb").Snapshots
		a.Halt()
		takeOver(spare, u.Vault)
		if got := spare.Vault("usb").Snapshots; got != want {
			a.T.Errorf("the vault has %d snapshots, want %d", got, want)
		}
	})
}

//test:full
func TestRestic_RecoveryNamesAMissingPart(t *testing.T) {
	for _, command := range []string{"forget --path /photos/raw --unsafe-allow-remove-all", "rewrite --exclude /photos/raw --forget"} {
		t.Run(command[:6], func(t *testing.T) {
			withRestic(t, func(a, spare *meshtest.Member, u *resticUser) {
				a.Halt()
				u.run(command)
				wantWarning(a.T, takeOver(spare, u.Vault).Warnings.Strings(), "no snapshot of photos/raw")
				meshtest.WantError(a.T, spare.RecoverAll(), problem.CodeRunFailed, "--allow-missing")
				spare.Check(spare.Recover(spare.Ctx(), control.Recover{AllowMissing: true}, func(control.Operation) error { return nil }))
				spare.WantExactly("photos", u.want)
			})
		})
	}
}

func TestRestic_RepairedSnapshotHasTheOtherFiles(t *testing.T) {
	withRestic(t, func(a, spare *meshtest.Member, u *resticUser) {
		a.Write("photos", map[string]string{"lost": randomText(50_000)})
		a.WantSynced()
		time.Sleep(time.Second)
		a.Halt()
		bySize := func(x, y string) int { return int(sizeOf(a.T, x) - sizeOf(a.T, y)) }
		must(a.T, os.Remove(slices.MaxFunc(files(a.T, u.Vault, "data/*/*"), bySize)))
		u.run("repair index; repair snapshots --forget")
		wantWarning(a.T, takeOver(spare, u.Vault).Warnings.Strings(), "missing or incomplete")
		spare.Check(spare.RecoverAll())
		u.want["lost"] = ""
		spare.WantExactly("photos", u.want)
	})
}

//test:full
func TestRestic_CopyToItsOwnRepository(t *testing.T) {
	withRestic(t, func(a, spare *meshtest.Member, u *resticUser) {
		a.Halt()
		other := &resticUser{t: a.T, Dir: a.T.TempDir(), Key: "correct horse"}
		other.run("init --repository-version 1")
		other.run("copy --from-repo", u.Dir, "--from-password-file", u.fileWith(u.Key))
		_, err := spare.AddVault(spare.Ctx(), control.AddVault{Location: other.Dir, Key: other.Key, MustExist: true})
		meshtest.WantError(a.T, err, problem.CodePoolAbsent, "restic migrate upgrade_repo_v2")
		other.run("migrate upgrade_repo_v2")
		recoverFrom(spare, other.Vault)
		spare.WantExactly("photos", u.want)
		spare.WantFile("photos/raw", "two", "newer")
		spare.WantTasks("photos-raw-usb photos-usb")
	})
}

func TestRestic_RecoveryFailsIfItPassesOverEverything(t *testing.T) {
	withRestic(t, func(a, spare *meshtest.Member, u *resticUser) {
		a.Halt()
		u.run("forget --host nas-a --unsafe-allow-remove-all")
		u.run("backup", u.fileWith("the owner's own backup"))
		added, err := spare.AddVault(spare.Ctx(), control.AddVault{Name: "usb", Location: u.Dir, Key: u.Key})
		spare.Check(err)
		wantWarning(a.T, phrase.Strings(added.Warnings), "1 snapshot of other programs")
		meshtest.WantError(a.T, spare.RecoverAll(), problem.CodeRestoreIncomplete, "restic restore")
	})
}

//test:full
func TestRestic_RevokedKeyIsNotPutBack(t *testing.T) {
	const password = "correct horse"
	for name, revoke := range map[string]func(*resticUser){
		"passwd": func(u *resticUser) { u.run("key passwd --new-password-file", u.fileWith(password)) },
		"remove": func(u *resticUser) {
			ours := filepath.Base(files(u.t, u.Vault, "keys/*")[0])
			u.run("key add --new-password-file", u.fileWith(password))
			u.Key = password
			u.run("key remove", ours)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRestic(t, func(a, spare *meshtest.Member, u *resticUser) {
				old := u.Vault
				revoke(u)
				time.Sleep(time.Minute)
				a.WantShare("photos", "pending", 0)
				a.Restart()
				meshtest.WantError(a.T, checkVault(a, "usb", false).Error, problem.CodeWrongKey, "no longer opens")
				wantOpens(a.T, old, false)
				for _, wrong := range []string{old.Key, "wrong"} {
					_, err := a.ConfirmVault(a.Ctx(), control.ConfirmVault{Vault: "usb", Key: wrong})
					meshtest.WantCode(a.T, err, problem.CodeWrongKey)
				}

				u.Key = password
				if name == "remove" { // the owner has forgotten the password
					change, err := a.RekeyVault(a.Ctx(), control.RekeyVault{Vault: "usb"})
					a.Check(err)
					wantWarning(a.T, phrase.Strings(change.Warnings), "1 other key")
					u.Key = change.Sheet.Key
				}
				_, err := a.ConfirmVault(a.Ctx(), control.ConfirmVault{Vault: "usb", Key: u.Key})
				a.Check(err)
				time.Sleep(time.Minute)
				a.WantShare("photos", "safe", 1)
				a.Halt()
				wantOpens(a.T, old, false)
				u.run("snapshots")
				recoverFrom(spare, u.Vault)
				spare.WantExactly("photos", u.want)
			})
		})
	}
}

//test:full
func TestVault_LeftoversOfAFailedRunMakeRoom(t *testing.T) {
	t.Parallel()
	vault := filepath.Join(lab.MountExt4(t, "48M"), "vault")
	a := lab.New(t, "nas-a").Nodes[0]
	share, key := a.Share("photos"), filepath.Join(a.Dir, "key")
	a.Start()
	a.Must("vault", "add", "usb", vault, "--key-file", key)
	a.Must("protect", "--to", "usb", "--every", "1h", "--yes")
	a.Must("sync")
	lab.WriteRandom(t, filepath.Join(share, "large"), 80<<20)
	if _, _, code := a.Run("sync"); code == 0 {
		t.Fatal("the large file has fitted")
	}
	must(t, os.Remove(filepath.Join(share, "large")))
	lab.WriteRandom(t, filepath.Join(share, "work"), 24<<20)
	a.Must("sync")
	restored := filepath.Join(a.Dir, "restored")
	a.Must("restore", "photos/work", "--from", vault, "--key-file", key, "--to", restored)
	if lab.ReadText(t, restored) != lab.ReadText(t, filepath.Join(share, "work")) {
		t.Error("the restored file differs")
	}
}

//test:full
func TestVault_SuggestedThinningMakesRoomInTheNextRun(t *testing.T) {
	t.Parallel()
	vault := filepath.Join(lab.MountExt4(t, "64M"), "vault")
	a := lab.New(t, "nas-a").Nodes[0]
	share := a.Share("photos")
	a.Start()
	a.Must("vault", "add", "usb", vault, "--key-file", filepath.Join(a.Dir, "key"))
	a.Must("protect", "--to", "usb", "--every", "1h", "--keep-target", "24", "--yes")
	stderr, code := "", 0
	for run := 0; code == 0 && run < 10; run++ {
		lab.WriteRandom(t, filepath.Join(share, "large"), 10<<20)
		_, stderr, code = a.Run("sync")
	}
	_, hint, _ := strings.Cut(stderr, "by deleting the oldest snapshots: sudo btrmesh ")
	command, _, found := strings.Cut(hint, "\n")
	if !found {
		t.Fatalf("sync exits with %d: %s", code, stderr)
	}
	a.Must(append(strings.Fields(command), "--yes")...)
	a.Must("sync")
}
