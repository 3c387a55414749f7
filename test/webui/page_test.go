package webui

import (
	"flag"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/net/html"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

var updatePages = flag.Bool("mesh.update", false, "update the golden pages in mesh/web/testdata")

// withPopulatedPages runs test on a mesh in which every page has content.
func withPopulatedPages(t *testing.T, test func(a, b *meshtest.Browser)) {
	t.Helper()
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.NewShare("music", nil)
		time.Sleep(10 * time.Minute)
		// Failing before the first byte would leave it to the scheduler whether any was sent.
		b.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.EIO, Bytes: 1})
		a.Write("photos", map[string]string{"new": "x"})
		time.Sleep(10 * time.Minute)
		test(a.Browse(), b.Browse())
	})
}

// changes matches values that vary between test runs, such as IDs and durations.
var changes = regexp.MustCompile(`\b[0-9A-HJKMNP-TV-Z]{7}\b|\b\d+(\.\d+)?(ms|s|m|h|d)(\d\d[smh])?\b|\d+(\.\d+)? [kKMGT]?i?B(/s)?|\b\d+ s\b|\d\.\d\d×|\d\d:\d\d:\d\d|\d{8}T\d{6}Z|y="[\d.]+" height="[\d.]+" rx="1"`)

// TestPages compares each view with its golden file.
//
//test:full
func TestPages(t *testing.T) {
	meshtest.SkipIfRace(t) // the bytes sent by a failed run depend on goroutine scheduling
	withPopulatedPages(t, func(a, b *meshtest.Browser) {
		for name, page := range map[string]struct {
			of   *meshtest.Browser
			path string
		}{
			"status": {a, "/"}, "send": {a, "/send"}, "task": {a, "/tasks/photos-nas-b"},
			"run":     {a, "/tasks/photos-nas-b/runs/1"},
			"new":     {a, "/send?do=add&share=tank:music&to=nas-b:tank&every=30"},
			"receive": {b, "/receive"}, "replica": {b, "/receive/photos@nas-a"}, "appliances": {a, "/appliances"},
			"pools": {b, "/pools"}, "receive-empty": {a, "/receive"}, "unknown": {a, "/tasks/none"},
			"places": {a, "/places"}, "place": {a, "/places/nas-b"}, "replace": {a, "/places/nas-b/replace"}, "activity": {a, "/activity"},
			"edit": {a, "/tasks/photos-nas-b?do=edit"}, "snapshots": {a, "/snapshots?share=tank:photos"},
		} {
			wantPage(a.T, name, page.of.Get(page.path).Body.String())
		}
	})
}

func TestPages_UnpairedAppliance(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		wantPage(f.T, "status-empty", f.Nodes[0].Browse().Get("/").Body.String())
	})
}

