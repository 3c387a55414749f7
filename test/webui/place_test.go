package webui

import (
	"html"
	"io/fs"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// linkOn returns the target of the link with a name or a text.
func linkOn(b *meshtest.Browser, path, name string) string {
	b.T.Helper()
	page := b.Get(path).Body.String()
	name = regexp.QuoteMeta(name)
	found := regexp.MustCompile(`href="([^"]+)"(?: aria-label="` + name + `"|[^>]*>` + name + `)`).FindStringSubmatch(page)
	if found == nil {
		b.T.Fatalf("%s has no link %s: %s", path, name, meshtest.Text(b.T, page))
	}
	return html.UnescapeString(found[1])
}

// withEveryKindOfPlace copies the shares of nas-a to nas-b, the disk usb1 and the vault cloud.
func withEveryKindOfPlace(t *testing.T, test func(a *meshtest.Browser)) {
	t.Helper()
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.AddDisks()
		a.MustAddVault("cloud")
		a.MustEditPolicy(control.SetPolicy{Name: "everything", To: []string{"nas-b", "cloud", "nas-a:usb1"}})
		a.WantSynced()
		test(a.Browse())
	})
}

//test:full
func TestPlace_EveryKindHasTheSameActions(t *testing.T) {
	for name, pool := range map[string]string{"nas-b": "tank", "usb1": "usb1", "cloud": "vault/cloud"} {
		t.Run(name, func(t *testing.T) {
			withEveryKindOfPlace(t, func(a *meshtest.Browser) {
				page := linkOn(a, "/places", "Manage "+name)
				a.WantText(page, "photos/raw")
				for _, action := range []string{"Choose shares…", "What uses the space", "Replace " + name} {
					if answer := a.Get(linkOn(a, page, action)); answer.Code != http.StatusOK {
						t.Errorf("%s: %s", action, meshtest.Text(t, answer.Body.String()))
					}
				}
				for _, action := range []string{"Sync now to " + name, "Check " + name} {
					a.Submit(a.OpenForm(linkOn(a, page, action)))
					time.Sleep(time.Minute)
					if text := a.Get(page).Body.String(); strings.Contains(text, "note bad") {
						t.Errorf("%s: %s", action, meshtest.Text(t, text))
					}
				}

				settings := a.OpenForm(linkOn(a, page, "Settings of "+name))
				settings.Values.Set("every.preset", "1d")
				a.Submit(settings)
				for _, task := range a.Overview().Send {
					if isDaily := task.EverySeconds == 86400; isDaily != (task.TargetPool == pool) {
						t.Errorf("%s runs every %d s", task.Name, task.EverySeconds)
					}
				}

				removal := a.OpenForm(linkOn(a, page, "Remove "+name))
				removal.Values.Set("typed", name)
				a.Submit(removal)
				a.Write("docs", map[string]string{"letter": "newer"})
				a.WantSynced()
				a.Cluster.Advance(3 * time.Hour)
				a.WantShare("docs", control.ShareSafe, 2)
				a.WantQuiet()
				if strings.Contains(a.Get("/places").Body.String(), "Manage "+name) {
					t.Error("it is still a place")
				}
			})
		})
	}
}

//test:full
func TestPlace_RemovedVaultIsOfferedAgain(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0].Browse()
		a.NewShare("photos", map[string]string{"note": "first"})
		key := addPlainDisk(a, a.NewPlainDisk().Path)
		a.WantSynced()
		a.WantText("/vaults/usb", "Safe to unmount and unplug")
		removal := a.OpenForm("/vaults/usb?do=remove-vault")
		if !strings.Contains(removal.Text, "No other place gets copies of photos") {
			t.Errorf("the form says: %s", removal.Text)
		}
		removal.Values.Set("typed", "usb")
		a.Submit(removal)
		if text := a.Get("/").Body.String(); strings.Contains(text, "vault of another appliance") || strings.Contains(text, "in no share") {
			t.Errorf("the overview says: %s", meshtest.Text(t, text))
		}

		again := a.OpenForm(linkOn(a, "/", "Use it again…"))
		again.Values.Set("key", key)
		a.Submit(a.OpenForm(a.Post(again.Action, again.Values).Header().Get("Location")))
		a.Write("photos", map[string]string{"note": "second"})
		a.WantSynced()
		time.Sleep(2 * time.Second)
		meshtest.WantProtection("safe", a.Member)
		if v := a.Vault("usb"); v.Snapshots != 2 {
			t.Errorf("the vault has %d snapshots, want the old and the new one", v.Snapshots)
		}
	})
}

// addPlainDisk copies all shares to a new vault on a disk, and returns its key.
func addPlainDisk(a *meshtest.Browser, path string) (key string) {
	a.T.Helper()
	f := a.OpenForm("/places?do=add-disk")
	f.Values.Set("pool", path)
	sheet := a.Get(a.Post(f.Action, f.Values).Header().Get("Location")).Body.String()
	key = regexp.MustCompile(`id="key">([^<]+)`).FindStringSubmatch(sheet)[1]
	_, err := a.ConfirmVault(a.Ctx(), control.ConfirmVault{Vault: "usb", Key: key})
	a.Check(err)
	return key
}

//test:full
func TestPlace_NASThatIsPairedAfterADiskIsOffered(t *testing.T) {
	meshtest.WithVault(t, func(a, b *meshtest.Member, _ meshtest.Vault) {
		a.WantSynced()
		meshtest.PairNodes(a, b)
		time.Sleep(time.Minute)
		page := a.Browse()
		page.WantText("/setup", "Use nas-b…")
		page.Submit(page.OpenForm(linkOn(page, "/places", "Use it for copies: nas-b")))
		a.WantSynced()
		b.WantReplicas("photos photos/raw")
		if strings.Contains(page.Get("/places").Body.String(), "Use it…") {
			t.Error("it is still offered")
		}
	})
}

//test:full
func TestPlace_FullDiskLeadsToItsReplacement(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{Found: true}, func(r *meshtest.Rotation) {
		a := r.A.Browse()
		_, err := a.ForgetPool(a.Ctx(), control.ForgetPool{Pool: "usb2"})
		a.Check(err)
		a.MustProtect(control.SetPolicy{To: []string{"nas-a:usb1"}, Set: patchOf(t, map[string]string{"keep-target": "2y"})})
		a.Set("photos-usb1", `{"every_seconds":7200}`)
		wanted := a.Shown("photos-usb1").TaskSettings
		r.Usb1.Fake.Resize(1)
		a.Write("photos", map[string]string{"note": "too much"})
		a.WantSyncFailure("")
		linkOn(a, "/", "Leave shares out…")

		r.PlugIn(r.Usb2)
		f := a.OpenForm(linkOn(a, "/", "Replace usb1…"))
		f.Values.Set("successor", "nas-a:usb2")
		a.Submit(f)
		r.Usb1.Unmount(fs.ErrNotExist)
		a.WantSynced()
		a.WantQuiet()
		if got := a.Shown("photos-usb2").TaskSettings; got != wanted {
			t.Errorf("the new disk has the settings %+v, want %+v", got, wanted)
		}
	})
}

func TestPlace_DeadDataDiskLeadsToARecovery(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.Volume.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		page := a.Browse()
		page.WantText("/", "mount a new btrfs disk")
		recovery := linkOn(page, "/", "Recover…")
		a.SwapDisk()
		page = a.Browse()
		page.Submit(page.OpenForm(recovery))
		time.Sleep(time.Minute)
		a.WantFile("docs", "letter", "good")
	})
}
