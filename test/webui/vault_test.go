package webui

import (
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
	"btrmesh/vault/recoverykey"
)

//test:full
//test:race
func TestWeb_VaultFromSetupToRemoval(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0].Browse()
		a.NewShare("photos", map[string]string{"one": "good"})
		dir := filepath.Join(a.T.TempDir(), "vault")
		next := a.Does("/setup", "add-vault", url.Values{"name": {"usb"}, "location": {dir}})
		sheet := a.Get(next)
		found := regexp.MustCompile(`id="key">([^<]+)`).FindStringSubmatch(sheet.Body.String())
		if found == nil || sheet.Header().Get("Cache-Control") != "no-store" {
			a.T.Fatalf("%s: %v %s", next, sheet.Header(), sheet.Body)
		}
		key := found[1]
		if anonymous := (&meshtest.Browser{Member: a.Member}).Get(next); strings.Contains(anonymous.Body.String(), key) {
			a.T.Error("the sheet needs no login")
		}
		a.WantText("/places", "Key not confirmed")
		wantRefused(a, "/vaults/usb", url.Values{"do": {"confirm-vault"}, "key": {recoverykey.New().Text()}}, "key")

		next = a.Does("/vaults/usb", "confirm-vault", url.Values{"key": {key}})
		a.WantText(next, "photos to usb")
		if back := a.Post(next, url.Values{}).Header().Get("Location"); back != "/setup" {
			a.T.Errorf("%s leads to %q", next, back)
		}
		time.Sleep(time.Minute)
		a.WantText("/setup", "First copy complete for 1 of 1 share")

		a.WantText("/vaults/usb?do=rekey-vault", "not re-encrypted")
		sheet = a.Get(a.Does("/vaults/usb", "rekey-vault", url.Values{}))
		wantRefused(a, "/vaults/usb", url.Values{"do": {"confirm-vault"}, "key": {key}}, "key")
		found = regexp.MustCompile(`id="key">([^<]+)`).FindStringSubmatch(sheet.Body.String())
		a.Does("/vaults/usb", "confirm-vault", url.Values{"key": found[1:]})

		a.WantText(a.Does("/vaults/usb", "check-vault", url.Values{"read-data": {"yes"}}), "Vault usb is intact. Checked all")
		a.WantText(a.Does("/vaults/usb", "prune-vault", url.Values{"dry-run": {"yes"}}), "Would free")
		a.WantText(a.Does("/vaults/usb", "prune-vault", url.Values{}), "Freed")
		a.WantText(a.Does("/vaults/usb", "unlock-vault", url.Values{}), "No other appliance has locked vault usb")
		wantRefused(a, "/vaults/usb", url.Values{"do": {"change-vault"}, "location": {dir + "2"}}, "no vault at")
		a.Check(os.Rename(dir, dir+"2"))
		a.WantText(a.Does("/vaults/usb", "change-vault", url.Values{"location": {dir + "2"}}), "print the recovery sheet again")

		a.Does("/vaults/usb", "remove-vault", url.Values{"typed": {"usb"}})
		if left, err := a.Vaults(a.Ctx(), control.None{}); err != nil || len(left) > 0 {
			a.T.Errorf("vaults after the removal: %v, %v", left, err)
		}
	})
}

