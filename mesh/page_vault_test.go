package mesh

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

	"btrmesh/internal/vault/recoverykey"
	"btrmesh/internal/vault/s3/s3test"
	"btrmesh/mesh/control"
)

func TestWeb_VaultFromSetupToRemoval(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		a := f.nodes[0].browse()
		a.newShare("photos", map[string]string{"one": "good"})
		dir := filepath.Join(a.t.TempDir(), "vault")
		next := a.does("/setup", "add-vault", url.Values{"name": {"usb"}, "location": {dir}})
		sheet := a.get(next)
		found := regexp.MustCompile(`id="key">([^<]+)`).FindStringSubmatch(sheet.Body.String())
		if found == nil || sheet.Header().Get("Cache-Control") != "no-store" {
			a.t.Fatalf("%s: %v %s", next, sheet.Header(), sheet.Body)
		}
		key := found[1]
		if anonymous := (&browser{member: a.member}).get(next); strings.Contains(anonymous.Body.String(), key) {
			a.t.Error("the sheet needs no login")
		}
		a.wantText("/places", "Key not confirmed")
		a.wantRefused("/vaults/usb", url.Values{"do": {"confirm-vault"}, "key": {recoverykey.New().Text()}}, "key")

		next = a.does("/vaults/usb", "confirm-vault", url.Values{"key": {key}})
		a.wantText(next, "photos to usb")
		if back := a.post(next, url.Values{}).Header().Get("Location"); back != "/setup" {
			a.t.Errorf("%s leads to %q", next, back)
		}
		time.Sleep(time.Minute)
		a.wantText("/setup", "First copy complete for 1 of 1 share")

		a.wantText(a.does("/vaults/usb", "check-vault", url.Values{"read-data": {"yes"}}), "Vault usb is intact. Checked all")
		a.wantText(a.does("/vaults/usb", "prune-vault", url.Values{"dry-run": {"yes"}}), "Would free")
		a.wantText(a.does("/vaults/usb", "prune-vault", url.Values{}), "Freed")
		a.wantRefused("/vaults/usb", url.Values{"do": {"change-vault"}, "location": {dir + "2"}}, "no vault at")
		a.check(os.Rename(dir, dir+"2"))
		a.wantText(a.does("/vaults/usb", "change-vault", url.Values{"location": {dir + "2"}}), "print the recovery sheet again")

		a.wantRefused("/vaults/usb", url.Values{"do": {"remove-vault"}, "typed": {"usb"}}, "Edit or remove it first")
		a.does("/policies/usb", "remove-policy", url.Values{})
		time.Sleep(time.Minute) // a vault cannot be removed while it is being checked
		a.does("/vaults/usb", "remove-vault", url.Values{"typed": {"usb"}})
		if left, err := a.Vaults(a.ctx(), control.None{}); err != nil || len(left) > 0 {
			a.t.Errorf("vaults after the removal: %v, %v", left, err)
		}
	})
}

// TestWeb_VaultIsNoPool crawls the pages of an appliance whose only place is a vault.
func TestWeb_VaultIsNoPool(t *testing.T) {
	withVault(t, func(a, _ *member, v testVault) {
		time.Sleep(time.Minute)
		user := a.browse()
		needsBtrfs := regexp.MustCompile(`do=(promote|reverse|handover$|(allow|deny).*vault|failover&from)`)
		poolName := regexp.MustCompile(`.{0,80}vault/usb.{0,80}`)
		refusal := regexp.MustCompile(`<p class="problem">.*?</p>`) // the daemon words these for the command line too
		seen := map[string]bool{"/": true}
		for todo := []string{"/"}; len(todo) > 0; todo = todo[1:] {
			path := todo[0]
			answer := user.get(path)
			page := answer.Body.String()
			if answer.Code != http.StatusOK && (answer.Code != http.StatusConflict || !strings.Contains(path, "do=")) {
				a.t.Errorf("%s: %d %s", path, answer.Code, text(a.t, page))
			}
			if line := poolName.FindString(text(a.t, refusal.ReplaceAllString(page, ""))); line != "" {
				a.t.Errorf("%s shows the pool name of the vault: %s", path, line)
			}
			if strings.Contains(page, v.key) != (path == "/vaults/usb/sheet") {
				a.t.Errorf("%s: only the sheet must show the key", path)
			}
			for _, link := range user.walk(path, page) {
				if needsBtrfs.MatchString(link) {
					a.t.Errorf("%s offers %s", path, link)
				}
				if !seen[link] && !strings.HasPrefix(link, "/files") && !strings.HasPrefix(link, "/export") {
					seen[link] = true
					todo = append(todo, link)
				}
			}
		}
		if !seen["/vaults/usb/sheet"] {
			a.t.Error("no page links to the sheet")
		}
		for _, form := range []string{"/tasks/new", "/policies?do=add-policy", "/?do=protect"} {
			user.wantText(form, "usb (vault)")
		}
	})
}

