//go:build root

// Package browser tests the web UI in a real browser, using the keyboard. It is a separate module
// so that btrmesh does not depend on the browser driver.
package browser

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/css"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const stepTimeout = 2 * time.Minute // steps take seconds, but the machine may be busy

// tab is a browser tab that shows one appliance's web UI.
type tab struct {
	*testing.T
	ctx   context.Context //nolint:containedctx // chromedp identifies a tab by its context
	at    string          // base URL
	close context.CancelFunc
	steps int // clicks and filled fields
}

// openBrowser starts Chromium until the test ends, and logs in. A console message fails the test unless
// it contains an expected text. The back/forward cache is off, because it makes each navigation expensive.
func openBrowser(t *testing.T, of *appliance, expected ...string) *tab {
	t.Helper()
	return openBrowserWith(t, chromiumOptions("BackForwardCache"), of, expected...)
}

// openBrowserWith is like openBrowser with other options for Chromium.
func openBrowserWith(t *testing.T, options []chromedp.ExecAllocatorOption, of *appliance, expected ...string) *tab {
	t.Helper()
	b := startBrowser(t, options, of.Name, expected...)
	b.logIn(of)
	return b
}

// startBrowser is like openBrowserWith, but does not log in. name appears in failures.
func startBrowser(t *testing.T, options []chromedp.ExecAllocatorOption, name string, expected ...string) *tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(t.Context(), chromedp.WithAllocatorOptions(options...))
	b := &tab{T: t, ctx: ctx, close: cancel}
	b.setUp(name, expected)
	return b
}

// newTab is like openBrowser, but opens another tab in the same Chromium.
func (b *tab) newTab(of *appliance, expected ...string) *tab {
	b.Helper()
	ctx, cancel := chromedp.NewContext(b.ctx)
	other := &tab{T: b.T, ctx: ctx, close: cancel}
	other.setUp(of.Name, expected)
	other.logIn(of)
	return other
}

// setUp prepares a new tab. It closes the tab when the test ends.
func (b *tab) setUp(name string, expected []string) {
	b.Helper()
	t := b.T                                                        // a subtest may replace b.T
	expected = append(expected, "Autofocus processing was blocked") // a test may move the focus first
	messages := chromedp.Console(b.ctx)
	var console sync.WaitGroup
	console.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if !slices.ContainsFunc(expected, func(text string) bool { return strings.Contains(fmt.Sprint(m), text) }) {
				t.Errorf("%s: the console says %v", name, m)
			}
		}
	})
	t.Cleanup(func() {
		b.close()
		console.Wait()
	})
	// Tests alternate between two tabs, so both must behave as if focused.
	call(b, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	// The tests inspect pages with scripts, so the driver need not mirror each document and style sheet.
	call(b, css.Disable, cdp.Empty{})
	call(b, dom.Disable, cdp.Empty{})
}

// call sends a command of the DevTools protocol.
func call[P, R any](b *tab, command cdp.Command[P, R], params P) {
	b.Helper()
	if _, err := chromedp.Call(b.ctx, command, params); err != nil {
		b.Fatalf("%s: %v", command.Method, err)
	}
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
		b.Fatalf("%v; the page is %s", err, b.describePage())
	}
}

// describePage returns the address and text of the page, for a failure message.
func (b *tab) describePage() string {
	ctx, cancel := context.WithTimeout(b.ctx, stepTimeout)
	defer cancel()
	text, err := chromedp.Run(ctx, chromedp.Evaluate[string](`location.href + "\n" + document.body?.innerText`))
	if err != nil {
		return "unreadable: " + err.Error()
	}
	return text
}

// evaluate formats and runs a script. If its result is a promise, evaluate waits for the value.
func evaluate[T any](b *tab, script string, args ...any) T {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, stepTimeout)
	defer cancel()
	answer, err := chromedp.Run(ctx, chromedp.Evaluate[T](fmt.Sprintf(script, args...), chromedp.EvalAwaitPromise))
	if err != nil {
		b.Fatalf("%s: %v; the page is %s", script, err, b.describePage())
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
	ctx, cancel := context.WithTimeout(b.ctx, stepTimeout)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		// Evaluation fails while the browser navigates.
		if met, err := chromedp.Run(ctx, chromedp.Evaluate[bool](condition)); err == nil && met {
			return
		}
	}
	b.Fatalf("%s is still false on %s", condition, b.describePage())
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
	b.steps++
	if evaluate[bool](b, "document.activeElement.select ? (document.activeElement.select(), true) : false") {
		b.do(chromedp.KeyEvent(kb.Delete))
	}
	b.do(chromedp.KeyEvent(text))
}

// withoutScripts disables JavaScript if off is true, and enables it otherwise.
func (b *tab) withoutScripts(off bool) {
	b.Helper()
	call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: off})
}
