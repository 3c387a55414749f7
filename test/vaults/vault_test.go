package vaults

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/vault/recoverykey"
)

// skipDays moves the wall clock ahead, which costs far less than simulating the days, and waits for the daily work.
func skipDays(m *meshtest.Member, days int) {
	m.SetClock(m.Skew() + time.Duration(days)*24*time.Hour + time.Minute)
	time.Sleep(65 * time.Minute)
}

func keepInVault(m *meshtest.Member, policy string) {
	m.T.Helper()
	edit := control.SetPolicy{Name: "usb"}
	edit.Set.KeepTarget = &policy
	_, err := m.EditPolicy(m.Ctx(), edit)
	m.Check(err)
}

func checkVault(m *meshtest.Member, name string, readData bool) (end control.Operation) {
	m.T.Helper()
	m.Check(m.CheckVault(m.Ctx(), control.CheckVault{Vault: name, ReadData: readData}, func(o control.Operation) error {
		end = o
		return nil
	}))
	return end
}

// recoverFrom takes over a vault and recovers from it.
func recoverFrom(m *meshtest.Member, v meshtest.Vault) {
	m.T.Helper()
	_, err := m.AddVault(m.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
	m.Check(err)
	m.Check(m.RecoverAll())
}

// files returns the paths of the vault's files of one kind.
func files(t *testing.T, v meshtest.Vault, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(v.Dir, pattern))
	if err != nil || len(paths) == 0 {
		t.Fatalf("the vault has no %s: %v", pattern, err)
	}
	return paths
}

func unplug(t *testing.T, v meshtest.Vault) (plugIn func()) {
	t.Helper()
	must(t, os.Rename(v.Dir, v.Dir+".away"))
	must(t, os.Mkdir(v.Dir, 0o700))
	return func() {
		must(t, os.Remove(v.Dir)) // fails if anything was written to the mount point
		must(t, os.Rename(v.Dir+".away", v.Dir))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

//test:full
func TestVault_ProtectsAnApplianceWithoutPeers(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		a.WantTasks("photos-raw-usb photos-usb")
		a.WantShare("photos", "safe", 1)
		a.Write("photos", map[string]string{"one": "changed"})
		a.WantSynced()
		a.WantLastRun("photos-usb", "incremental", 2)
		a.Restart()
		skipDays(a, 2)
		a.WantShare("photos", "safe", 1)
		a.WantCondition("vault.harmed", false)
		if v := a.Vault("usb"); v.State != control.VaultOK || a.Now().Sub(v.CheckedAt) > 2*time.Hour || len(v.Shares) != 2 {
			a.T.Errorf("the vault is %+v, want it checked, with two shares", v)
		}
	})
}

func TestVault_CountsOnlyAfterItsKeyWasEntered(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.NewShare("photos", map[string]string{"one": "good"})
		added, err := a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: filepath.Join(a.T.TempDir(), "vault")})
		a.Check(err)
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.WantShare("photos", "pending", 0)
		a.WantCondition("vault.unconfirmed", true)

		_, err = a.ConfirmVault(a.Ctx(), control.ConfirmVault{Vault: "usb", Key: recoverykey.New().Text()})
		meshtest.WantCode(a.T, err, problem.CodeWrongKey)
		a.WantShare("photos", "pending", 0)
		_, err = a.ConfirmVault(a.Ctx(), control.ConfirmVault{Vault: "usb", Key: strings.ToLower(added.Sheet.Key)})
		a.Check(err)
		a.WantShare("photos", "safe", 1)

		status, err := json.Marshal(a.Overview())
		a.Check(err)
		for what, text := range map[string]string{"log": a.Log.String(), "export": a.MustExport(), "status": string(status)} {
			if strings.Contains(text, added.Sheet.Key) {
				a.T.Errorf("the %s contains the key", what)
			}
		}
	})
}

func TestVault_RefusesBadAdditions(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		empty := filepath.Join(a.T.TempDir(), "new")
		other := recoverykey.New().Text()
		for _, c := range []struct {
			on   *meshtest.Member
			req  control.AddVault
			code string
		}{
			{spare, control.AddVault{Name: "usb", Location: v.Dir}, problem.CodeKeyNeeded},
			{spare, control.AddVault{Name: "usb", Location: v.Dir, Key: other}, problem.CodeWrongKey},
			{spare, control.AddVault{Name: "usb", Location: empty, Key: "password"}, problem.CodeWrongKey},
			{spare, control.AddVault{Location: empty, Key: v.Key, MustExist: true}, problem.CodeVaultNotFound},
			{spare, control.AddVault{Name: "usb", Location: filepath.Join(empty, "below")}, problem.CodePoolAbsent},
			{spare, control.AddVault{Name: "usb", Location: filepath.Dir(v.Dir)}, problem.CodeBadDestination},
			{spare, control.AddVault{Name: "usb", Location: "relative"}, problem.CodeUsage},
			{spare, control.AddVault{Name: "../usb", Location: empty}, problem.CodeBadName},
			{spare, control.AddVault{Name: "nas-b", Location: empty}, problem.CodeNameTaken},
			{a, control.AddVault{Name: "usb", Location: empty}, problem.CodeVaultNotFound},
			{a, control.AddVault{Name: "second", Location: v.Dir, Key: v.Key}, problem.CodeVaultExists},
		} {
			_, err := c.on.AddVault(c.on.Ctx(), c.req)
			meshtest.WantCode(a.T, err, c.code)
		}
		if _, err := os.Stat(empty); err == nil {
			a.T.Errorf("a refused request has created %s", empty)
		}
		a.WantShare("photos", "safe", 1)
	})
}

