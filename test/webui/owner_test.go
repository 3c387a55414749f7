package webui

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/net/html"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withOwner runs test on three appliances. The first two have one owner, and the third is a friend's.
func withOwner(t *testing.T, test func(a, b, friend *meshtest.Member, passphrase string)) {
	t.Helper()
	meshtest.WithMesh(t, 3, func(f *meshtest.Cluster) {
		test(f.Nodes[0], f.Nodes[1], f.Nodes[2], claim(f.Nodes[0], f.Nodes[1]))
	})
}

// claim gives the members one owner, and returns the passphrase.
func claim(first *meshtest.Member, others ...*meshtest.Member) string {
	first.T.Helper()
	claimed, err := first.ClaimOwner(first.Ctx(), control.ClaimOwner{})
	first.Check(err)
	for _, m := range others {
		_, err := m.ClaimOwner(m.Ctx(), control.ClaimOwner{Passphrase: claimed.Passphrase})
		m.Check(err)
	}
	return claimed.Passphrase
}

func logInWith(m *meshtest.Member, password string) *meshtest.Browser {
	m.T.Helper()
	b := &meshtest.Browser{Member: m}
	wantRedirect(b, b.Post("/login", url.Values{"password": {password}}), "/")
	return b
}

// wantRedirect checks an answer, and takes its cookie.
func wantRedirect(b *meshtest.Browser, answer *httptest.ResponseRecorder, want string) {
	b.T.Helper()
	if got := answer.Header().Get("Location"); got != want {
		b.T.Fatalf("status %d leads to %q, want %q: %s", answer.Code, got, want, meshtest.Text(b.T, answer.Body.String()))
	}
	for _, cookie := range answer.Result().Cookies() {
		b.Cookie = cookie
	}
}

// found returns the group of a pattern in a page.
func found(b *meshtest.Browser, path, pattern string) string {
	b.T.Helper()
	page := b.Get(path).Body.String()
	match := regexp.MustCompile(pattern).FindStringSubmatch(page)
	if match == nil {
		b.T.Fatalf("%s lacks %s: %s", path, pattern, meshtest.Text(b.T, page))
	}
	return match[1]
}

// withToken returns fields, given as alternating names and values, and the token of a page.
func withToken(b *meshtest.Browser, path string, fields ...string) url.Values {
	b.T.Helper()
	values := url.Values{"page-token": {found(b, path, `name="page-token" value="(\w+)"`)}}
	for i := 0; i < len(fields); i += 2 {
		values.Set(fields[i], fields[i+1])
	}
	return values
}

func siteOf(m *meshtest.Member) string {
	m.T.Helper()
	site, err := m.Site(m.Ctx(), control.None{})
	m.Check(err)
	return site.Site
}

const shownPassphrase = `id="passphrase">([^<]+)<`

//test:race
func TestOwner_RunsAnotherAppliance(t *testing.T) {
	withOwner(t, func(a, b, friend *meshtest.Member, passphrase string) {
		friend.Peers.SetWebURL("https://friend.example:8485/")
		time.Sleep(time.Second)
		user := logInWith(a, strings.ToUpper(passphrase))
		user.WantText("/places", `href="/on/nas-b/" aria-label="Open nas-b"`)
		user.WantText("/places", `href="https://friend.example:8485/" aria-label="Open nas-c"`)
		user.WantText("/on/nas-b/places", `href="/on/nas-a/" aria-label="Open nas-a"`)
		user.WantText("/on/nas-b/places", "This page is from <b>nas-b</b>")
		wantRedirect(user, user.Get("/on/nas-a/pools?q=x"), "/pools?q=x")
		user.WantText("/on/nas-c/", "not one of your appliances")

		const page = "/on/nas-b/appliances"
		wantRedirect(user, user.Post(page+"?do=site", withToken(user, page, "site", "attic")), page)
		user.WantText(page, "Saved the site")
		if siteOf(a) != "" || siteOf(b) != "attic" {
			a.T.Errorf("the sites are %q and %q", siteOf(a), siteOf(b))
		}
		for _, action := range []string{"claim", "passphrase", "release-owner"} {
			user.WantText("/on/nas-b/access?do="+action, "local administrator of nas-b")
		}

		b.Halt()
		user.WantText(page, "Cannot open this page of nas-b")
		b.Start()
	})
}

func TestOwner_RunsAnApplianceBehindNAT(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		h.IsStrict.Store(true)
		h.PairThroughRentedServer()
		h.WantPath(time.Minute, "via "+h.Server.Host().String())
		user := logInWith(h.A, claim(h.A, h.B))
		const page = "/on/nas-b/appliances"
		wantRedirect(user, user.Post(page+"?do=site", withToken(user, page, "site", "cabin")), page)
		user.WantText(page, "at cabin")
	})
}

