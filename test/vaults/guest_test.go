package vaults

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/vault/backend"
	"btrmesh/vault/recoverykey"
)

// friends is an appliance that protects a share in a vault at b's home, which it reaches through the server.
type friends struct {
	*meshtest.Homes
	spare *meshtest.Member // a new appliance
	dir   string           // of the vault
	code  string           // used up
	sheet control.AddVault // opens the vault with only the recovery sheet
}

func withFriend(t *testing.T, quota int64, test func(*friends)) {
	t.Helper()
	meshtest.WithHomes(t, 4, func(h *meshtest.Homes) {
		f := &friends{Homes: h, spare: h.Nodes[3], dir: filepath.Join(h.T.TempDir(), "guests", "nas-a")}
		h.Server.MustSwitchGateway(true)
		h.B.MustUseGateway(h.Server)
		hosted := f.host(quota)
		f.code = hosted.Code
		h.A.NewShare("photos", map[string]string{"one": "good"})
		h.A.NewShare("photos/raw", map[string]string{"two": "good"})
		add := control.AddVault{Name: "friend", Location: hosted.Code, At: hosted.Gateways[0], DryRun: true}
		_, err := h.A.AddVault(h.A.Ctx(), add)
		h.A.Check(err)
		add.DryRun = false
		added, err := h.A.AddVault(h.A.Ctx(), add)
		h.A.Check(err)
		_, err = h.A.ConfirmVault(h.A.Ctx(), control.ConfirmVault{Vault: "friend", Key: added.Sheet.Key})
		h.A.Check(err)
		f.sheet = control.AddVault{Location: added.Sheet.Location, Key: added.Sheet.Key, MustExist: true, TakeOver: true}
		h.A.MustProtect(meshtest.HourlyTo("friend"))
		h.A.WantSynced()
		test(f)
	})
}

func asRoot(m *meshtest.Member) context.Context { return control.WithRoot(m.Ctx(), true) }

func (f *friends) host(quota int64) control.GuestChange {
	f.T.Helper()
	hosted, err := f.B.HostVault(asRoot(f.B), control.HostVault{Directory: f.dir, QuotaBytes: &quota, MinKeepSeconds: new(int64(2 * 3600))})
	f.B.Check(err)
	time.Sleep(time.Second)
	return hosted
}

func (f *friends) guest() control.Guest {
	f.T.Helper()
	all, err := f.B.Guests(f.B.Ctx(), control.None{})
	f.B.Check(err)
	return all[0]
}

// deleteEverything does what an attacker on nas-a can do with the recovery key.
func (f *friends) deleteEverything() {
	f.T.Helper()
	storage := f.A.Daemon.Services.Vaults.Named("friend").Storage()
	for _, kind := range []backend.Kind{backend.Snapshot, backend.Index, backend.Pack, backend.Key, backend.Config} {
		f.A.Check(storage.List(f.A.Ctx(), kind, func(file backend.Info) error {
			return storage.Remove(context.Background(), backend.Handle{Kind: kind, Name: file.Name})
		}))
	}
}

//test:full
func TestGuest_SheetRecoversAsOfATimeAfterEverythingWasDeleted(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		a, spare := f.A, f.spare
		a.WantShare("photos", "safe", 1)
		time.Sleep(10 * time.Minute)
		before := time.Now().UTC().Format(time.RFC3339)
		time.Sleep(10 * time.Minute)
		a.Write("photos", map[string]string{"one": "encrypted"})
		a.WantSynced()
		f.deleteEverything()
		a.Halt()
		f.B.Restart()
		time.Sleep(30 * time.Minute)

		_, err := spare.AddVault(spare.Ctx(), f.sheet)
		meshtest.WantCode(t, err, problem.CodeVaultNotFound)
		f.sheet.AsOf = before
		_, err = spare.AddVault(spare.Ctx(), f.sheet)
		spare.Check(err)
		spare.Check(spare.RecoverAll())
		spare.WantFile("photos", "one", "good")
		spare.WantFile("photos/raw", "two", "good")

		f.sheet.AsOf = time.Now().Add(-45 * time.Minute).UTC().Format(time.RFC3339)
		_, err = spare.AddVault(spare.Ctx(), f.sheet)
		meshtest.WantCode(t, err, problem.CodeShareExists)

		spare.Write("photos", map[string]string{"one": "new work"})
		spare.WantSynced()
		time.Sleep(3 * time.Hour) // the deleted names of the revived files expire
		if end := checkVault(spare, "friend", true); end.Error != nil {
			t.Errorf("the check failed: %v", end.Error)
		}
		spare.WantShare("photos", "safe", 1)
		if len(f.B.MemberNames())+len(spare.MemberNames()) != 0 {
			t.Error("hosting has created a mesh")
		}
	})
}

