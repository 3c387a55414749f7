package proxy

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"
)

const (
	passphrase = "six secret words"
	token      = `<input type="hidden" name="page-token" value="TOKEN">`
)

// farSide is a mock of the far appliance.
type farSide http.HandlerFunc

func (f farSide) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	f(w, r)
	return w.Result(), nil
}

func nasB(far farSide) Appliance {
	return Appliance{
		Name: "nas-b", BasePath: "/base", Transport: far, Visitor: "VISITOR", Token: "TOKEN", TokenParam: "page-token",
		IsSecret:   func(text string) bool { return strings.TrimSpace(text) == passphrase },
		IsLoggedIn: func() bool { return true },
		Head: func(w io.Writer, title string) error {
			_, err := fmt.Fprintf(w, "[%s]", title)
			return err
		},
	}
}

// answering returns a far side that sends a body, and headers as alternating names and values.
func answering(status int, body string, headers ...string) farSide {
	return func(w http.ResponseWriter, _ *http.Request) {
		for header := range slices.Chunk(headers, 2) {
			w.Header().Set(header[0], header[1])
		}
		w.WriteHeader(status)
		io.WriteString(w, body) //nolint:errcheck,gosec // a recorder cannot fail
	}
}

func get(far farSide) (*httptest.ResponseRecorder, error) {
	w := httptest.NewRecorder()
	return w, nasB(far).Serve(w, httptest.NewRequest(http.MethodGet, "/", nil))
}

