package mesh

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

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

var updatePages = flag.Bool("mesh.update", false, "update the golden pages in web/testdata")

const secret = "correct horse"

// browser is an in-process client for a member's web UI.
type browser struct {
	*member
	cookie *http.Cookie
}

// browse returns a logged-in browser.
func (m *member) browse() *browser {
	m.t.Helper()
	if _, err := m.web.SetPassword(m.ctx(), control.SetWebPassword{Password: secret}); err != nil {
		m.t.Fatal(err)
	}
	b := &browser{member: m}
	answer := b.post("/login", url.Values{"password": {secret}})
	if answer.Code != http.StatusSeeOther || len(answer.Result().Cookies()) != 1 {
		m.t.Fatalf("login: %d %s", answer.Code, answer.Body)
	}
	b.cookie = answer.Result().Cookies()[0]
	return b
}

func (b *browser) send(r *http.Request) *httptest.ResponseRecorder {
	r.Host = "127.0.0.1:8485"
	if b.cookie != nil {
		r.AddCookie(b.cookie)
	}
	answer := httptest.NewRecorder()
	b.web.ServeHTTP(answer, r)
	return answer
}

func (b *browser) get(path string) *httptest.ResponseRecorder {
	return b.send(httptest.NewRequest(http.MethodGet, path, nil))
}

func (b *browser) wantText(path, want string) {
	b.t.Helper()
	if page := b.get(path).Body.String(); !strings.Contains(page, want) {
		b.t.Errorf("%s lacks %q:\n%s", path, want, text(b.t, page))
	}
}

func (b *browser) post(path string, form url.Values) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return b.send(r)
}

// does submits a form action and returns the redirect location. It fails the test if the action fails.
func (b *browser) does(path, what string, form url.Values) string {
	b.t.Helper()
	form.Set("do", what)
	answer := b.post(path, form)
	if answer.Code != http.StatusSeeOther {
		b.t.Fatalf("%s %v: %d\n%s", what, form, answer.Code, text(b.t, answer.Body.String()))
	}
	return answer.Header().Get("Location")
}

// text returns the text of an HTML page without markup.
func text(t *testing.T, page string) string {
	t.Helper()
	root, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for n := range root.Descendants() {
		if n.Type == html.TextNode {
			b.WriteString(n.Data + " ")
		}
	}
	return strings.Join(strings.Fields(b.String()), " ")
}

// withPopulatedPages runs test on a mesh in which every page has content.
func withPopulatedPages(t *testing.T, test func(a, b *browser)) {
	t.Helper()
	withPair(t, 300, func(f *cluster, a, b *member, task string) {
		a.newShare("music", nil)
		time.Sleep(10 * time.Minute)
		// Failing before the first byte would leave it to the scheduler whether any was sent.
		b.fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.EIO, Bytes: 1})
		a.write("photos", map[string]string{"new": "x"})
		time.Sleep(10 * time.Minute)
		test(a.browse(), b.browse())
	})
}

// changes matches values that vary between test runs, such as IDs and durations.
var changes = regexp.MustCompile(`\b[0-9A-HJKMNP-TV-Z]{7}\b|\b\d+(\.\d+)?(ms|s|m|h|d)(\d\d[smh])?\b|\d+(\.\d+)? [kKMGT]?i?B(/s)?|\b\d+ s\b|\d\.\d\d×|\d\d:\d\d:\d\d|\d{8}T\d{6}Z|y="[\d.]+" height="[\d.]+" rx="1"`)

// TestPages compares each view with its golden file.
func TestPages(t *testing.T) {
	skipIfRace(t) // the bytes sent by a failed run depend on goroutine scheduling
	withPopulatedPages(t, func(a, b *browser) {
		for name, page := range map[string]struct {
			of   *browser
			path string
		}{
			"status": {a, "/"}, "send": {a, "/send"}, "task": {a, "/tasks/photos-nas-b"},
			"run":     {a, "/tasks/photos-nas-b/runs/1"},
			"new":     {a, "/tasks/new?share=tank:music&to=nas-b:tank&every=30"},
			"receive": {b, "/receive"}, "replica": {b, "/receive/photos@nas-a"}, "appliances": {a, "/appliances"},
			"pools": {b, "/pools"}, "receive-empty": {a, "/receive"}, "unknown": {a, "/tasks/none"},
			"places": {a, "/places"}, "replace": {a, "/places/nas-b/replace"}, "activity": {a, "/activity"},
			"edit": {a, "/tasks/photos-nas-b?do=edit"}, "snapshots": {a, "/snapshots?share=tank:photos"},
		} {
			wantPage(a.t, name, page.of.get(page.path).Body.String())
		}
	})
}

