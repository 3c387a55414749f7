package mesh

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/vault/backend"
	"btrmesh/internal/vault/recoverykey"
	"btrmesh/mesh/control"
)

// friends is an appliance that protects a share in a vault at b's home, which it reaches through the server.
type friends struct {
	*homes
	spare *member          // a new appliance
	dir   string           // of the vault
	code  string           // used up
	sheet control.AddVault // opens the vault with only the recovery sheet
}

func withFriend(t *testing.T, quota int64, test func(*friends)) {
	t.Helper()
	withHomes(t, 4, func(h *homes) {
		f := &friends{homes: h, spare: h.nodes[3], dir: filepath.Join(h.t.TempDir(), "guests", "nas-a")}
		h.server.switchGateway(true)
		h.b.useGateway(h.server)
		hosted := f.host(quota)
		f.code = hosted.Code
		h.a.newShare("photos", map[string]string{"one": "good"})
		h.a.newShare("photos/raw", map[string]string{"two": "good"})
		add := control.AddVault{Name: "friend", Location: hosted.Code, At: hosted.Gateways[0], Dry: control.Dry{DryRun: true}}
		_, err := h.a.AddVault(h.a.ctx(), add)
		h.a.check(err)
		add.DryRun = false
		added, err := h.a.AddVault(h.a.ctx(), add)
		h.a.check(err)
		_, err = h.a.ConfirmVault(h.a.ctx(), control.ConfirmVault{Vault: "friend", Key: added.Sheet.Key})
		h.a.check(err)
		f.sheet = control.AddVault{Location: added.Sheet.Location, Key: added.Sheet.Key, MustExist: true, TakeOver: true}
		h.a.protect(hourlyTo("friend"))
		h.a.wantSynced()
		test(f)
	})
}

func (m *member) asRoot() context.Context { return control.WithRoot(m.ctx(), true) }

func (f *friends) host(quota int64) control.GuestChange {
	f.t.Helper()
	hosted, err := f.b.HostVault(f.b.asRoot(), control.HostVault{Directory: f.dir, QuotaBytes: &quota, MinKeepSeconds: new(int64(2 * 3600))})
	f.b.check(err)
	time.Sleep(time.Second)
	return hosted
}

func (f *friends) guest() control.Guest {
	f.t.Helper()
	all, err := f.b.Guests(f.b.ctx(), control.None{})
	f.b.check(err)
	return all[0]
}

// deleteEverything does what an attacker on nas-a can do with the recovery key.
func (f *friends) deleteEverything() {
	f.t.Helper()
	storage := f.a.services.Vaults.Named("friend").Storage()
	for _, kind := range []backend.Kind{backend.Snapshot, backend.Index, backend.Pack, backend.Key, backend.Config} {
		f.a.check(storage.List(f.a.ctx(), kind, func(file backend.Info) error {
			return storage.Remove(context.Background(), backend.Handle{Kind: kind, Name: file.Name})
		}))
	}
}

func TestGuest_SheetRecoversAsOfATimeAfterEverythingWasDeleted(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		a, spare := f.a, f.spare
		a.wantShare("photos", "safe", 1)
		time.Sleep(10 * time.Minute)
		before := time.Now().UTC().Format(time.RFC3339)
		time.Sleep(10 * time.Minute)
		a.write("photos", map[string]string{"one": "encrypted"})
		a.wantSynced()
		f.deleteEverything()
		a.halt()
		f.b.restart()
		time.Sleep(30 * time.Minute)

		_, err := spare.AddVault(spare.ctx(), f.sheet)
		wantCode(t, err, control.CodeVaultNotFound)
		f.sheet.AsOf = before
		_, err = spare.AddVault(spare.ctx(), f.sheet)
		spare.check(err)
		spare.check(spare.recoverAll())
		spare.wantFile("photos", "one", "good")
		spare.wantFile("photos/raw", "two", "good")

		f.sheet.AsOf = time.Now().Add(-45 * time.Minute).UTC().Format(time.RFC3339)
		_, err = spare.AddVault(spare.ctx(), f.sheet)
		wantCode(t, err, control.CodeShareExists)

		spare.write("photos", map[string]string{"one": "new work"})
		spare.wantSynced()
		time.Sleep(3 * time.Hour) // the deleted names of the revived files expire
		if end := spare.checkVault("friend", true); end.Error != nil {
			t.Errorf("the check failed: %v", end.Error)
		}
		spare.wantShare("photos", "safe", 1)
		if len(f.b.memberNames())+len(spare.memberNames()) != 0 {
			t.Error("hosting has created a mesh")
		}
	})
}