func TestWeb_RecoverFromVault(t *testing.T) {
	withVault(t, func(a, spare *member, v testVault) {
		time.Sleep(time.Minute)
		user := spare.browse()
		user.wantText("/", "Recover from a vault")
		secrets := url.Values{"key": {recoverykey.New().Text()}, "access-key": {"ACCESS-ID"}, "secret-key": {"SECRET-TEXT"}}
		form := maps.Clone(secrets)
		form.Set("location", v.dir)
		refused := user.post("/?do=recover-vault", form)
		for name, value := range secrets {
			if refused.Code == http.StatusSeeOther || strings.Contains(refused.Body.String(), value[0]) {
				a.t.Errorf("status %d, or the form repeats %s", refused.Code, name)
			}
		}
		user.wantRefused("/?do=recover-vault", url.Values{"location": {v.dir}, "key": secrets["key"]}, "does not open the vault")

		next := user.does("/", "recover-vault", url.Values{"location": {v.dir}, "key": {v.key}})
		user.wantText(next, "Took over vault usb from "+a.name)
		user.wantText("/vaults/usb", "shares that this appliance does not have")
		user.wantText(next, "photos/raw")
		user.does("/vaults/usb", "recover", url.Values{})
		time.Sleep(time.Minute)
		user.wantText("/", "shares are safe")
	})
}

func TestWeb_VaultOfAnotherMember(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		pairNodes(f.nodes[0], f.nodes[1])
		a := f.nodes[0].browse()
		b := f.nodes[1].browse()
		a.newShare("photos", map[string]string{"one": "good"})
		a.add("photos", b.member, 300)
		a.addVault("usb")
		a.does("/tasks/new", "add", url.Values{"share": {"tank:photos"}, "to": {a.name + ":vault/usb"}})
		time.Sleep(time.Minute)
		for _, path := range []string{"/", "/places"} {
			b.wantText(path, "usb of "+a.name)
		}
		if form := b.get("/tasks/new").Body.String(); strings.Contains(form, "vault/usb") {
			a.t.Errorf("%s offers the vault of %s: %s", b.name, a.name, text(a.t, form))
		}
	})
}

func TestWeb_BucketVault(t *testing.T) {
	withBucket(t, s3test.Options{Versioning: true}, func(a, spare *member, server *s3test.Fake, add control.AddVault) {
		accessKey := regexp.MustCompile(`AWS_ACCESS_KEY_ID=(\S+)`).FindStringSubmatch(server.Credentials)[1]
		access := func() url.Values {
			return url.Values{"location": {add.Location}, "access-key": {accessKey}, "secret-key": {s3test.SecretKey}}
		}
		time.Sleep(10 * time.Minute)
		before := time.Now().UTC().Format(time.RFC3339)
		owner := a.browse()
		owner.wantText("/places", "Encrypted vault in an S3 bucket")
		server.Inject(s3test.ExpireCredentials())
		a.write("photos", map[string]string{"one": "encrypted"})
		time.Sleep(61 * time.Minute)
		owner.wantText("/", "/vaults/cloud?do=change-vault")
		server.Inject(nil)
		renewal := access()
		renewal.Set("reads", "all")
		owner.does("/vaults/cloud", "change-vault", renewal)
		a.wantSynced()
		if v := a.vault("cloud"); v.State != control.VaultOK || !v.ReadData {
			a.t.Errorf("after the change, the vault is %+v", v)
		}
		a.halt()
		server.DeleteAll(a.t)
		time.Sleep(time.Minute)

		heir := spare.browse()
		open := access()
		open.Set("key", add.Key)
		heir.wantRefused("/?do=recover-vault", open, "no vault at")
		open.Set("as-of", before)
		heir.does("/", "recover-vault", open)
		time.Sleep(time.Minute)
		heir.does("/vaults/cloud", "recover", url.Values{})
		time.Sleep(time.Minute)
		spare.wantFile("photos", "one", "good")
		for _, secret := range []string{add.Key, accessKey, s3test.SecretKey} {
			if strings.Contains(a.log.String()+spare.log.String(), secret) {
				a.t.Errorf("a log contains %s", secret)
			}
		}
	})
}