func TestPages_UnpairedAppliance(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		wantPage(f.t, "status-empty", f.nodes[0].browse().get("/").Body.String())
	})
}

func wantPage(t *testing.T, name, page string) {
	t.Helper()
	_, page, _ = strings.Cut(page, `<main id="main">`) // the frame is the same for all
	page, _, _ = strings.Cut(page, "</main>")
	page = changes.ReplaceAllString(page, "…")
	golden := filepath.Join("web", "testdata", name+".html")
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
func TestWeb_LinksAndButtonsWork(t *testing.T) {
	withPopulatedPages(t, func(a, b *browser) {
		for _, user := range []*browser{a, b} {
			seen := map[string]bool{"/": true}
			for todo := []string{"/"}; len(todo) > 0; {
				path := todo[0]
				todo = todo[1:]
				if strings.HasPrefix(path, "/files") { // simulated pools have no files to browse
					continue
				}
				answer := user.get(path)
				refusedAction := answer.Code == http.StatusConflict && strings.Contains(path, "do=")
				if answer.Code != http.StatusOK && !refusedAction {
					a.t.Errorf("%s: %d %s", path, answer.Code, text(a.t, answer.Body.String()))
				}
				for _, link := range user.walk(path, answer.Body.String()) {
					if !seen[link] {
						seen[link] = true
						todo = append(todo, link)
					}
				}
			}
			if len(seen) < 9 {
				a.t.Errorf("only %d pages were found: %v", len(seen), seen)
			}
		}
	})
}

// walk returns the link targets of a page and requests the form of each of its buttons.
func (b *browser) walk(path, page string) (links []string) {
	root, err := html.Parse(strings.NewReader(page))
	if err != nil {
		b.t.Fatal(err)
	}
	ids := map[string]bool{}
	for n := range root.Descendants() {
		id := attr(n, "id")
		if id != "" && ids[id] {
			b.t.Errorf("%s has two elements %q", path, id)
		}
		ids[id] = true
	}
	here := httptest.NewRequest(http.MethodGet, path, nil).URL
	for n := range root.Descendants() {
		if to, err := here.Parse(attr(n, "href")); n.Data == "a" && attr(n, "href") != "" {
			switch {
			case err != nil:
				b.t.Errorf("%s links to %q", path, attr(n, "href"))
			case to.Host == here.Host:
				if to.Path == here.Path && to.RawQuery == here.RawQuery && !ids[to.Fragment] {
					b.t.Errorf("%s links to %q, which does not exist", path, attr(n, "href"))
				}
				to.Fragment = ""
				links = append(links, to.String())
			}
		}
		if do := attr(n, "value"); n.Data == "button" && attr(n, "name") == "do" {
			if got := text(b.t, b.get("/?do="+do).Body.String()); strings.Contains(got, "Unknown action \"") {
				b.t.Errorf("button %q of %s does nothing", do, path)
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

func TestWeb_TaskLifecycleAndRestore(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		a.newShare("photos", map[string]string{"one": "1"})
		left, right := a.browse(), b.browse()
		left.does("/appliances", "invite", url.Values{"receive_into": {"tank"}})
		line := regexp.MustCompile(`bm1-\S+ --at `).FindString(text(t,
			left.get("/appliances").Body.String()))
		line += a.address()
		right.does("/appliances", "join", url.Values{"line": {line}, "receive_into": {"tank"}})
		time.Sleep(10 * time.Second)

		form := url.Values{"share": {"tank:photos"}, "to": {"nas-b"}, "pool": {"tank"}, "every": {"30"}, "do": {"add"}}
		if refused := left.post("/tasks/new", form); refused.Code != http.StatusBadRequest ||
			!strings.Contains(refused.Body.String(), "the minimum is 60 s") {
			f.t.Errorf("every 30 s: %d %s", refused.Code, text(t, refused.Body.String()))
		}
		if link := text(f.t, left.get("/tasks/new?share=tank:photos").Body.String()); !strings.Contains(link, "starts at once") {
			f.t.Errorf("a link to replicate a share leads to %s", link)
		}
		form.Set("every", "300")
		at := left.does("/tasks/new", "add", form)
		time.Sleep(10 * time.Second)
		b.wantReplicaOf(a, "photos")
		left.does(at, "run", url.Values{"task": {"photos-nas-b"}})
		left.does("/send", "disable", url.Values{"task": {"photos-nas-b"}})
		if t := a.shown("photos-nas-b"); t.Enabled {
			f.t.Errorf("the task is %+v", t)
		}
		left.does("/send", "enable", url.Values{"task": {"photos-nas-b"}})

		right.does("/receive/photos@nas-a", "restore", url.Values{"as": {"rescued"}})
		if got := text(t, right.get("/receive/photos@nas-a").Body.String()); !strings.Contains(got, "rescued in pool tank is a writable copy") {
			f.t.Errorf("after a restore: %s", got)
		}
		b.newShare("photos", nil)
		if got := text(f.t, right.get("/receive/photos@nas-a?do=promote").Body.String()); !strings.Contains(got, "rename the existing share first") {
			f.t.Errorf("with a share of that name: %s", got)
		}
		if wrong := right.post("/receive/photos@nas-a", url.Values{"do": {"promote"}, "share": {"photos"}, "typed": {"photo"}}); wrong.Code < 400 {
			f.t.Errorf("promoted without the name: %d", wrong.Code)
		}
	})
}

func TestWeb_RejectsUntrustedRequests(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		user := f.nodes[0].browse()
		for name, change := range map[string]func(*http.Request){
			"another site":   func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") },
			"another origin": func(r *http.Request) { r.Header.Set("Origin", "https://evil.example") },
			"DNS rebinding":  func(r *http.Request) { r.Host = "evil.example" },
			"no login":       func(r *http.Request) { r.Header.Del("Cookie") },
		} {
			r := httptest.NewRequest(http.MethodPost, "/send", strings.NewReader("do=service"))
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			r.Host = "127.0.0.1:8485"
			r.AddCookie(user.cookie)
			change(r)
			answer := httptest.NewRecorder()
			user.web.ServeHTTP(answer, r)
			if answer.Code != http.StatusForbidden && answer.Code != http.StatusUnauthorized {
				f.t.Errorf("%s: %d", name, answer.Code)
			}
		}
		if st, err := user.Status(user.ctx(), control.StatusRequest{}); err != nil || !st.Node.ServiceOn {
			f.t.Errorf("the service is off: %v", err)
		}
		head := user.get("/").Header()
		for key, want := range map[string]string{
			"Content-Security-Policy": "frame-ancestors 'none'", "X-Content-Type-Options": "nosniff",
			"Referrer-Policy": "same-origin",
		} {
			if !strings.Contains(head.Get(key), want) {
				f.t.Errorf("%s is %q", key, head.Get(key))
			}
		}
	})
}

func TestWeb_ThrottlesLogins(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		m := f.nodes[0]
		stranger := &browser{member: m}
		if answer := stranger.post("/login", url.Values{"password": {""}}); answer.Code == http.StatusSeeOther {
			f.t.Error("logged in without a password")
		}
		time.Sleep(2 * time.Second)
		m.browse()
		for range 5 {
			stranger.post("/login", url.Values{"password": {"wrong"}})
		}
		if got := text(t, stranger.post("/login", url.Values{"password": {secret}}).Body.String()); !strings.Contains(got, "Try again in") {
			f.t.Errorf("login immediately after failed attempts: %s", got)
		}
		time.Sleep(time.Minute)
		if answer := stranger.post("/login", url.Values{"password": {secret}}); answer.Code != http.StatusSeeOther {
			f.t.Errorf("a minute later: %d", answer.Code)
		}
	})
}

// TestWeb_EscapesShareNames replicates a share whose name contains HTML.
func TestWeb_EscapesShareNames(t *testing.T) {
	const evil = `<img src=x onerror=alert(1)>"'`
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare(evil, map[string]string{"one": "1"})
		_, err := a.AddTask(a.ctx(), control.AddTask{
			Share: "tank:" + evil, To: "nas-b", Pool: "tank", Name: "evil",
			TaskSettings: control.TaskSettings{EverySeconds: 60},
		})
		if err != nil {
			f.t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		for user, paths := range map[*browser][]string{
			a.browse(): {"/", "/send", "/tasks/evil", "/tasks/new", "/pools"},
			b.browse(): {"/", "/receive", "/receive/" + url.PathEscape(evil+"@nas-a")},
		} {
			for _, path := range paths {
				page := user.get(path).Body.String()
				if strings.Contains(page, "<img src=x") || !strings.Contains(text(t, page), evil) {
					f.t.Errorf("%s of %s: %s", path, user.name, page)
				}
			}
		}
	})
}
