package vaults

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/test/support/meshtest"
)

func measureVault(m *meshtest.Member, share string) (last control.VaultSpace) {
	m.T.Helper()
	m.Check(m.MeasureVault(m.Ctx(), control.MeasureVault{Vault: "usb", Share: share}, func(v control.VaultSpace) error {
		last = v
		return nil
	}))
	return last
}

//test:full
//test:race
func TestSpace_SeparatesTheNewestFilesOfAVaultFromItsHistory(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		wantAbout := func(what string, got, want int64) {
			if got < want*9/10 || got > want*11/10 {
				a.T.Errorf("%s: %d bytes, want about %d", what, got, want)
			}
		}
		for _, name := range []string{"video", "video", "video", "added"} {
			a.Write("photos/raw", map[string]string{name: randomText(200_000)})
			a.WantSynced()
			time.Sleep(time.Minute)
		}
		version := a.Vault("usb").StoredBytes / 4
		browser := a.Browse()
		browser.WantText("/space", "Measure the history")
		browser.Does("/space", "measure-vault", url.Values{"vault": {"usb"}})
		browser.WantText("/space", "awaits a prune")

		use := measureVault(a, "photos/raw").Uses[0]
		wantAbout("the newest files", use.NewestBytes(), 2*version)
		wantAbout("the history", use.UsedBytes-use.NewestBytes(), 2*version)

		option := use.Options[0]
		if !strings.HasSuffix(option.Command.String(), "vault prune usb") {
			a.T.Errorf("%q frees nothing", option.Command)
		}
		_, err := a.DeleteSnapshots(a.Ctx(), control.DeleteSnapshots{Share: option.Subject, Before: option.Snapshot})
		a.Check(err)
		a.Check(a.PruneVault(a.Ctx(), control.PruneVault{Vault: "usb"}, func(control.Operation) error { return nil }))
		wantAbout("the freed space", 4*version-a.Vault("usb").StoredBytes, option.FreesBytes)
		wantAbout("the rest", measureVault(a, "photos/raw").Uses[0].UsedBytes, 3*version)
	})
}

func TestStatus_ShowsTheFreeSpaceOfAVaultOnADisk(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		status, err := a.Status(a.Ctx(), control.StatusRequest{})
		a.Check(err)
		if places := say.Places(status); len(places) != 1 || places[0].FreeBytes == nil || *places[0].FreeBytes == 0 {
			a.T.Errorf("places: %+v", places)
		}
	})
}
