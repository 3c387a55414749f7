//go:build root

// Package browser tests the web UI in a real browser, using the keyboard. It is a separate module
// so that btrmesh does not depend on the browser driver.
package browser

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const stepTimeout = 2 * time.Minute // steps take seconds, but the machine may be busy

// tab is a browser tab that shows one appliance's web UI.
type tab struct {
	*testing.T
	ctx context.Context //nolint:containedctx // chromedp identifies a tab by its context
	at  string          // base URL
}

// newBrowser returns a context for Chromium, which exits when the test ends.
func newBrowser(t *testing.T) context.Context {
	t.Helper()
	options := []chromedp.ExecAllocatorOption{
		chromedp.WindowSize(1280, 900), chromedp.IgnoreCertErrors, chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP "+proxyName+" 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
	}
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}
	browser, cancel := chromedp.NewContext(t.Context(), chromedp.WithAllocatorOptions(options...))
	t.Cleanup(cancel)
	return browser
}

// newTab opens a tab and logs in. A console message fails the test unless it contains an expected text.
func newTab(t *testing.T, browser context.Context, of *appliance, expected ...string) *tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)
	expected = append(expected, "Autofocus processing was blocked") // a test may move the focus first
	messages := chromedp.Console(ctx)
	go func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if !slices.ContainsFunc(expected, func(text string) bool { return strings.Contains(fmt.Sprint(m), text) }) {
				t.Errorf("%s: the console says %v", of.Name, m)
			}
		}
	}()
	// Tests alternate between two tabs, so both must behave as if focused.
	focus := emulation.SetFocusEmulationEnabledParams{Enabled: true}
	if _, err := chromedp.Call(ctx, emulation.SetFocusEmulationEnabled, focus); err != nil {
		t.Fatal(err)
	}
	b := &tab{T: t, ctx: ctx}
	b.logIn(of)
	return b
}

// logIn opens the web UI of an appliance. The tab's other logins stay valid.
func (b *tab) logIn(to *appliance) {
	b.Helper()
	link := to.link(b.T)
	b.at = link[:strings.Index(link, "/login")]
	b.do(chromedp.Navigate(link))
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, stepTimeout)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("location.href + document.body?.innerText"))
		b.Fatalf("%v; the page is %s", err, text)
	}
}

func evaluate[T any](b *tab, script string, args ...any) T {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, stepTimeout)
	defer cancel()
	answer, err := chromedp.Run(ctx, chromedp.Evaluate[T](fmt.Sprintf(script, args...)))
	if err != nil {
		b.Fatalf("%s: %v", script, err)
	}
	return answer
}

func (b *tab) open(path string) {
	b.Helper()
	b.do(chromedp.Navigate(b.at + path))
}

// waitForText waits until the page contains text. It does not reload the page.
func (b *tab) waitForText(text string) {
	b.Helper()
	b.waitFor(fmt.Sprintf("document.body.innerText.includes(%q)", text))
}

// waitFor waits until a JavaScript expression is true.
func (b *tab) waitFor(condition string) {
	b.Helper()
	for end := time.Now().Add(stepTimeout); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		// Evaluation fails while the browser navigates.
		if met, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](condition)); err == nil && met {
			return
		}
	}
	b.Fatalf("%s is still false on %s", condition, evaluate[string](b, "location.href + document.body?.innerText"))
}

// label is a script that returns the accessible name of the focused element.
const label = `(e => !e ? "" : e.getAttribute("aria-label") || e.labels?.[0]?.innerText || e.innerText || "")(document.activeElement).trim().replace(/\s+/g, " ")`

// reach presses Tab until the element with this label has the focus.
func (b *tab) reach(name string) {
	b.Helper()
	var seen []string
	for range 100 {
		b.do(chromedp.KeyEvent(kb.Tab))
		now := evaluate[string](b, "%s", label)
		if now == name {
			return
		}
		seen = append(seen, now)
	}
	b.Fatalf("%q cannot be reached by Tab, only %q", name, seen)
}

func (b *tab) press(name string) {
	b.Helper()
	b.reach(name)
	b.enter()
}

// fill replaces the content of a field. In a select list it chooses the option that starts with text.
func (b *tab) fill(field, text string) {
	b.Helper()
	b.reach(field)
	if evaluate[bool](b, "document.activeElement.select ? (document.activeElement.select(), true) : false") {
		b.do(chromedp.KeyEvent(kb.Delete))
	}
	b.do(chromedp.KeyEvent(text))
}

func TestKeyboard_PairReplicateAndRecover(t *testing.T) {
	a, b := start(t, "nas-a"), start(t, "nas-b")
	a.share(t, "photos")
	browser := newBrowser(t)
	left, right := newTab(t, browser, a, "status of 400"), newTab(t, browser, b, "status of 40")
	left.waitForText("Your data is on this appliance only")
	left.checkLayout("overview-new")
	left.press("Appliances")
	left.press("Invite…")
	left.press("Create invitation")
	left.waitForText("Waiting for the other appliance")
	line := evaluate[string](left, "document.getElementById('line').innerText")
	right.open("/appliances")
	right.press("Join…")
	right.fill("Invitation", line)
	right.fill("Accept copies into pool", "tank")
	right.press("Join")
	right.waitForText("nas-a")
	left.waitForText("used by nas-b") // arrives as a live update

	left.open("/tasks/new")
	left.waitForText("tank,")
	left.fill("Interval", "30")
	left.press("Add replication task")
	left.wantError("Interval", "minimum")
	left.fill("Interval", "60")
	left.press("Add replication task")
	left.waitForText("photos@nas-a on nas-b")
	left.waitForText("Next copy in") // the run has finished

	right.open("/pools")
	right.press("Deny nas-a")
	right.press("Deny access")
	right.waitForText("No other appliance has access to this pool")
	left.press("Run now")
	left.waitForText("Refused")
	right.press("Allow access…")
	right.press("Save")
	right.waitForText("all shares")
	left.press("Run now")
	left.waitForText("Next copy in")

	const switchedOff = `!!document.querySelector("button.switch[value=enable]")`
	left.open("/send")
	left.press("photos-nas-b on")
	left.waitFor(switchedOff)
	left.press("photos-nas-b off")
	left.waitForText("Next copy in")

	a.share(t, "music")
	left.withoutScripts(true)
	left.open("/send")
	left.press("photos-nas-b on")
	left.waitFor(switchedOff)
	left.open("/tasks/new")
	left.press("Add replication task")
	left.waitForText("music@nas-a on nas-b")

	right.open("/tasks/unknown")
	right.checkLayout("error")
	right.press("Log out")
	right.checkLayout("login")
}

// withoutScripts disables JavaScript if off is true, and enables it otherwise.
func (b *tab) withoutScripts(off bool) {
	b.Helper()
	if _, err := chromedp.Call(b.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: off}); err != nil {
		b.Fatal(err)
	}
}