// forgetLocally changes the share until only the vault has its first snapshot.
func forgetLocally(a *meshtest.Member) (first string) {
	first = a.Pin("photos@nas-a", 0)
	for _, content := range []string{"second", "third", "fourth", "fifth"} {
		a.Write("photos", map[string]string{"one": content})
		a.Write("photos/raw", map[string]string{"two": content})
		time.Sleep(time.Second)
		a.WantSynced()
	}
	for _, snap := range a.SnapshotsOf() {
		if snap.Name == first {
			a.T.Fatalf("snapshot %s is still in the pool", first)
		}
	}
	return first
}

//test:full
func TestVault_RestoresWhatOnlyItStillHas(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		first := forgetLocally(a)
		if got, err := a.RestoredFile(fileapi.RestoreFile{Path: "photos/one", At: first}); got != "good" {
			a.T.Errorf("the file contains %q, %v; want its first content", got, err)
		}
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-usb", At: first, As: "restored"}))
		a.WantFile("restored/raw", "two", "good")

		a.RollBack("photos", first)
		a.WantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
		a.WantFile("photos/raw", "two", "good")
		time.Sleep(2 * time.Hour)
		a.WantShare("photos", "safe", 1)
	})
}

//test:full
func TestVault_RetentionAndPruneReclaimSpace(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		keepInVault(a, "last=2")
		for range 8 {
			a.Write("photos/raw", map[string]string{"two": randomText(200_000)})
			a.WantSynced()
			time.Sleep(time.Second) // retention follows the commit, and skipDays restarts the daemon
		}
		before := a.Vault("usb")
		skipDays(a, 1)
		if after := a.Vault("usb"); after.Snapshots != 4 || after.StoredBytes > before.StoredBytes/2 {
			a.T.Errorf("the vault has %d snapshots in %d bytes, want 4 in at most half of %d", after.Snapshots, after.StoredBytes, before.StoredBytes)
		}
		if end := checkVault(a, "usb", true); end.Error != nil {
			a.T.Errorf("the check after the prune fails: %s", end.Error.Text())
		}
	})
}

func randomText(n int) string {
	var text strings.Builder
	for text.Len() < n {
		text.WriteString(recoverykey.New().Text())
	}
	return text.String()
}

//test:full
func TestVault_GuardKeepsTheStateBeforeAnAttack(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		keepInVault(a, "last=1")
		a.NewShare("docs", meshtest.NumberedFiles(0, 50, "good"))
		time.Sleep(time.Hour)
		for _, content := range []string{"encrypted", "again", "and again", "once more"} {
			a.Write("docs", meshtest.NumberedFiles(0, 50, content))
			time.Sleep(time.Hour)
		}
		a.WantCondition("guard.mass_change", true)
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.WantExactly("docs", meshtest.NumberedFiles(0, 50, "good"))
	})
}

func sizeOf(t *testing.T, path string) int64 {
	t.Helper()
	info, err := os.Stat(path)
	must(t, err)
	return info.Size()
}

func TestVault_RefusesWhatNeedsBtrfs(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		ctx, replica := a.Ctx(), "photos@"+a.Name
		_, failover := a.TakeOverAs(replica, "copy")
		_, samba := a.Samba(ctx, control.SambaRequest{Share: replica})
		_, relay := a.AddTask(ctx, control.AddTask{Share: replica, To: "usb"})
		_, path := a.LocateSnapshot(ctx, control.LocateSnapshot{Replica: replica})
		for name, err := range map[string]error{"failover": failover, "samba": samba, "relay": relay, "path": path} {
			if err == nil || !strings.Contains(err.Error(), "the copy is in vault usb") {
				a.T.Errorf("%s: %v; want a refusal that names the vault", name, err)
			}
		}
	})
}

func TestVault_ExportAppliesWithoutChangeOrSecret(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, v meshtest.Vault) {
		a.NewShare("docs", map[string]string{"one": "good"})
		second := a.MustAddVault("second")
		const task = "\n[[task]]\nshare = 'docs'\nto = 'second'\nevery = '1h'\n"
		applied, err := a.Apply(a.Ctx(), control.Apply{TOML: a.MustExport() + task})
		if err != nil || !applied.Changed {
			a.T.Fatalf("applying a task to a vault: %+v, %v", applied, err)
		}
		text := a.MustExport()
		if strings.Contains(text, v.Key) || strings.Contains(text, second.Key) {
			a.T.Errorf("the export has a key:\n%s", text)
		}
		if again, err := a.Apply(a.Ctx(), control.Apply{TOML: text}); err != nil || again.Changed {
			a.T.Errorf("applying the export: %+v, %v; want no change\n%s", again, err, text)
		}
	})
}

func TestSpace_DividesAVaultAmongItsShares(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		all, err := a.Space(a.Ctx(), control.SpaceRequest{})
		a.Check(err)
		i := slices.IndexFunc(all, func(p control.PoolSpace) bool { return p.Pool == "vault/usb" })
		if i < 0 || len(all[i].Uses) != 2 || all[i].Uses[0].Name != "photos" || all[i].Uses[1].UsedBytes == 0 {
			a.T.Errorf("the space is %+v, want the vault with both shares, the larger first", all)
		}
	})
}

func TestVault_RemovalWaitsForBriefWork(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "usb"})
		a.Check(err)
		checked := make(chan error)
		go func() {
			checked <- a.CheckVault(a.Ctx(), control.CheckVault{Vault: "usb"}, func(control.Operation) error { return nil })
		}()
		time.Sleep(time.Millisecond) // the check is taking its lock
		_, err = a.RemoveVault(a.Ctx(), control.RemoveVault{Vault: "usb"})
		a.Check(<-checked)
		a.Check(err)
	})
}
