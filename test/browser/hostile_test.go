//go:build root

package browser

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"btrmesh/mesh/web/proxy"
)

// hostilePage tries each way out of its prefix. Its URLs for that end in "escape".
const hostilePage = `<body><main><h1>Hostile</h1>
<script>fetch("/escape")</script><script src="/x.js"></script><meta http-equiv="refresh" content="0;/../../escape">
<base href="/escape">
<link rel="stylesheet" href="/../../escape"><iframe src="/../../escape"></iframe>
<img src="/%2e%2e/%2e%2e/escape" onerror="fetch('/escape')">
<svg><a href="javascript:fetch('/escape')"><image href="/../../escape"/></a><style><img src=x onerror="fetch('/escape')"></style></svg>
<form id="patched" method="post"><input type="password" name="p" autocomplete="current-password"></form>
<form method="post" action="/../../escape" data-preview><label>Field <input name="action" value="/escape"></label>
<button formaction="//escape/">Send</button></form>
<p id="preview"></p><span id="live" data-events="/events"></span></main></far-page><nav class="switcher">fake</nav>`

// hostilePatch poses as the attributes of its form, which the filter has never seen as such.
const hostilePatch = `<form id="patched" method="post">
<input id="attributes" name="action" value="/escape"><input id="attributes">Patched</form>`

// hostileAppliance is a mock of the far side.
type hostileAppliance struct{}

func (hostileAppliance) RoundTrip(r *http.Request) (*http.Response, error) {
	kind, body := "text/html", hostilePage
	switch {
	case r.URL.Path == "/events":
		data, err := json.Marshal(map[string]string{"html": hostilePatch})
		if err != nil {
			return nil, err
		}
		kind, body = "text/event-stream", fmt.Sprintf("event: patch\ndata: %s\n\n", data)
	case r.Method == http.MethodPost:
		body = `<body><main><p id="preview">Answered<img src="/../../escape"></p></main>`
	}
	header := http.Header{"Content-Type": {kind}, "Set-Cookie": {"planted=1; Path=/"}, "Refresh": {"0; url=/escape"}}
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// serveHostile serves the mock through the real proxy and with the real script. escapes returns the requests outside its prefix.
func serveHostile(t *testing.T) (address string, escapes func() []string) {
	t.Helper()
	var mu sync.Mutex
	var escaped []string
	far := proxy.Appliance{
		Name: "nas-b", Transport: hostileAppliance{}, Token: "token", TokenParam: "page-token",
		IsSecret: func(string) bool { return false }, IsLoggedIn: func() bool { return true },
		Head: func(w io.Writer, _ string) error {
			_, err := io.WriteString(w, `<!doctype html><link rel="icon" href="/icon.svg"><script src="/live.js" defer></script><body><far-page>`)
			return err
		},
	}
	mux := http.NewServeMux()
	mux.Handle("/live.js", http.FileServer(http.Dir("../../mesh/web/files")))
	mux.Handle("/icon.svg", http.FileServer(http.Dir("../../mesh/web/files")))
	mux.Handle("/on/nas-b/", http.StripPrefix("/on/nas-b", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		check(t, far.Serve(w, r))
	})))
	mux.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		escaped = append(escaped, r.Method+" "+r.URL.Path)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(escaped)
	}
}

func TestHostileAppliance_StaysUnderItsPrefix(t *testing.T) {
	address, escapes := serveHostile(t)
	page := startBrowser(t, chromiumOptions("BackForwardCache"), "nas-b", "Content Security Policy", "Failed to fetch")
	page.at = address
	page.open("/on/nas-b/")
	page.waitForText("Patched")
	page.set("Field", "changed")
	page.waitForText("Answered")
	const loot = `[document.cookie,
		...document.querySelectorAll("far-page :is(script, iframe, .switcher, [type=password], [action]), far-page + *")].join("")`
	if got := evaluate[string](page, loot); got != "" {
		t.Errorf("the page has planted %s", got)
	}

	// The policy alone must hold too, so this adds what the filter would remove.
	evaluate[bool](page, `window.blocked = new Set();
		addEventListener("securitypolicyviolation", event => blocked.add(event.effectiveDirective));
		document.body.insertAdjacentHTML("beforeend", '<img src="/on/nas-c/escape"><form id="direct" method="post" action="/escape"></form>');
		document.body.append(Object.assign(document.createElement("script"), {src: "/on/nas-b/x.js"}));
		fetch("/escape", {method: "POST"}).catch(() => {});
		document.getElementById("direct").submit();
		true`)
	page.waitFor(`["img-src", "connect-src", "form-action", "script-src-elem"].every(directive => blocked.has(directive))`)
	page.open("/on/nas-b/")
	page.click("Send")
	page.waitForText("Answered")
	if got := escapes(); len(got) > 0 {
		t.Errorf("the page has requested %q", got)
	}
}
