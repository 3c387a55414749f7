//go:build root

package browser

import (
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// setupLink runs "web setup" and returns its link.
func (a *appliance) setupLink(t *testing.T) *url.URL {
	t.Helper()
	link, err := url.Parse(regexp.MustCompile(`https://\S+`).FindString(a.run(t, "web", "setup")))
	check(t, err)
	return link
}

// visit opens a link, whose appliance the tab then shows.
func (b *tab) visit(link *url.URL) {
	b.Helper()
	b.at = link.Scheme + "://" + link.Host
	b.do(chromedp.Navigate(link.String()))
}

func post(t *testing.T, c *http.Client, at string, form url.Values) string {
	t.Helper()
	answer, err := c.PostForm(at, form)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close() //nolint:errcheck // only read
	text, err := io.ReadAll(answer.Body)
	check(t, err)
	return string(text)
}

func TestWebSetup_LinkEndsWithANewPassword(t *testing.T) {
	a := start(t, "nas-a")
	link := a.setupLink(t)
	a.setPassword(t)
	form := url.Values{"new-password": {"late comer"}, "link": link.Query()["link"]}
	if text := post(t, visitor(t), "https://"+link.Host+"/login", form); !strings.Contains(text, "expired or was already used") {
		t.Errorf("the old link leads to %s", text)
	}
}

func TestWebSetup_OnlyItsLinkSetsThePassword(t *testing.T) {
	a := start(t, "nas-a")
	link := a.setupLink(t)
	login, secret := "https://"+link.Host+"/login", link.Query().Get("link")
	if text := fetch(t, visitor(t), "http://"+link.Host+"/places"); !strings.Contains(text, loginPage) {
		t.Errorf("plain HTTP leads to %s", text)
	}
	if text := fetch(t, visitor(t), link.String()); !strings.Contains(text, "New password") || strings.Contains(text, inside) {
		t.Errorf("the link leads to %s", text)
	}
	for _, step := range []struct {
		form url.Values
		want string
	}{
		{url.Values{"new-password": {"first comer"}}, "expired or was already used"},
		{url.Values{"new-password": {"first comer"}, "link": {"guess"}}, "expired or was already used"},
		{url.Values{"new-password": {"short"}, "link": {secret}}, "at least 8"},
		{url.Values{"new-password": {strings.Repeat("\x00", 9)}, "link": {secret}}, "NUL"},
		{url.Values{"new-password": {"correct horse"}, "link": {secret}}, inside},
		{url.Values{"new-password": {"second comer"}, "link": {secret}}, "expired or was already used"},
		{url.Values{"password": {"correct horse"}}, inside},
	} {
		if text := post(t, visitor(t), login, step.form); !strings.Contains(text, step.want) {
			t.Errorf("%v leads to %s", step.form, text)
		}
	}

	plainLink, err := url.Parse(a.link(t))
	check(t, err)
	form := url.Values{"new-password": {"third comer"}, "link": plainLink.Query()["link"]}
	if text := post(t, visitor(t), login, form); strings.Contains(text, inside) {
		t.Error("the link of web url set a password")
	}
}

//test:long
func TestJourney_FirstLoginAndNames(t *testing.T) {
	a := start(t, "nas-a")
	page := startBrowser(t, chromiumOptions("BackForwardCache"), a.Name)
	page.visit(a.setupLink(t))
	page.checkLayout("first-login")
	page.set("New password", "correct horse")
	page.submit("Save password and log in")

	statusAs := func(scheme, host string) int {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, scheme+strings.TrimPrefix(page.at, "https")+"/login", nil)
		check(t, err)
		request.Host = host
		answer, err := visitor(t).Transport.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		check(t, answer.Body.Close())
		return answer.StatusCode
	}
	wantStatus := func(host string, plain, secure int) {
		t.Helper()
		if gotPlain, gotSecure := statusAs("http", host), statusAs("https", host); gotPlain != plain || gotSecure != secure {
			t.Errorf("%s: status %d over HTTP and %d over HTTPS", host, gotPlain, gotSecure)
		}
	}
	wantStatus("nas-a.home.arpa:8485", http.StatusFound, http.StatusOK)
	wantStatus("nas.example.org", http.StatusForbidden, http.StatusForbidden)
	page.open("/access")
	page.click("Change names…")
	page.set("Other names", "nas.example.org")
	page.checkLayout("names")
	page.submit("Save names")
	page.waitForText("Also: nas.example.org")
	page.checkLayout("access-names")
	wantStatus("nas.example.org", http.StatusFound, http.StatusOK)
}
