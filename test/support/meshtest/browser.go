package meshtest

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"btrmesh/mesh/core/control"
)

// Request sends a request to the local API with the given role.
func (m *Member) Request(role control.Access, method, path, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	ctx := control.WithAccess(m.Ctx(), role)
	m.Daemon.Control.ServeHTTP(w, httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body)))
	return w
}

const Secret = "correct horse"

// Browser is an in-process client for a member's web UI.
type Browser struct {
	*Member
	Cookie *http.Cookie
}

// Browse returns a logged-in browser.
func (m *Member) Browse() *Browser {
	m.T.Helper()
	if _, err := m.Daemon.Web.SetPassword(m.Ctx(), control.SetWebPassword{Password: Secret}); err != nil {
		m.T.Fatal(err)
	}
	b := &Browser{Member: m}
	answer := b.Post("/login", url.Values{"password": {Secret}})
	if answer.Code != http.StatusSeeOther || len(answer.Result().Cookies()) != 1 {
		m.T.Fatalf("login: %d %s", answer.Code, answer.Body)
	}
	b.Cookie = answer.Result().Cookies()[0]
	return b
}

func (b *Browser) send(r *http.Request) *httptest.ResponseRecorder {
	r.Host = "127.0.0.1:8485"
	if b.Cookie != nil {
		r.AddCookie(b.Cookie)
	}
	answer := httptest.NewRecorder()
	b.Daemon.Web.ServeHTTP(answer, r)
	if strings.HasPrefix(answer.Header().Get("Content-Type"), "text/html") {
		b.wantNoTerminalWords(r.URL.Path, answer.Body.String())
	}
	return answer
}

func (b *Browser) Get(path string) *httptest.ResponseRecorder {
	return b.send(httptest.NewRequest(http.MethodGet, path, nil))
}

func (b *Browser) WantText(path, want string) {
	b.T.Helper()
	if page := b.Get(path).Body.String(); !strings.Contains(page, want) {
		b.T.Errorf("%s lacks %q:\n%s", path, want, Text(b.T, page))
	}
}

func (b *Browser) Post(path string, form url.Values) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return b.send(r)
}

// Does submits a form action and returns the redirect location. It fails the test if the action fails.
func (b *Browser) Does(path, what string, form url.Values) string {
	b.T.Helper()
	form.Set("do", what)
	answer := b.Post(path, form)
	if answer.Code != http.StatusSeeOther {
		b.T.Fatalf("%s %v: %d\n%s", what, form, answer.Code, Text(b.T, answer.Body.String()))
	}
	return answer.Header().Get("Location")
}

// Text returns the text of an HTML page without markup.
func Text(t *testing.T, page string) string {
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