func TestGuest_DeletedFilesExpireOnlyByASteadyClock(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		time.Sleep(time.Minute)
		f.sheet.AsOf = time.Now().UTC().Format(time.RFC3339)
		f.sheet.DryRun = true
		time.Sleep(time.Minute)
		f.deleteEverything()
		f.a.halt()
		f.b.setClock(365 * 24 * time.Hour)
		time.Sleep(time.Hour)
		_, err := f.spare.AddVault(f.spare.ctx(), f.sheet)
		f.spare.check(err)

		time.Sleep(2 * time.Hour)
		if g := f.guest(); g.UsedBytes != 0 {
			t.Errorf("%d bytes remain after the time for which they are kept", g.UsedBytes)
		}
		_, err = f.spare.AddVault(f.spare.ctx(), f.sheet)
		wantCode(t, err, control.CodeVaultNotFound)
	})
}

func TestGuest_QuotaStopsARunUntilItIsRaised(t *testing.T) {
	const quota = 2 << 20
	withFriend(t, quota, func(f *friends) {
		a := f.a
		a.write("photos", map[string]string{"video": blob(1, 3<<20)})
		a.wantSyncFailure("full")
		var stored int64
		a.check(filepath.WalkDir(f.dir, func(path string, entry fs.DirEntry, err error) error {
			if info, statErr := os.Stat(path); err == nil && statErr == nil && !entry.IsDir() {
				stored += info.Size()
			}
			return err
		}))
		if stored > quota {
			t.Errorf("the host stores %d bytes", stored)
		}
		if end := a.checkVault("friend", true); end.Error != nil {
			t.Errorf("a full vault cannot be read: %v", end.Error)
		}
		_, err := f.b.LimitGuest(f.b.ctx(), control.LimitGuest{Guest: "nas-a", QuotaBytes: new(int64(1 << 30))})
		a.check(err)
		a.wantSynced()
		time.Sleep(time.Minute)
		a.wantShare("photos", "safe", 1)
	})
}

func TestGuest_PruneSaysThatTheQuotaIsFreedLater(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		a := f.a
		edit := control.SetPolicy{Name: "friend"}
		edit.Set.KeepTarget = new("last=1")
		_, err := a.EditPolicy(a.ctx(), edit)
		a.check(err)
		for seed := range 3 {
			a.write("photos", map[string]string{"video": blob(byte(seed), 100<<10)})
			a.wantSynced()
			time.Sleep(time.Second) // retention follows the commit
		}
		before := f.guest().UsedBytes
		var end control.Operation
		a.check(a.PruneVault(a.ctx(), control.PruneVault{Vault: "friend"}, func(o control.Operation) error {
			end = o
			return nil
		}))
		if after := f.guest().UsedBytes; end.Pruned == nil || !end.Pruned.FreedLater || after < before {
			t.Errorf("the prune ended with %+v, and the quota in use went from %d to %d", end.Pruned, before, after)
		}
	})
}

func TestGuest_SurvivesLostDatabasesAtTheHostAndTheGateway(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		f.b.loseDatabase()
		f.server.loseDatabase()
		time.Sleep(time.Minute)
		f.a.write("photos", map[string]string{"one": "changed"})
		f.a.wantSynced()
		f.a.halt()

		_, err := f.spare.AddVault(f.spare.ctx(), f.sheet)
		f.spare.check(err)
		f.spare.check(f.spare.recoverAll())
		f.spare.wantFile("photos", "one", "changed")
	})
}