// TestWeb_VaultIsNoPool crawls the pages of an appliance whose only place is a vault.
//
//test:full
func TestWeb_VaultIsNoPool(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, v meshtest.Vault) {
		time.Sleep(time.Minute)
		user := a.Browse()
		needsBtrfs := regexp.MustCompile(`do=(promote|reverse|handover$|(allow|deny).*vault|failover&from)`)
		seen := map[string]bool{"/": true}
		for todo := []string{"/"}; len(todo) > 0; todo = todo[1:] {
			path := todo[0]
			answer := user.Get(path)
			page := answer.Body.String()
			if answer.Code != http.StatusOK && (answer.Code != http.StatusConflict || !strings.Contains(path, "do=")) {
				a.T.Errorf("%s: %d %s", path, answer.Code, meshtest.Text(a.T, page))
			}
			if text := meshtest.Text(a.T, page); strings.Contains(text, "vault/usb") {
				a.T.Errorf("%s shows the pool name of the vault: %s", path, text)
			}
			if strings.Contains(page, v.Key) != (path == "/vaults/usb/sheet") {
				a.T.Errorf("%s: only the sheet must show the key", path)
			}
			for _, link := range walk(user, path, page) {
				if needsBtrfs.MatchString(link) {
					a.T.Errorf("%s offers %s", path, link)
				}
				if !seen[link] && !strings.HasPrefix(link, "/files") && !strings.HasPrefix(link, "/export") {
					seen[link] = true
					todo = append(todo, link)
				}
			}
		}
		if !seen["/vaults/usb/sheet"] {
			a.T.Error("no page links to the sheet")
		}
		for _, form := range []string{"/send?do=add", "/policies?do=add-policy", "/?do=protect"} {
			user.WantText(form, "usb (vault)")
		}
	})
}

// previewTakeover posts a form, and returns the one that a browser would post to confirm it.
func previewTakeover(b *meshtest.Browser, form url.Values, texts ...string) url.Values {
	b.T.Helper()
	form.Del("confirmed")
	page := b.Post("/?do=recover-vault", form).Body.String()
	for _, text := range append(texts, "Nothing has changed yet") {
		if !strings.Contains(page, text) {
			b.T.Fatalf("the preview lacks %q: %s", text, meshtest.Text(b.T, page))
		}
	}
	next := maps.Clone(form)
	next.Set("confirmed", confirmationToken.FindStringSubmatch(page)[1])
	for _, box := range keptCheckbox.FindAllStringSubmatch(page, -1) {
		next.Set(box[1], box[3])
		next.Set(box[2], "")
	}
	return next
}

var keptCheckbox = regexp.MustCompile(`name="(keep-typed-(.*?))" value="(.*?)" checked`)

//test:full
func TestWeb_RecoverFromVault(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		time.Sleep(time.Minute)
		user := spare.Browse()
		user.WantText("/", "Recover from a vault")
		secrets := url.Values{"key": {recoverykey.New().Text()}, "access-key": {"ACCESS-ID"}, "secret-key": {"SECRET-TEXT"}}
		form := maps.Clone(secrets)
		form.Set("location", v.Dir)
		refused := user.Post("/?do=recover-vault", form)
		for name, value := range secrets {
			if refused.Code == http.StatusSeeOther || strings.Contains(refused.Body.String(), value[0]) {
				a.T.Errorf("status %d, or the form repeats %s", refused.Code, name)
			}
		}
		wantRefused(user, "/?do=recover-vault", url.Values{"location": {v.Dir}, "key": secrets["key"]}, "does not open the vault")

		open := url.Values{"location": {v.Dir}, "key": {v.Key}}
		confirmed := previewTakeover(user, open, "take over vault usb", "from "+a.Name, "It holds photos.", "Test a recovery")
		a.Write("photos", map[string]string{"one": "after the preview"})
		a.WantSynced()
		next := user.Does("/", "recover-vault", previewTakeover(user, confirmed))
		user.WantText(next, "Took over vault usb from "+a.Name)
		user.WantText("/vaults/usb", "shares that this appliance does not have")
		user.WantText(next, "photos/raw")
		user.Does("/vaults/usb", "recover", url.Values{})
		time.Sleep(time.Minute)
		user.WantText("/", "The replicated share is safe")
	})
}