//test:full
func TestGuest_DeletedFilesExpireOnlyByASteadyClock(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		time.Sleep(time.Minute)
		f.sheet.AsOf = time.Now().UTC().Format(time.RFC3339)
		f.sheet.DryRun = true
		time.Sleep(time.Minute)
		f.deleteEverything()
		f.A.Halt()
		f.B.SetClock(365 * 24 * time.Hour)
		time.Sleep(time.Hour)
		_, err := f.spare.AddVault(f.spare.Ctx(), f.sheet)
		f.spare.Check(err)

		time.Sleep(2 * time.Hour)
		if g := f.guest(); g.UsedBytes != 0 {
			t.Errorf("%d bytes remain after the time for which they are kept", g.UsedBytes)
		}
		_, err = f.spare.AddVault(f.spare.Ctx(), f.sheet)
		meshtest.WantCode(t, err, problem.CodeVaultNotFound)
	})
}

//test:full
//test:race
func TestGuest_QuotaStopsARunUntilItIsRaised(t *testing.T) {
	const quota = 2 << 20
	withFriend(t, quota, func(f *friends) {
		a := f.A
		a.Write("photos", map[string]string{"video": meshtest.Blob(1, 3<<20)})
		a.WantSyncFailure("full")
		var stored int64
		a.Check(filepath.WalkDir(f.dir, func(path string, entry fs.DirEntry, err error) error {
			if info, statErr := os.Stat(path); err == nil && statErr == nil && !entry.IsDir() {
				stored += info.Size()
			}
			return err
		}))
		if stored > quota {
			t.Errorf("the host stores %d bytes", stored)
		}
		if end := checkVault(a, "friend", true); end.Error != nil {
			t.Errorf("a full vault cannot be read: %v", end.Error)
		}
		_, err := f.B.LimitGuest(f.B.Ctx(), control.LimitGuest{Guest: "nas-a", QuotaBytes: new(int64(1 << 30))})
		a.Check(err)
		a.WantSynced()
		time.Sleep(time.Minute)
		a.WantShare("photos", "safe", 1)
	})
}

//test:full
func TestGuest_PruneSaysThatTheQuotaIsFreedLater(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		a := f.A
		edit := control.SetPolicy{Name: "friend"}
		edit.Set.KeepTarget = new("last=1")
		_, err := a.EditPolicy(a.Ctx(), edit)
		a.Check(err)
		for seed := range 3 {
			a.Write("photos", map[string]string{"video": meshtest.Blob(byte(seed), 100<<10)})
			a.WantSynced()
			time.Sleep(time.Second) // retention follows the commit
		}
		before := f.guest().UsedBytes
		var end control.Operation
		a.Check(a.PruneVault(a.Ctx(), control.PruneVault{Vault: "friend"}, func(o control.Operation) error {
			end = o
			return nil
		}))
		if after := f.guest().UsedBytes; end.Pruned == nil || !end.Pruned.FreedLater || after < before {
			t.Errorf("the prune ended with %+v, and the quota in use went from %d to %d", end.Pruned, before, after)
		}
	})
}

//test:full
//test:race
func TestGuest_SurvivesLostDatabasesAtTheHostAndTheGateway(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		f.B.LoseDatabase()
		f.Server.LoseDatabase()
		time.Sleep(time.Minute)
		f.A.Write("photos", map[string]string{"one": "changed"})
		f.A.WantSynced()
		f.A.Halt()

		_, err := f.spare.AddVault(f.spare.Ctx(), f.sheet)
		f.spare.Check(err)
		f.spare.Check(f.spare.RecoverAll())
		f.spare.WantFile("photos", "one", "changed")
	})
}

//test:full
func TestGuest_EndedGuestIsRefusedUntilItGetsANewCode(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		a, b := f.A, f.B
		_, err := b.HostVault(asRoot(b), control.HostVault{Directory: f.dir, QuotaBytes: new(int64(1 << 30))})
		meshtest.WantCode(t, err, problem.CodeVaultExists)
		_, err = b.EndGuest(b.Ctx(), control.EndGuest{Guest: "nas-a"})
		b.Check(err)
		a.Write("photos", map[string]string{"one": "changed"})
		time.Sleep(90 * time.Minute)
		a.WantShare("photos", "late", 0)

		hosted := f.host(1 << 30)
		_, err = a.AddVault(a.Ctx(), control.AddVault{Name: "friend", Location: hosted.Code, At: hosted.Gateways[0]})
		a.Check(err)
		time.Sleep(time.Second)
		a.WantSynced()
		time.Sleep(time.Minute)
		a.WantShare("photos", "safe", 1)
	})
}

