//go:build root

package drills

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"btrmesh/test/support/meshtest"
)

// This file presses the buttons of the warnings in the web UI.

const webPort = "8485"

var inChromium = flag.Bool("drills.chromium", false, "open the pages in Chromium, instead of requesting them")

// auditButtons follows each button of the overview, unless it has passed for the same causes.
func (d *drill) auditButtons(on *appliance) error {
	causes := []string{on.name}
	for _, c := range on.status().Causes {
		causes = append(causes, c.Code)
	}
	key := strings.Join(causes, " ")
	if d.pressed[key] || *release != "" {
		return nil
	}
	overview, err := d.open(on, "/")
	if err != nil {
		return err
	}
	for _, link := range buttonsOf(overview) {
		if err := d.press(on, link); err != nil {
			return fmt.Errorf("%w\nThe button is on the overview of %s, which says: %s", err, on.name, textOf(overview))
		}
	}
	d.pressed[key] = true
	return nil
}

func (d *drill) press(on *appliance, link string) error {
	to, err := url.Parse(link)
	if err != nil {
		return err
	}
	if to.Host != "" {
		i := slices.IndexFunc(d.running(), func(a *appliance) bool { return a.address == to.Hostname() })
		if i < 0 {
			return nil // the owner cannot open it either
		}
		on = d.running()[i]
	}
	key := on.name + " " + to.RequestURI()
	if d.pressed[key] {
		return nil
	}
	d.note("button: %s", key)
	page, err := d.open(on, to.RequestURI())
	if err == nil {
		err = d.previewAsShown(on, page)
	}
	d.pressed[key] = err == nil
	return err
}

// previewAsShown fails if a form has a preview, but then rejects the input that it came with.
func (d *drill) previewAsShown(on *appliance, page *html.Node) error {
	f, _ := meshtest.FormIn(page)
	for n := range page.Descendants() {
		if attribute(n, "class") == "problem" { // it asks for more
			return nil
		}
	}
	if !f.HasPreview {
		return nil
	}
	client, err := on.webClient()
	if err != nil {
		return err
	}
	f.Values.Set("preview", "yes")
	request, err := http.NewRequestWithContext(d.t.Context(), http.MethodPost, on.webRoot().String()+f.Action,
		strings.NewReader(f.Values.Encode()))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	shown, err := send(client, request)
	if err == nil && strings.Contains(shown, "aria-invalid") {
		return fmt.Errorf("%s of %s rejects its own input %v: %s", f.Action, on.name, f.Values, meshtest.Text(d.t, shown))
	}
	return err
}

func (a *appliance) webRoot() *url.URL {
	return &url.URL{Scheme: "http", Host: a.address + ":" + webPort}
}

// open returns the main part of a page. It fails for an error page, and for words that are meant for a terminal.
func (d *drill) open(on *appliance, path string) (*html.Node, error) {
	source, err := d.fetch(on, path)
	if err != nil {
		return nil, fmt.Errorf("%s of %s: %w", path, on.name, err)
	}
	page, err := html.Parse(strings.NewReader(source))
	if err != nil {
		return nil, err
	}
	for n := range page.Descendants() {
		if n.Type != html.ElementNode || n.Data != "main" {
			continue
		}
		if words := meshtest.TerminalWords(n); words != "" {
			return nil, fmt.Errorf("%s of %s has words for a terminal: %s", path, on.name, words)
		}
		return n, nil
	}
	return nil, fmt.Errorf("%s of %s is no page: %s", path, on.name, source)
}

func (d *drill) fetch(on *appliance, path string) (string, error) {
	client, err := on.webClient()
	if err != nil {
		return "", err
	}
	root := on.webRoot()
	source, err := d.get(client, root.String()+path)
	if err != nil || !*inChromium {
		return source, err
	}
	// Each Chromium starts without cookies, so a proxy adds the login.
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(root)
		for _, cookie := range client.Jar.Cookies(root) {
			r.Out.AddCookie(cookie)
		}
	}})
	defer proxy.Close()
	shown, err := exec.CommandContext(d.t.Context(), "chromium", "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server",
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--user-data-dir="+d.newDir("chromium"),
		"--dump-dom", proxy.URL+path).Output()
	return string(shown), err
}

func (l *lab) get(client *http.Client, address string) (string, error) {
	request, err := http.NewRequestWithContext(l.t.Context(), http.MethodGet, address, nil)
	if err != nil {
		return "", err
	}
	return send(client, request)
}

// send returns the body of a successful answer.
func send(client *http.Client, request *http.Request) (string, error) {
	answer, err := client.Do(request)
	if err != nil {
		return "", err
	}
	body, err := io.ReadAll(answer.Body)
	err = errors.Join(err, answer.Body.Close())
	if err == nil && answer.StatusCode != http.StatusOK {
		_, shown, _ := strings.Cut(string(body), "<main")
		shown, _, _ = strings.Cut(shown, "</main>")
		err = fmt.Errorf("%s: %s", answer.Status, shown)
	}
	return string(body), err
}

// webClient returns a client that is logged in to the present process of a.
func (a *appliance) webClient() (*http.Client, error) {
	if a.browser != nil {
		return a.browser, nil
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		return nil, err
	}
	client := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}, Timeout: hangTimeout}
	link := a.execute("web", "url")
	if !link.ok() {
		return nil, fmt.Errorf("log in: %s", link)
	}
	if _, err := a.lab.get(client, strings.TrimSpace(link.stdout)); err != nil {
		return nil, fmt.Errorf("log in: %w", err)
	}
	a.browser = client
	return client, nil
}

// buttonsOf returns the links in the lists of remedies.
func buttonsOf(page *html.Node) (links []string) {
	for list := range page.Descendants() {
		if attribute(list, "class") != "remedies" {
			continue
		}
		for n := range list.Descendants() {
			if link := attribute(n, "href"); n.Data == "a" && link != "" {
				links = append(links, link)
			}
		}
	}
	return links
}

func attribute(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

func textOf(page *html.Node) string {
	var words []string
	for n := range page.Descendants() {
		if n.Type == html.TextNode {
			words = append(words, strings.Fields(n.Data)...)
		}
	}
	return strings.Join(words, " ")
}