func filtered(t *testing.T, farBasePath, markup string) string {
	t.Helper()
	var out strings.Builder
	if err := (filter{nasB(nil), farBasePath}).copyTokens(&out, newTokenizer(strings.NewReader(markup))); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestFilter_Markup(t *testing.T) {
	for far, want := range map[string]string{
		`<p class="soft" onclick="x()" style="top:0">a &lt; b</p>`:          `<p class="soft">a &lt; b</p>`,
		`<script>x()</script><style>*{}</style><!-- <b> -->`:                ``,
		`<meta http-equiv="refresh" content="0;/"><base href="/"><link>`:    ``,
		`<iframe src="/"><b></iframe><object data="/"></object><embed>`:     `&lt;b&gt;`,
		`</far-page></body><nav class="x switcher" id="title" popover>`:     `<nav>`,
		`<svg><foreignObject><image href="/x"/><set to="x"/><use href=/x>`:  `<svg><use>`,
		`<use href="#i-nas"/><rect fill="url(/x)"/><rect fill="url(#a)"/>`:  `<use href="#i-nas"/><rect/><rect fill="url(#a)"/>`,
		`<svg><title><img src=x onerror=x()></title>`:                       `<svg><title>&lt;img src=x onerror=x()&gt;</title>`,
		`<a href="/shares?a=1#b" ping="/" target="_top" download rel=next>`: `<a href="/base/on/nas-b/shares?a=1#b" rel="next">`,
		`<a href="?do=x"><a href="#main"><a href="/on/nas-c/pools">`:        `<a href="?do=x"><a href="#main"><a href="/base/on/nas-c/pools">`,
		`<a href="https://friend.example/"><a href="javascript:x()">`:       `<a href="https://friend.example/"><a>`,
		`<form method="post" action="/" name="body" enctype="text/plain">`:  `<form method="post" action="/base/on/nas-b/">` + token,
		`<form method="POST" action="/on/nas-c/">`:                          `<form method="POST" action="/base/on/nas-b/on/nas-c/">` + token,
		`<form><button formaction="https://x.example/" formmethod="post">`:  `<form><button>`,
		`<img src="/files/picture" srcset="/x" name="cookie">`:              `<img src="/base/on/nas-b/files/picture">`,
		`<span id="live" data-events="https://x.example/">`:                 `<span id="live">`,
		`<input type="PASSWORD" autocomplete="current-password">`:           `<input autocomplete="off">`,
		`<input type="file"><input type="image" maxlength="9">`:             `<input autocomplete="off"><input autocomplete="off">`,

		`<input type="password" name="p">`: `<input autocomplete="off" class="masked" spellcheck="false" autocapitalize="off" name="p">`,
	} {
		if got := filtered(t, "", far); got != want {
			t.Errorf("%s\n got %s\nwant %s", far, got, want)
		}
	}
}

// escapes lists URLs that a browser or a reverse proxy could resolve to something outside the prefix.
var escapes = []string{
	"/../../", "/%2e%2e/%2E%2e/", "/.%2e/nas-c/", "/a/..%2f..%2fnas-c/", `/..\..\`, "/.\t./", "..", "../nas-c/", "x", " /x",
	"//x.example/", "https://x.example/", "https:/x", "javascript:x()", "data:text/html,x", `\\x.example`,
}

func TestFilter_ConfinesURLs(t *testing.T) {
	for _, escape := range escapes {
		if got := filtered(t, "", `<form action="`+html.EscapeString(escape)+`">`); got != "<form>" {
			t.Errorf("the action %q becomes %s", escape, got)
		}
		if w, err := get(answering(http.StatusSeeOther, "", "Location", escape)); !errors.Is(err, ErrAnswer) {
			t.Errorf("a redirect to %q leads to %q, %v", escape, w.Header().Get("Location"), err)
		}
	}
}

func TestFilter_ReplacesTheFarBasePath(t *testing.T) {
	got := filtered(t, "/far", `<a href="/far/shares/a%2Fb"><a href="/far/on/nas-c/"><a href="/farther"><a href="/x">`)
	if want := `<a href="/base/on/nas-b/shares/a%2Fb"><a href="/base/on/nas-c/"><a><a>`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFilter_PassesEveryTemplate(t *testing.T) {
	local := setOf(`html head meta link script body far-page defs pattern marker symbol
		lang charset content defer autocomplete patternunits patterntransform refx refy markerwidth markerheight orient`)
	special := setOf("href action formaction src data-events fill marker-start marker-end name type rel id class")
	names, err := filepath.Glob("../templates/*.html")
	if err != nil {
		t.Fatal(err)
	}
	parts, err := filepath.Glob("../templates/parts/*.html")
	if err != nil || len(parts) == 0 {
		t.Fatalf("%q, %v", parts, err)
	}
	for _, name := range append(names, parts...) {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		tokens := newTokenizer(strings.NewReader(regexp.MustCompile(`(?s)\{\{.*?\}\}`).ReplaceAllString(string(source), " ")))
		for tokens.Next() != html.ErrorToken {
			tag := tokens.Token()
			if tag.Type != html.StartTagToken && tag.Type != html.SelfClosingTagToken {
				continue
			}
			if !elements[tag.Data] && !local[tag.Data] {
				t.Errorf("%s: the element %s would be dropped", name, tag.Data)
			}
			for _, a := range tag.Attr {
				_, isAllowed := filter{}.attribute(tag.Data, a.Key, a.Val)
				if !isAllowed && !special[a.Key] && !local[a.Key] {
					t.Errorf("%s: the attribute %s of %s would be dropped", name, a.Key, tag.Data)
				}
			}
		}
	}
}

func TestServe_RebuildsThePage(t *testing.T) {
	w, err := get(answering(http.StatusConflict, `<head><title>Shares · nas-a · btrmesh</title><script src="/x"></script></head><body><p>hi`,
		"Content-Type", "text/html; charset=utf-7", "Set-Cookie", "a=b", "Refresh", "0; url=/", "Link", "</>; rel=preload",
		"Content-Security-Policy", "default-src *", "Clear-Site-Data", `"*"`, "Service-Worker-Allowed", "/", "X-Accel-Redirect", "/"))
	if err != nil {
		t.Fatal(err)
	}
	if want := "[Shares · nas-b · btrmesh]<p>hi" + pageEnd; w.Body.String() != want || w.Code != http.StatusConflict {
		t.Errorf("got %d %q, want %q", w.Code, w.Body, want)
	}
	got := slices.Sorted(maps.Keys(w.Header()))
	if !slices.Equal(got, []string{"Content-Security-Policy", "Content-Type", "X-Accel-Buffering"}) {
		t.Errorf("the headers are %q", got)
	}
	if policy := w.Header().Get("Content-Security-Policy"); !strings.Contains(policy, "form-action *:*/base/on/nas-b/;") {
		t.Errorf("the policy is %s", policy)
	}
}

func TestServe_RefusesOtherAnswers(t *testing.T) {
	for _, kind := range []string{
		"text/javascript", "text/css", "image/svg+xml", "application/xhtml+xml", "application/pdf", "text/event-stream", "/",
	} {
		if w, err := get(answering(http.StatusOK, "x", "Content-Type", kind)); !errors.Is(err, ErrAnswer) || w.Body.Len() > 0 {
			t.Errorf("%s: %v, %q", kind, err, w.Body)
		}
	}
	for _, status := range []int{http.StatusNoContent, http.StatusPermanentRedirect, http.StatusUnauthorized, http.StatusMisdirectedRequest} {
		if _, err := get(answering(status, "", "Content-Type", "text/html", "Location", "/")); !errors.Is(err, ErrAnswer) {
			t.Errorf("status %d: %v", status, err)
		}
	}
}

func TestServe_RedirectsWithGet(t *testing.T) {
	w, err := get(answering(http.StatusTemporaryRedirect, "", "Location", "/on/nas-c/?do=purge"))
	if got := w.Header().Get("Location"); err != nil || w.Code != http.StatusSeeOther || got != "/base/on/nas-b/on/nas-c/?do=purge" {
		t.Errorf("%d to %s, %v", w.Code, got, err)
	}
}

func TestServe_DownloadsOnlyAsAttachments(t *testing.T) {
	w, err := get(answering(http.StatusOK, "<script>", "Content-Type", "application/toml",
		"Content-Disposition", `inline; filename="a b.html"`))
	h := w.Header()
	if err != nil || h.Get("Content-Type") != "application/octet-stream" || h.Get("Content-Disposition") != `attachment; filename="a b.html"` {
		t.Errorf("%v, %v", h, err)
	}
}

func TestServe_AbortsAtAnEndlessTag(t *testing.T) {
	defer func() {
		if got := recover(); got != http.ErrAbortHandler { //nolint:errorlint // it is the value of a panic
			t.Errorf("got %v", got)
		}
	}()
	_, err := get(answering(http.StatusOK, `<body><p title="`+strings.Repeat("x", 2*maxTokenBytes), "Content-Type", "text/html"))
	t.Errorf("Serve returned %v", err)
}

func post(far farSide, target string, fields url.Values) error {
	r := httptest.NewRequest(http.MethodPost, target, strings.NewReader(fields.Encode()))
	r.Header = http.Header{
		"Content-Type": {"application/x-www-form-urlencoded"}, "Cookie": {"btrmesh=secret"}, "Authorization": {"Basic eDp5"},
		"Referer": {"https://nas-a/login?link=secret"}, "Btrmesh-Visitor": {"other"},
	}
	return nasB(far).Serve(httptest.NewRecorder(), r)
}

func TestServe_ForwardsOnlyTheFields(t *testing.T) {
	var got string
	err := post(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got = fmt.Sprint(r.URL.RequestURI(), " ", string(body), " ", r.Header)
		http.Redirect(w, r, "/", http.StatusSeeOther)
	}, "/shares/a%2Fb?do=x&page-token=TOKEN", url.Values{"a": {"2", "1"}, "page-token": {"TOKEN"}})
	const want = "/shares/a%2Fb?do=x a=2&a=1 map[Btrmesh-Visitor:[VISITOR] Content-Type:[application/x-www-form-urlencoded]]"
	if err != nil || got != want {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
}

func TestServe_KeepsRequestsBack(t *testing.T) {
	for _, test := range []struct {
		target string
		fields url.Values
		want   error
	}{
		{"/", url.Values{"a": {"x", passphrase}}, ErrSecret},
		{"/", url.Values{"a": {"x\r\n" + passphrase + "\r\ny"}}, ErrSecret},
		{"/?q=" + url.QueryEscape(passphrase), nil, ErrSecret},
		{"/?q=%zz", nil, ErrRequest},
		{"/v1/restore", nil, ErrRequest},
		{"/%76%31/restore", nil, ErrRequest},
	} {
		err := post(func(http.ResponseWriter, *http.Request) { t.Errorf("%v was forwarded", test) }, test.target, test.fields)
		if !errors.Is(err, test.want) {
			t.Errorf("%v: %v", test, err)
		}
	}
}

func TestEvent(t *testing.T) {
	patchOf := func(element string) string {
		return "event: patch\ndata: " + `{"html":"` + strings.NewReplacer("<", `\u003c`, ">", `\u003e`, `"`, `\"`).Replace(element) + "\"}\n\n"
	}
	for line, want := range map[string]string{
		": x": ": keep-alive\n\n", "retry: 0": "", "event: other": "",
		`data: {"html":"<form id=a method=post action=/x onclick=x()>"}`: patchOf(
			`<form id="a" method="post" action="/base/on/nas-b/x">` + token),
		`data: {"html":"<title id=title>Pools · nas-a</title><p id=a>"}`: patchOf(`<title id="title">Pools · nas-b · btrmesh</title>`),
	} {
		if got, err := (filter{Appliance: nasB(nil)}).event([]byte(line)); err != nil || got != want {
			t.Errorf("%s\n got %q, %v\nwant %q", line, got, err, want)
		}
	}
	inflating := `data: {"html":"` + strings.Repeat("<form method=post>", maxPatchBytes/20) + `"}`
	if _, err := (filter{Appliance: nasB(nil)}).event([]byte(inflating)); err == nil {
		t.Error("an update above the limit has passed")
	}
}