func TestGuest_FreeSpaceIsLimitedByTheDisk(t *testing.T) {
	const quota = 1 << 50
	withFriend(t, quota, func(f *friends) {
		_, diskSize, err := backend.NewDir(f.dir).Space(f.A.Ctx())
		f.A.Check(err)
		vaults, err := f.A.Vaults(f.A.Ctx(), control.None{})
		f.A.Check(err)
		if free := *vaults[0].FreeBytes; free <= 0 || free >= diskSize {
			t.Errorf("%d bytes are free on a disk of %d", free, diskSize)
		}
	})
}

//test:race
func TestGuest_StrangersOpenNothing(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		stranger, before := f.spare, f.guest().UsedBytes
		f.TCP.Drop(nil) // as if the host had a forwarded port
		direct := strings.Replace(f.sheet.Location, f.Server.Host().String(), f.B.Host().String(), 1)
		for name, req := range map[string]control.AddVault{
			"a used code":   {Name: "mine", Location: f.code, At: f.B.Addr()},
			"a guessed key": {Location: direct, Key: recoverykey.New().Text(), MustExist: true, TakeOver: true},
		} {
			began := time.Now()
			_, err := stranger.AddVault(stranger.Ctx(), req)
			if err == nil || !strings.Contains(err.Error(), "no guest with this key") || time.Since(began) > time.Second {
				t.Fatalf("%s: %v after %s", name, err, time.Since(began))
			}
			if text := problem.AsError(err).Text(); strings.Contains(text, "typing error") != (req.Key != "") {
				t.Errorf("%s: %s", name, text)
			}
		}
		if after := f.guest().UsedBytes; after != before {
			t.Errorf("the vault went from %d to %d bytes", before, after)
		}
	})
}

//test:full
func TestGuest_VaultIsRepairedAfterTheHostAltersIt(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		packs, err := filepath.Glob(filepath.Join(f.dir, "data", "*", "*"))
		f.A.Check(err)
		for _, pack := range packs {
			content, err := os.ReadFile(pack)
			f.A.Check(err)
			content[0] ^= 1
			f.A.Check(os.WriteFile(pack, content, 0o600))
		}
		checkVault(f.A, "friend", true)
		f.A.WantCondition("vault.harmed", true)
		f.A.WantSynced()
		f.A.Halt()
		_, err = f.spare.AddVault(f.spare.Ctx(), f.sheet)
		f.spare.Check(err)
		f.spare.Check(f.spare.RecoverAll())
		f.spare.WantFile("photos", "one", "good")
	})
}

func TestHostVault_RefusesBadInput(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		b, top := h.B, h.T.TempDir()
		b.Check(os.WriteFile(filepath.Join(top, "letter"), nil, 0o600))
		quota := new(int64(1 << 30))
		_, err := b.HostVault(asRoot(b), control.HostVault{Directory: filepath.Join(top, "first"), QuotaBytes: quota})
		b.Check(err)
		for name, c := range map[string]struct {
			req  control.HostVault
			code string
		}{
			"relative":       {control.HostVault{Directory: "guests/a", QuotaBytes: quota}, problem.CodeUsage},
			"no quota":       {control.HostVault{Directory: filepath.Join(top, "a")}, problem.CodeUsage},
			"negative keep":  {control.HostVault{Directory: filepath.Join(top, "a"), QuotaBytes: quota, MinKeepSeconds: new(int64(-1))}, problem.CodeUsage},
			"bad name":       {control.HostVault{Directory: filepath.Join(top, "a b"), QuotaBytes: quota}, problem.CodeBadName},
			"taken name":     {control.HostVault{Directory: filepath.Join(top, "a"), Name: "first", QuotaBytes: quota}, problem.CodeNameTaken},
			"other files":    {control.HostVault{Directory: filepath.Dir(top), Name: "a", QuotaBytes: quota}, problem.CodeBadDestination},
			"inside a guest": {control.HostVault{Directory: filepath.Join(top, "first", "data"), QuotaBytes: quota}, problem.CodeBadDestination},
			"unmounted pool": {control.HostVault{Directory: "/no-such-pool/guests/a", QuotaBytes: quota}, problem.CodePoolAbsent},
		} {
			if _, err := b.HostVault(asRoot(b), c.req); err == nil || problem.AsError(err).Code != c.code {
				t.Errorf("%s: %v, want %s", name, err, c.code)
			}
		}
	})
}
