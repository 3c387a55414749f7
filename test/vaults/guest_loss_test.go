package vaults

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// takeDisk leaves the host without the vault's directory, until putBack hides whatever has taken its place.
func (f *friends) takeDisk() (putBack func()) {
	f.T.Helper()
	time.Sleep(time.Minute)
	disk, drawer := filepath.Dir(f.dir), filepath.Join(f.T.TempDir(), "disk")
	f.B.Check(os.Rename(disk, drawer))
	time.Sleep(2 * time.Minute)
	return func() {
		time.Sleep(time.Minute)
		f.B.Check(os.RemoveAll(disk))
		f.B.Check(os.Rename(drawer, disk))
		time.Sleep(6 * time.Minute)
	}
}

func (f *friends) addAgain(name, location, at string) (control.VaultChange, error) {
	return f.A.AddVault(f.A.Ctx(), control.AddVault{Name: name, Location: location, At: at})
}

// wantWholeCopy checks that both sides are content, and that the first sheet recovers the shares.
func (f *friends) wantWholeCopy() {
	f.T.Helper()
	f.A.WantSynced()
	time.Sleep(time.Minute)
	f.A.WantShare("photos", "safe", 1)
	f.A.WantQuiet()
	f.B.WantCondition("guest.unavailable", false)
	f.A.Write("photos", map[string]string{"one": "latest"})
	f.A.WantSynced()
	f.A.Halt()
	_, err := f.spare.AddVault(f.spare.Ctx(), f.sheet)
	f.spare.Check(err)
	f.spare.Check(f.spare.RecoverAll())
	f.spare.WantFile("photos", "one", "latest")
	f.spare.WantFile("photos/raw", "two", "good")
}

func wantHint(m *meshtest.Member, text string) {
	m.T.Helper()
	if len(m.HintsWith(text)) == 0 {
		m.T.Errorf("%s has no hint %q: %+v", m.Name, text, m.Overview().Warnings)
	}
}

//test:full
func TestGuest_CodeFillsTheHostsNewDisk(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		f.takeDisk()
		wantHint(f.B, "sudo btrmesh vault host "+f.dir+" --quota 1G --min-keep 2h")
		if found := f.B.FailedChecks("vaults"); len(found) != 1 {
			f.T.Errorf("the host's doctor finds %+v", found)
		}
		wantHint(f.A, "ask your friend to run: btrmesh status")
		f.A.Write("photos", map[string]string{"one": "changed"})
		time.Sleep(62 * time.Minute) // a run is due

		hosted := f.host(1 << 30)
		if hosted.Guest.UsedBytes != 0 || hosted.Guest.ExpiresAt.IsZero() {
			f.T.Errorf("the host shows %+v", hosted.Guest)
		}
		added, err := f.addAgain("friend", hosted.Code, hosted.Gateways[0])
		f.A.Check(err)
		if !added.Created || added.Sheet != nil || len(added.Warnings) != 1 {
			f.T.Errorf("added %+v, want a new vault without a new sheet, and a warning about its history", added)
		}
		f.Advance(5 * time.Minute)
		f.A.WantShare("photos", "safe", 1)
		f.wantWholeCopy()
	})
}

//test:full
func TestGuest_OwnHintFillsTheHostsNewDisk(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		f.takeDisk()
		hosted := f.host(1 << 30)
		time.Sleep(6 * time.Minute)
		hint := "sudo btrmesh vault add friend " + f.sheet.Location
		wantHint(f.A, hint)
		_, err := f.addAgain("other", hosted.Code, hosted.Gateways[0])
		if err == nil || !slices.ContainsFunc(problem.AsError(err).Hints.Strings(), func(h string) bool { return strings.HasSuffix(h, hint) }) {
			f.T.Errorf("the code under another name gives %+v", problem.AsError(err))
		}
		_, err = f.A.AddVault(f.A.Ctx(), control.AddVault{Name: "friend", Location: f.sheet.Location, DryRun: true})
		f.A.Check(err)
		wantHint(f.A, hint)
		_, err = f.addAgain("friend", f.sheet.Location, "")
		f.A.Check(err)
		f.wantWholeCopy()
	})
}

//test:full
func TestGuest_VaultOutlastsAnUnmountedDisk(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		putBack := f.takeDisk()
		_, err := f.addAgain("friend", f.sheet.Location, "")
		meshtest.WantCode(t, err, problem.CodePoolAbsent)
		f.host(1 << 30) // by mistake
		putBack()
		f.A.WantShare("photos", "safe", 1)
		f.wantWholeCopy()
	})
}

//test:full
func TestGuest_HistoryReturnsWithADiskThatWasThoughtLost(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		before := f.A.Vault("friend").Snapshots
		putBack := f.takeDisk()
		hosted := f.host(1 << 30)
		_, err := f.addAgain("friend", hosted.Code, hosted.Gateways[0])
		f.A.Check(err)
		for _, content := range []string{"second", "third"} {
			f.A.Write("photos", map[string]string{"one": content})
			f.A.WantSynced()
		}
		putBack()
		wantHint(f.A, "sudo btrmesh vault add friend "+f.sheet.Location)
		_, err = f.addAgain("friend", f.sheet.Location, "")
		f.A.Check(err)
		if after := f.A.Vault("friend").Snapshots; after != before {
			f.T.Errorf("the vault has %d snapshots, want the first %d", after, before)
		}
		f.wantWholeCopy()
	})
}

//test:full
func TestGuest_NewVaultLeavesTheDeletedOneRecoverable(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		time.Sleep(time.Minute)
		f.sheet.AsOf = time.Now().UTC().Format(time.RFC3339)
		time.Sleep(time.Minute)
		f.A.Write("photos", map[string]string{"one": "encrypted"})
		f.deleteEverything()
		_, err := f.addAgain("friend", f.sheet.Location, "")
		f.A.Check(err)
		f.A.WantSynced()
		f.A.Halt()
		_, err = f.spare.AddVault(f.spare.Ctx(), f.sheet)
		f.spare.Check(err)
		f.spare.Check(f.spare.RecoverAll())
		f.spare.WantFile("photos", "one", "good")
	})
}

//test:full
func TestGuest_HintsCoverAFriendsNewAddress(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		f.Server.Crash()
		f.A.Write("photos", map[string]string{"one": "changed"})
		time.Sleep(70 * time.Minute)
		friend, _, _ := strings.Cut(f.sheet.Location, "@")
		wantHint(f.A, "sudo btrmesh vault add friend "+friend+"@ADDRESS")
	})
}