func wantPage(t *testing.T, name, page string) {
	t.Helper()
	_, page, _ = strings.Cut(page, `<main id="main">`) // the frame is the same for all
	page, _, _ = strings.Cut(page, "</main>")
	page = regexp.MustCompile(`<input type="hidden" `+loadedPage.String()+`>`).ReplaceAllString(page, "")
	page = changes.ReplaceAllString(page, "…")
	golden := filepath.Join("../../mesh/web/testdata", name+".html")
	if *updatePages {
		if err := os.WriteFile(golden, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(page, "\n")); diff != "" {
		t.Errorf("%s differs from its golden file; review the diff and rerun with -mesh.update:\n%s", name, diff)
	}
}

// TestWeb_LinksAndButtonsWork crawls all links from the status page and checks that every button
// names a known action.
//
//test:full
func TestWeb_LinksAndButtonsWork(t *testing.T) {
	withPopulatedPages(t, func(a, b *meshtest.Browser) {
		for _, user := range []*meshtest.Browser{a, b} {
			seen := map[string]bool{"/": true}
			for todo := []string{"/"}; len(todo) > 0; {
				path := todo[0]
				todo = todo[1:]
				if strings.HasPrefix(path, "/files") { // simulated pools have no files to browse
					continue
				}
				answer := user.Get(path)
				refusedAction := answer.Code == http.StatusConflict && strings.Contains(path, "do=")
				if answer.Code != http.StatusOK && !refusedAction {
					a.T.Errorf("%s: %d %s", path, answer.Code, meshtest.Text(a.T, answer.Body.String()))
				}
				for _, link := range walk(user, path, answer.Body.String()) {
					if !seen[link] {
						seen[link] = true
						todo = append(todo, link)
					}
				}
			}
			if len(seen) < 9 {
				a.T.Errorf("only %d pages were found: %v", len(seen), seen)
			}
		}
	})
}

// walk returns the link targets of a page and requests the form of each of its buttons.
func walk(b *meshtest.Browser, path, page string) (links []string) {
	root, err := html.Parse(strings.NewReader(page))
	if err != nil {
		b.T.Fatal(err)
	}
	ids := map[string]bool{}
	for n := range root.Descendants() {
		id := attr(n, "id")
		if id != "" && ids[id] {
			b.T.Errorf("%s has two elements %q", path, id)
		}
		ids[id] = true
	}
	here := httptest.NewRequest(http.MethodGet, path, nil).URL
	for n := range root.Descendants() {
		if to, err := here.Parse(attr(n, "href")); n.Data == "a" && attr(n, "href") != "" {
			switch {
			case err != nil:
				b.T.Errorf("%s links to %q", path, attr(n, "href"))
			case to.Host == here.Host:
				if to.Path == here.Path && to.RawQuery == here.RawQuery && !ids[to.Fragment] {
					b.T.Errorf("%s links to %q, which does not exist", path, attr(n, "href"))
				}
				to.Fragment = ""
				links = append(links, to.String())
			}
		}
		if do := attr(n, "value"); n.Data == "button" && attr(n, "name") == "do" {
			if got := meshtest.Text(b.T, b.Get("/?do="+do).Body.String()); strings.Contains(got, "Unknown action \"") {
				b.T.Errorf("button %q of %s does nothing", do, path)
			}
		}
	}
	return links
}

func attr(n *html.Node, key string) string {
	for _, a := range n.Attr {
		if a.Key == key {
			return a.Val
		}
	}
	return ""
}

//test:full
func TestWeb_TaskLifecycleAndRestore(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		a.NewShare("photos", map[string]string{"one": "1"})
		left, right := a.Browse(), b.Browse()
		left.Does("/appliances", "invite", url.Values{"receive_into": {"tank"}})
		line := regexp.MustCompile(`bm1-\S+ --at `).FindString(meshtest.Text(t,
			left.Get("/appliances").Body.String()))
		line += a.Addr()
		right.Does("/appliances", "join", url.Values{"line": {line}, "receive_into": {"tank"}})
		time.Sleep(10 * time.Second)

		form := url.Values{"share": {"tank:photos"}, "to": {"nas-b"}, "pool": {"tank"}, "every": {"30"}, "do": {"add"}}
		if refused := left.Post("/send?do=add", form); refused.Code != http.StatusBadRequest ||
			!strings.Contains(refused.Body.String(), "the minimum is 60 s") {
			f.T.Errorf("every 30 s: %d %s", refused.Code, meshtest.Text(t, refused.Body.String()))
		}
		if link := meshtest.Text(f.T, left.Get("/send?do=add&share=tank:photos").Body.String()); !strings.Contains(link, "starts at once") {
			f.T.Errorf("a link to replicate a share leads to %s", link)
		}
		form.Set("every", "300")
		at := left.Does("/send", "add", form)
		time.Sleep(10 * time.Second)
		b.WantReplicaOf(a, "photos")
		left.Does(at, "run", url.Values{"task": {"photos-nas-b"}})
		left.Does("/send", "disable", url.Values{"task": {"photos-nas-b"}})
		if t := a.Shown("photos-nas-b"); t.Enabled {
			f.T.Errorf("the task is %+v", t)
		}
		left.Does("/send", "enable", url.Values{"task": {"photos-nas-b"}})

		right.Does("/receive/photos@nas-a", "restore", url.Values{"as": {"rescued"}})
		got := meshtest.Text(t, right.Get("/receive/photos@nas-a").Body.String())
		if !strings.Contains(got, "Restored photos as rescued in pool tank") {
			f.T.Errorf("after a restore: %s", got)
		}
		b.NewShare("photos", nil)
		const failover = "/receive/photos@nas-a?do=failover&shares=photos@nas-a"
		right.WantText(failover, "already has a share")
		right.WantText(failover+"&as=pictures", "The shares become live on nas-b")
		left.Does("/shares/tank:photos", "verify", url.Values{})
		time.Sleep(10 * time.Second)
		left.WantText("/shares/tank:photos", "equals the source")
	})
}

