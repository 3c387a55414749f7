package webui

import (
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withThreeTwoOne runs test on two shares, of which homes has two nested subvolumes. They are copied to nas-b and two vaults.
func withThreeTwoOne(t *testing.T, test func(a, b *meshtest.Browser)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		for _, share := range []string{"documents", "homes", "homes/ada", "homes/bob"} {
			a.NewShare(share, meshtest.NumberedFiles(0, 20, "good"))
		}
		a.ProtectAll()
		for _, vault := range []string{"cloud", "usb"} {
			a.MustAddVault(vault)
			a.MustProtect(meshtest.HourlyTo(vault))
		}
		a.WantSynced()
		time.Sleep(time.Minute)
		test(a.Browse(), b.Browse())
	})
}

var (
	internalTerm = regexp.MustCompile(`\S*(vault/|@nas-|nas-.:tank|\d{8}T\d{6}Z|[Hh]olders|[Gg]rants|[Dd]rain)\S*`)
	command      = regexp.MustCompile(`<code.*?</code>`)
)

// wantPlain checks that a page has some texts and no internal terms.
func wantPlain(b *meshtest.Browser, path string, texts ...string) {
	b.T.Helper()
	page := meshtest.Text(b.T, command.ReplaceAllString(b.Get(path).Body.String(), ""))
	if terms := internalTerm.FindAllString(page, -1); terms != nil {
		b.T.Errorf("%s of %s has the terms %q: %s", path, b.Name, terms, page)
	}
	for _, text := range texts {
		if !strings.Contains(page, text) {
			b.T.Errorf("%s of %s lacks %q: %s", path, b.Name, text, page)
		}
	}
}

//test:full
func TestWeb_CountsWholeSharesDuringAnIncident(t *testing.T) {
	withThreeTwoOne(t, func(a, b *meshtest.Browser) {
		wantPlain(a, "/", "Both replicated shares are safe")
		wantPlain(a, "/shares", "All (2)", "Held here (0)")
		wantPlain(b, "/shares", "All (2)", "Held here (2)")
		wantPlain(a, "/policies", "2 shares with all copies")
		wantPlain(a, "/settings", "2 shares with all copies")
		wantPlain(a, "/pools", "cloud Up to date")
		wantPlain(a, "/send?do=add")
		a.WantText("/places", "nas-a copies 2 shares to cloud.")
		if verdict := a.Overview().Verdict; verdict.Text != "all 4 replicated shares are safe" {
			a.T.Errorf("the API says %q", verdict.Text)
		}

		for _, share := range []string{"documents", "homes/ada", "homes/bob"} {
			a.Write(share, meshtest.NumberedFiles(0, 20, "encrypted"))
		}
		a.WantSynced()
		time.Sleep(time.Minute)
		for _, user := range []*meshtest.Browser{a, b} {
			wantPlain(user, "/", "Was that you? Many files in documents, homes were", "60 files in 2 shares", "Partly at risk")
			wantPlain(user, "/shares", "Problems (2)")
			for _, path := range []string{"/places", "/activity", "/appliances", "/receive", "/send", "/pools"} {
				wantPlain(user, path)
			}
		}
		wantPlain(a, "/shares/tank:documents")
		wantPlain(a, "/?do=rollback&state=alarm")
		wantPlain(a, "/doctor", "Many files in documents, homes were")
		if text := a.OnlyCause("guard.mass_change", 3).Text; !strings.HasPrefix(text.String(), "many files on nas-a were deleted or rewritten") {
			a.T.Errorf("the alert says %q", text)
		}

		const dialog = "/?do=acknowledge-all&from=nas-a"
		token := confirmationToken.FindStringSubmatch(a.Get(dialog).Body.String())
		wantPlain(a, a.Does(dialog, "acknowledge-all", url.Values{"confirmed": token[1:]}), "Ended the warning about documents, homes/ada, homes/bob")
	})
}

//test:full
func TestWeb_DescribesADeadApplianceAndItsVaults(t *testing.T) {
	withThreeTwoOne(t, func(a, b *meshtest.Browser) {
		b.Get("/places")
		a.Halt()
		a.Cluster.Advance(5 * time.Minute)
		wantPlain(b, "/", "It is lost…")
		wantPlain(b, "/places", "1 of 4 places are connected", "It holds 2 shares", "only from nas-a", "Remove…", "It is lost…")
		if page := b.Get("/places").Body.String(); strings.Contains(page, "no copies") || strings.Contains(page, "Replace…") {
			b.T.Error(meshtest.Text(b.T, page))
		}
	})
}

//test:full
func TestWeb_ProposesHourlyCopiesForAVault(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0].Browse()
		a.NewShare("photos", map[string]string{"one": "good"})
		a.MustAddVault("cloud")
		for _, form := range []string{"/send?do=add", "/policies?do=add-policy", "/?do=protect"} {
			a.WantText(form, `value="1 hour"`)
		}
		a.WantText("/?do=protect&every=5m", "Every hour is usual for a vault")
		a.Does("/", "protect", url.Values{"every": {"1 hour"}})
		p, err := a.Policy(a.Ctx(), control.PolicyRequest{Policy: "cloud"})
		if err != nil || p.EverySeconds != 3600 {
			a.T.Errorf("the policy is %+v, %v", p, err)
		}
	})
}

//test:full
func TestWeb_KeepsNamesThatLookLikeAddresses(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		meshtest.PairNodes(f.Nodes[0], f.Nodes[1])
		a := f.Nodes[0].Browse()
		names := []string{"photos@nas-a", "old nas-b:tank", "snapshot 20261228T114705Z"}
		files := map[string]string{}
		for _, name := range names {
			files[name] = "good"
		}
		a.NewShare("photos", files)
		a.NewShare("20261228T114705Z", meshtest.NumberedFiles(0, 20, "good"))
		a.NewShare("scans@nas-b", meshtest.NumberedFiles(0, 20, "good"))
		a.ProtectAll()
		a.WantSynced()
		for _, name := range names {
			form := "/files?do=restore-file&share=tank:photos&path=" + url.QueryEscape(name)
			a.WantText(form, "<h1>Restore "+name+"</h1>")
			a.WantText(form, "the newest version of "+name+".")
			a.WantText(form+"+2", "photos/"+name+" 2")
		}
		for _, share := range []string{"20261228T114705Z", "scans@nas-b"} {
			a.Write(share, meshtest.NumberedFiles(0, 20, "encrypted"))
		}
		a.WantSynced()
		time.Sleep(time.Minute)
		a.WantText("/", "files in 20261228T114705Z")
		a.WantText("/?do=acknowledge-all&from=nas-a", "about 20261228T114705Z, scans@nas-b.")
	})
}