func TestGuest_EndedGuestIsRefusedUntilItGetsANewCode(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		a, b := f.a, f.b
		_, err := b.HostVault(b.asRoot(), control.HostVault{Directory: f.dir, QuotaBytes: new(int64(1 << 30))})
		wantCode(t, err, control.CodeVaultExists)
		_, err = b.EndGuest(b.ctx(), control.EndGuest{Guest: "nas-a"})
		b.check(err)
		a.write("photos", map[string]string{"one": "changed"})
		time.Sleep(90 * time.Minute)
		a.wantShare("photos", "late", 0)

		hosted := f.host(1 << 30)
		_, err = a.AddVault(a.ctx(), control.AddVault{Name: "friend", Location: hosted.Code, At: hosted.Gateways[0]})
		a.check(err)
		time.Sleep(time.Second)
		a.wantSynced()
		time.Sleep(time.Minute)
		a.wantShare("photos", "safe", 1)
	})
}

func TestGuest_StrangersOpenNothing(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		stranger, before := f.spare, f.guest().UsedBytes
		f.tcp.Drop(nil) // as if the host had a forwarded port
		direct := strings.Replace(f.sheet.Location, f.server.host().String(), f.b.host().String(), 1)
		for name, req := range map[string]control.AddVault{
			"a used code":   {Name: "mine", Location: f.code, At: f.b.address()},
			"a guessed key": {Location: direct, Key: recoverykey.New().Text(), MustExist: true, TakeOver: true},
		} {
			began := time.Now()
			_, err := stranger.AddVault(stranger.ctx(), req)
			if err == nil || !strings.Contains(err.Error(), "no guest with this key") || time.Since(began) > time.Second {
				t.Errorf("%s: %v after %s", name, err, time.Since(began))
			}
		}
		if after := f.guest().UsedBytes; after != before {
			t.Errorf("the vault went from %d to %d bytes", before, after)
		}
	})
}

func TestGuest_VaultIsRepairedAfterTheHostAltersIt(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		packs, err := filepath.Glob(filepath.Join(f.dir, "data", "*", "*"))
		f.a.check(err)
		for _, pack := range packs {
			content, err := os.ReadFile(pack)
			f.a.check(err)
			content[0] ^= 1
			f.a.check(os.WriteFile(pack, content, 0o600))
		}
		f.a.checkVault("friend", true)
		f.a.wantCondition("vault.harmed", true)
		f.a.wantSynced()
		f.a.halt()
		_, err = f.spare.AddVault(f.spare.ctx(), f.sheet)
		f.spare.check(err)
		f.spare.check(f.spare.recoverAll())
		f.spare.wantFile("photos", "one", "good")
	})
}

func TestHostVault_RefusesBadInput(t *testing.T) {
	withHomes(t, 3, func(h *homes) {
		b, top := h.b, h.t.TempDir()
		b.check(os.WriteFile(filepath.Join(top, "letter"), nil, 0o600))
		quota := new(int64(1 << 30))
		_, err := b.HostVault(b.asRoot(), control.HostVault{Directory: filepath.Join(top, "first"), QuotaBytes: quota})
		b.check(err)
		for name, c := range map[string]struct {
			req  control.HostVault
			code string
		}{
			"relative":       {control.HostVault{Directory: "guests/a", QuotaBytes: quota}, control.CodeUsage},
			"no quota":       {control.HostVault{Directory: filepath.Join(top, "a")}, control.CodeUsage},
			"negative keep":  {control.HostVault{Directory: filepath.Join(top, "a"), QuotaBytes: quota, MinKeepSeconds: new(int64(-1))}, control.CodeUsage},
			"bad name":       {control.HostVault{Directory: filepath.Join(top, "a b"), QuotaBytes: quota}, control.CodeBadName},
			"taken name":     {control.HostVault{Directory: filepath.Join(top, "a"), Name: "first", QuotaBytes: quota}, control.CodeNameTaken},
			"other files":    {control.HostVault{Directory: filepath.Dir(top), Name: "a", QuotaBytes: quota}, control.CodeBadDestination},
			"inside a guest": {control.HostVault{Directory: filepath.Join(top, "first", "data"), QuotaBytes: quota}, control.CodeBadDestination},
			"unmounted pool": {control.HostVault{Directory: "/no-such-pool/guests/a", QuotaBytes: quota}, control.CodePoolAbsent},
		} {
			if _, err := b.HostVault(b.asRoot(), c.req); err == nil || control.AsError(err).Code != c.code {
				t.Errorf("%s: %v, want %s", name, err, c.code)
			}
		}
	})
}