func TestWeb_RejectsUntrustedRequests(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		user := f.Nodes[0].Browse()
		for name, change := range map[string]func(*http.Request){
			"another site":   func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") },
			"another origin": func(r *http.Request) { r.Header.Set("Origin", "https://evil.example") },
			"DNS rebinding":  func(r *http.Request) { r.Host = "evil.example" },
			"no login":       func(r *http.Request) { r.Header.Del("Cookie") },
		} {
			r := httptest.NewRequest(http.MethodPost, "/send", strings.NewReader("do=service"))
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			r.Host = "127.0.0.1:8485"
			r.AddCookie(user.Cookie)
			change(r)
			answer := httptest.NewRecorder()
			user.Daemon.Web.ServeHTTP(answer, r)
			if answer.Code != http.StatusForbidden && answer.Code != http.StatusUnauthorized {
				f.T.Errorf("%s: %d", name, answer.Code)
			}
		}
		if st, err := user.Status(user.Ctx(), control.StatusRequest{}); err != nil || !st.Node.ServiceOn {
			f.T.Errorf("the service is off: %v", err)
		}
		head := user.Get("/").Header()
		for key, want := range map[string]string{
			"Content-Security-Policy": "frame-ancestors 'none'", "X-Content-Type-Options": "nosniff",
			"Referrer-Policy": "same-origin",
		} {
			if !strings.Contains(head.Get(key), want) {
				f.T.Errorf("%s is %q", key, head.Get(key))
			}
		}
	})
}

//test:full
func TestWeb_ThrottlesLogins(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		m := f.Nodes[0]
		stranger := &meshtest.Browser{Member: m}
		if answer := stranger.Post("/login", url.Values{"password": {""}}); answer.Code == http.StatusSeeOther {
			f.T.Error("logged in without a password")
		}
		time.Sleep(2 * time.Second)
		m.Browse()
		for range 5 {
			stranger.Post("/login", url.Values{"password": {"wrong"}})
		}
		if got := meshtest.Text(t, stranger.Post("/login", url.Values{"password": {meshtest.Secret}}).Body.String()); !strings.Contains(got, "Try again in") {
			f.T.Errorf("login immediately after failed attempts: %s", got)
		}
		time.Sleep(time.Minute)
		if answer := stranger.Post("/login", url.Values{"password": {meshtest.Secret}}); answer.Code != http.StatusSeeOther {
			f.T.Errorf("a minute later: %d", answer.Code)
		}
	})
}

// TestWeb_EscapesShareNames replicates a share whose name contains HTML.
//
//test:full
//test:race
func TestWeb_EscapesShareNames(t *testing.T) {
	const evil = `<img src=x onerror=alert(1)>"'`
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare(evil, map[string]string{"one": "1"})
		_, err := a.AddTask(a.Ctx(), control.AddTask{
			Share: "tank:" + evil, To: "nas-b", Pool: "tank", Name: "evil",
			EverySeconds: 60,
		})
		if err != nil {
			f.T.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		for user, paths := range map[*meshtest.Browser][]string{
			a.Browse(): {"/", "/send", "/tasks/evil", "/send?do=add", "/pools"},
			b.Browse(): {"/", "/receive", "/receive/" + url.PathEscape(evil+"@nas-a")},
		} {
			for _, path := range paths {
				page := user.Get(path).Body.String()
				if strings.Contains(page, "<img src=x") || !strings.Contains(meshtest.Text(t, page), evil) {
					f.T.Errorf("%s of %s: %s", path, user.Name, page)
				}
			}
		}
	})
}