func TestOwner_PasswordIsForOneAppliance(t *testing.T) {
	withOwner(t, func(a, _, _ *meshtest.Member, passphrase string) {
		user := a.Browse()
		const unlock = "/unlock?next=%2Fon%2Fnas-b%2Fpools"
		wantRedirect(user, user.Get("/on/nas-b/pools"), unlock)
		if got := user.Post("/on/nas-b/appliances?do=site", url.Values{"site": {"x"}}).Code; got != http.StatusUnauthorized {
			a.T.Errorf("a form without the key gets status %d", got)
		}
		for _, step := range [][2]string{{meshtest.Secret, "Wrong passphrase"}, {passphrase, "Too many wrong"}} {
			if page := user.Post(unlock, url.Values{"passphrase": {step[0]}}).Body.String(); !strings.Contains(page, step[1]) {
				a.T.Errorf("want %q in %s", step[1], meshtest.Text(a.T, page))
			}
		}
		time.Sleep(time.Minute)
		thief := &meshtest.Browser{Member: a, Cookie: user.Cookie}
		wantRedirect(user, user.Post(unlock, url.Values{"passphrase": {passphrase}}), "/on/nas-b/pools")
		user.WantText("/on/nas-b/pools", "<h1>Pools</h1>")
		if isLoggedIn(thief) {
			a.T.Error("the earlier cookie has gained the key")
		}
		user.Restart()
		if isLoggedIn(user) {
			a.T.Error("the session has survived a restart")
		}
	})
}

func TestOwner_PairChangeAndRelease(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0].Browse(), f.Nodes[1].Browse()
		wantRedirect(a, a.Post("/setup?do=invite", url.Values{"mine": {"yes"}, "receive_into": {"tank"}}), "/setup")
		first := found(a, "/setup", shownPassphrase)
		if strings.Contains(a.Get("/setup").Body.String(), first) {
			f.T.Error("the passphrase is shown twice")
		}
		join := url.Values{"line": {found(a, "/setup", `id="line">([^<]+)<`)}, "passphrase": {first}, "receive_into": {"tank"}}
		if got := b.Post("/setup?do=join", join).Code; got != http.StatusBadRequest {
			f.T.Errorf("a passphrase without consent gets status %d", got)
		}
		join.Set("mine", "yes")
		wantRedirect(b, b.Post("/setup?do=join", join), "/setup")
		a.WantText("/on/nas-b/access", "also runs nas-a")
		b.WantText("/on/nas-a/access", "also runs nas-b")

		wantRedirect(a, a.Post("/access?do=passphrase", withToken(a, "/access", "passphrase", first)), "/access")
		second := found(a, "/access", shownPassphrase)
		a.WantText("/on/nas-b/access", "also runs nas-a")
		if isLoggedIn(b) {
			f.T.Error("a session with the former passphrase is open")
		}

		b = logInWith(b.Member, second)
		wantRedirect(b, b.Post("/access?do=release-owner", withToken(b, "/access")), "/access")
		if isLoggedIn(b) {
			f.T.Error("the owner's session has survived the release")
		}
		a.WantText("/on/nas-b/", "Cannot open")

		b = logInWith(b.Member, meshtest.Secret)
		wantRedirect(b, b.Post("/access?do=claim", url.Values{"passphrase": {second}}), "/access")
		b.WantText("/on/nas-a/access", "also runs nas-b")
		wantRedirect(b, b.Post("/on/nas-a/logout", withToken(b, "/on/nas-a/")), "/login")
		if isLoggedIn(b) {
			f.T.Error("the logout on another appliance's page has left the session open")
		}
	})
}

// TestOwner_HostilePagesActNowhereElse posts what a browser would if the filter and the CSP had both failed.
func TestOwner_HostilePagesActNowhereElse(t *testing.T) {
	withOwner(t, func(a, hostile, c *meshtest.Member, passphrase string) {
		_, err := c.ClaimOwner(c.Ctx(), control.ClaimOwner{Passphrase: passphrase})
		c.Check(err)
		var seen strings.Builder
		hostile.API.Owner.Pages = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			hostile.Check(r.Write(&seen))
			w.Header().Set("Content-Type", "text/html")
			_, err := io.WriteString(w, `<body><form method="post" action="/appliances?do=site"></form>`)
			hostile.Check(err)
		})
		user := logInWith(a, passphrase)
		own := withToken(user, "/on/nas-b/", "site", "hostile")
		for _, fields := range []url.Values{own, {"site": {"hostile"}}} {
			for _, path := range []string{"/appliances?do=site", "/on/nas-a/appliances?do=site", "/on/nas-c/appliances?do=site", "/logout"} {
				if got := user.Post(path, fields).Code; got != http.StatusForbidden && got != http.StatusNotFound {
					a.T.Errorf("%s with %v: status %d", path, fields, got)
				}
			}
		}
		for _, root := range []string{"", "/on/nas-c"} {
			user.Get(root + "/appliances?do=site&" + withToken(user, root+"/", "site", "hostile").Encode())
		}
		if page := user.Post("/on/nas-b/", withToken(user, "/on/nas-b/", "x", passphrase)).Body.String(); !strings.Contains(page, "not sent") {
			a.T.Errorf("a form with the passphrase gets %s", meshtest.Text(a.T, page))
		}
		user.Post("/on/nas-b/", own)
		for _, secret := range []string{url.QueryEscape(passphrase), user.Cookie.Value, own.Get("page-token")} {
			if strings.Contains(seen.String(), secret) || !strings.Contains(seen.String(), "site=hostile") {
				a.T.Errorf("the far side must get its form, but not %s:\n%s", secret, &seen)
			}
		}
		if got := a.Browse().Post("/appliances?do=site", own).Code; got != http.StatusForbidden {
			a.T.Errorf("after a login with the password, the page that stayed open gets status %d", got)
		}
		if siteOf(a) != "" || siteOf(c) != "" {
			a.T.Errorf("the sites are %q and %q", siteOf(a), siteOf(c))
		}
	})
}

