//go:build root

package browser

import (
	"bufio"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"time"
)

// visitor returns an HTTP client with cookies. It accepts any certificate, like a user who has
// checked the fingerprint.
func visitor(t *testing.T) *http.Client {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
	return &http.Client{Jar: jar, Timeout: stepTimeout, Transport: transport}
}

// fetch returns the response body for a URL, following redirects.
func fetch(t *testing.T, c *http.Client, at string) string {
	t.Helper()
	answer, err := c.Get(at)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close() //nolint:errcheck // only read
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

const (
	loginPage = `name="password"`
	inside    = `aria-label="Main"`
)

//test:full
func TestLogin_LinkAndPassword(t *testing.T) {
	a := start(t, "nas-a")
	link := a.link(t)
	owner := visitor(t)
	if text := fetch(t, owner, link); !strings.Contains(text, inside) {
		t.Errorf("the link leads to %s", text)
	}
	if text := fetch(t, visitor(t), link); !strings.Contains(text, loginPage) ||
		!strings.Contains(text, "expired or was already used") {
		t.Errorf("the same link again leads to %s", text)
	}

	home, err := url.Parse(link)
	if err != nil {
		t.Fatal(err)
	}
	everywhere := "0.0.0.0:" + home.Port() // the web UI already uses this port on loopback
	if advice := a.run(t, "web", "url"); !strings.Contains(advice, "ssh -L "+home.Port()+":"+home.Host) {
		t.Errorf("web url does not explain remote access: %s", advice)
	}
	a.wantRefusal(t, "btrmesh web password", "web", "listen", everywhere)
	a.setPassword(t)
	output := a.run(t, "web", "listen", everywhere)
	at := "https" + strings.Replace(everywhere, "0.0.0.0", "://127.0.0.1", 1) + "/"
	stranger := visitor(t)
	answer, err := stranger.Get(at)
	if err != nil {
		t.Fatal(err)
	}
	check(t, answer.Body.Close())
	print := strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(answer.TLS.PeerCertificates[0].Raw)), " ", ":")
	if !strings.Contains(output, print) {
		t.Errorf("certificate fingerprint %s is missing from the output %s", print, output)
	}
	// The wrong password comes last, because it delays the next attempt.
	for _, attempt := range []struct{ password, want string }{{"correct horse", inside}, {"wrong", loginPage}} {
		password, want := attempt.password, attempt.want
		answer, err := visitor(t).PostForm(at+"login", url.Values{"password": {password}})
		if err != nil {
			t.Fatal(err)
		}
		text, _ := io.ReadAll(answer.Body)
		check(t, answer.Body.Close())
		if !strings.Contains(string(text), want) {
			t.Errorf("with password %q it shows %s", password, text)
		}
	}
}

// TestLiveUpdates_ReachHundredTabs checks that one change reaches 100 open event streams.
//
//test:full
func TestLiveUpdates_ReachHundredTabs(t *testing.T) {
	a := start(t, "nas-a")
	owner := visitor(t)
	link := a.link(t)
	fetch(t, owner, link)
	owner.Timeout = 0
	fresh := make(chan error, 100)
	var tab io.Reader
	for range cap(fresh) {
		answer, err := owner.Get(link[:strings.Index(link, "/login")] + "/events?page=/send") //nolint:bodyclose // deferred below
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close() //nolint:errcheck // only read
		tab = answer.Body
		go func() {
			lines := bufio.NewScanner(answer.Body)
			lines.Buffer(nil, 1<<20)
			for lines.Scan() {
				if strings.Contains(lines.Text(), "service is off") {
					fresh <- nil
					return
				}
			}
			fresh <- fmt.Errorf("the stream ended: %w", lines.Err())
		}()
	}
	a.run(t, "service", "off")
	changed := time.Now()
	late := time.After(stepTimeout)
	for range cap(fresh) {
		select {
		case err := <-fresh:
			if err != nil {
				t.Fatal(err)
			}
		case <-late:
			t.Fatal("timed out waiting for all tabs to update")
		}
	}
	t.Logf("%d tabs updated after %s", cap(fresh), time.Since(changed))
	a.setPassword(t) // ends all sessions
	if _, err := io.Copy(io.Discard, tab); err != nil {
		t.Errorf("after a logout the stream ends with %v", err)
	}
}