//test:full
func TestWeb_VaultOfAnotherMember(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		meshtest.PairNodes(f.Nodes[0], f.Nodes[1])
		a := f.Nodes[0].Browse()
		b := f.Nodes[1].Browse()
		a.NewShare("photos", map[string]string{"one": "good"})
		a.Add("photos", b.Member, 300)
		a.MustAddVault("usb")
		a.Does("/send", "add", url.Values{"share": {"tank:photos"}, "to": {a.Name + ":vault/usb"}})
		time.Sleep(time.Minute)
		for _, path := range []string{"/", "/places"} {
			b.WantText(path, "usb of "+a.Name)
		}
		if form := b.Get("/send?do=add").Body.String(); strings.Contains(form, "vault/usb") {
			a.T.Errorf("%s offers the vault of %s: %s", b.Name, a.Name, meshtest.Text(a.T, form))
		}
	})
}

//test:full
func TestWeb_BucketVault(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{Versioning: true}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		accessKey := regexp.MustCompile(`AWS_ACCESS_KEY_ID=(\S+)`).FindStringSubmatch(server.Credentials)[1]
		access := func() url.Values {
			return url.Values{"location": {add.Location}, "access-key": {accessKey}, "secret-key": {s3test.SecretKey}}
		}
		time.Sleep(10 * time.Minute)
		before := time.Now().UTC().Format(time.RFC3339)
		owner := a.Browse()
		owner.WantText("/places", "Encrypted vault in an S3 bucket")
		server.Inject(s3test.ExpireCredentials())
		a.Write("photos", map[string]string{"one": "encrypted"})
		time.Sleep(61 * time.Minute)
		owner.WantText("/", "/vaults/cloud?do=change-vault")
		server.Inject(nil)
		renewal := access()
		renewal.Set("reads", "all")
		owner.Does("/vaults/cloud", "change-vault", renewal)
		a.WantSynced()
		if v := a.Vault("cloud"); v.State != control.VaultOK || !v.ReadData {
			a.T.Errorf("after the change, the vault is %+v", v)
		}
		a.Halt()
		server.DeleteAll(a.T)
		time.Sleep(time.Minute)

		heir := spare.Browse()
		open := access()
		open.Set("key", add.Key)
		wantRefused(heir, "/?do=recover-vault", open, "no vault at")
		open.Set("as-of", before)
		heir.Does("/", "recover-vault", previewTakeover(heir, open, "return the vault to its state"))
		time.Sleep(time.Minute)
		heir.Does("/vaults/cloud", "recover", url.Values{})
		time.Sleep(time.Minute)
		spare.WantFile("photos", "one", "good")
		for _, secret := range []string{add.Key, accessKey, s3test.SecretKey} {
			if strings.Contains(a.Log.String()+spare.Log.String(), secret) {
				a.T.Errorf("a log contains %s", secret)
			}
		}
	})
}

func TestWeb_BucketFormKeepsItsInputAfterAnError(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a, server := f.Nodes[0].Browse(), f.StartBucket(s3test.Options{})
		form := url.Values{
			"name": {"cloud"}, "endpoint": {"http://" + server.Location.Host}, "bucket": {"typo"},
			"access-key": {"ACCESS-ID"}, "secret-key": {"SECRET-TEXT"},
		}
		for range 2 {
			page := a.Post("/places?do=add-vault", form).Body.String()
			if !strings.Contains(page, "typo does not exist") || !strings.Contains(page, `value="typo"`) || strings.Contains(page, "SECRET-TEXT") {
				a.T.Fatal(page)
			}
			for _, box := range keptCheckbox.FindAllStringSubmatch(page, -1) {
				form.Set(box[1], box[3])
				form.Set(box[2], "")
			}
		}
		form.Set("bucket", server.Location.Bucket)
		a.Does("/places", "add-vault", form)
		stored, err := os.ReadFile(filepath.Join(a.StateDir, "vaults/cloud/credentials"))
		if form.Get("secret-key") != "" || string(stored) != "AWS_ACCESS_KEY_ID='ACCESS-ID'\nAWS_SECRET_ACCESS_KEY='SECRET-TEXT'\n" {
			a.T.Errorf("%v stored %q, %v", form, stored, err)
		}
	})
}