// TestWeb_NoLinkChangesAnything matters because another appliance's page may link to any form.
func TestWeb_NoLinkChangesAnything(t *testing.T) {
	source, err := os.ReadFile("../../mesh/web/actions.go")
	if err != nil {
		t.Fatal(err)
	}
	actions := regexp.MustCompile(`(?m)^\t"([a-z-]+)": `).FindAllStringSubmatch(string(source), -1)
	if len(actions) < 100 {
		t.Fatalf("found only %d actions", len(actions))
	}
	meshtest.WithPair(t, 300, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		user := logInWith(a, claim(a, b))
		time.Sleep(time.Minute)
		describe := func() (text string) {
			for _, m := range []*meshtest.Member{a, b} {
				for _, path := range []string{"/v1/export", "/v1/owner", "/v1/pair/invites"} {
					answer := m.Request(control.Change, http.MethodGet, path, "")
					if answer.Code != http.StatusOK {
						a.T.Fatalf("%s: status %d", path, answer.Code)
					}
					text += answer.Body.String()
				}
			}
			return text
		}
		before := describe()
		subjects := url.Values{
			"task": {task}, "share": {"tank:photos"}, "shares": {"tank:photos"}, "appliance": {"nas-b"}, "place": {"nas-b"}, "from": {"nas-b"},
			"to": {"nas-b"}, "pool": {"tank"}, "site": {"attic"}, "every": {"600"}, "mine": {"yes"}, "confirmed": {"yes"},
		}
		for _, action := range actions {
			user.Get("/?do=" + action[1] + "&" + subjects.Encode())
			if after := describe(); after != before {
				a.T.Fatalf("a link to %s has changed\n%s\nto\n%s", action[1], before, after)
			}
		}
	})
}

// TestOwner_ForwardedPagesAreComplete compares the tags and attributes of real pages with those that pass the filter.
//
//test:full
func TestOwner_ForwardedPagesAreComplete(t *testing.T) {
	withPopulatedPages(t, func(a, b *meshtest.Browser) {
		passphrase := claim(a.Member, b.Member)
		direct, visitor := logInWith(a.Member, passphrase), logInWith(b.Member, passphrase)
		for _, path := range []string{
			"/", "/shares", "/shares/tank:photos", "/snapshots?share=tank:photos", "/places", "/places/nas-b", "/pools", "/appliances",
			"/activity", "/send", "/send?do=add", "/tasks/photos-nas-b", "/tasks/photos-nas-b/runs/1", "/policies", "/alerts", "/setup",
		} {
			want := outline(a.T, direct.Get(path).Body.String())
			if diff := cmp.Diff(want, outline(a.T, visitor.Get("/on/nas-a"+path).Body.String())); diff != "" {
				a.T.Errorf("%s differs when it is forwarded:\n%s", path, diff)
			}
		}
	})
}

// outline lists the elements and the names of their attributes in the main part of a page, but no hidden inputs.
func outline(t *testing.T, page string) (list []string) {
	t.Helper()
	_, page, _ = strings.Cut(page, `<main id="main">`)
	page, _, _ = strings.Cut(page, "</main>")
	root, err := html.Parse(strings.NewReader(page))
	if err != nil || page == "" {
		t.Fatalf("%q: %v", page, err)
	}
	for n := range root.Descendants() {
		if n.Type != html.ElementNode || attr(n, "type") == "hidden" {
			continue
		}
		list = append(list, n.Data)
		for _, a := range n.Attr {
			if a.Key != "autocomplete" {
				list = append(list, n.Data+" "+a.Key)
			}
		}
	}
	return list
}
