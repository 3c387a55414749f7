//go:build root

// Package browser uses the page of two appliances as a person does: with a keyboard, in a
// real browser. It is a module of its own, so that btrmesh does not depend on one.
package browser

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const patience = 2 * time.Minute // for what takes seconds at most, on a machine that is busy

// tab is a page of one appliance in the browser.
type tab struct {
	*testing.T
	ctx context.Context //nolint:containedctx // chromedp identifies a tab by its context
	at  string          // address of the page, without a path
}

// newBrowser returns a context for Chromium, which exits when the test ends.
func newBrowser(t *testing.T) context.Context {
	t.Helper()
	options := []chromedp.ExecAllocatorOption{chromedp.WindowSize(1280, 900)}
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
	messages := chromedp.Console(ctx)
	go func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if !slices.ContainsFunc(expected, func(text string) bool { return strings.Contains(fmt.Sprint(m), text) }) {
				t.Errorf("%s: the console says %v", of.name, m)
			}
		}
	}()
	if _, err := chromedp.Call(ctx, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true}); err != nil { // two tabs are used in turn
		t.Fatal(err)
	}
	link := of.run(t, "web", "url")
	b := &tab{T: t, ctx: ctx, at: link[:strings.Index(link, "/login")]}
	b.do(chromedp.Navigate(strings.TrimSpace(link)))
	return b
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("location.href + document.body?.innerText"))
		b.Fatalf("%v; the page is %s", err, text)
	}
}

func ask[T any](b *tab, script string, args ...any) T {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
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

// sees waits until the page says something, without loading it again.
func (b *tab) sees(text string) {
	b.Helper()
	b.waitFor(fmt.Sprintf("document.body.innerText.includes(%q)", text))
}

// waitFor waits until a JavaScript expression is true.
func (b *tab) waitFor(condition string) {
	b.Helper()
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		// Evaluation fails while the browser navigates.
		if met, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](condition)); err == nil && met {
			return
		}
	}
	b.Fatalf("%s is still false on %s", condition, ask[string](b, "location.href + document.body?.innerText"))
}

// label is what a screen reader says of the element that has the focus.
const label = `(e => !e ? "" : e.getAttribute("aria-label") || e.labels?.[0]?.innerText || e.innerText || "")(document.activeElement).trim().replace(/\s+/g, " ")`

// reach presses Tab until the element with this label has the focus.
func (b *tab) reach(name string) {
	b.Helper()
	var seen []string
	for range 100 {
		b.do(chromedp.KeyEvent(kb.Tab))
		now := ask[string](b, "%s", label)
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
	b.do(chromedp.KeyEvent(kb.Enter))
}

// types replaces what a field holds; in a list it chooses what begins so.
func (b *tab) types(field, text string) {
	b.Helper()
	b.reach(field)
	if ask[bool](b, "document.activeElement.select ? (document.activeElement.select(), true) : false") {
		b.do(chromedp.KeyEvent(kb.Delete))
	}
	b.do(chromedp.KeyEvent(text))
}

func TestAPersonPairsReplicatesAndRepairsOnThePage(t *testing.T) {
	a, b := start(t, "nas-a"), start(t, "nas-b")
	a.share(t, "photos")
	browser := newBrowser(t)
	left, right := newTab(t, browser, a), newTab(t, browser, b)
	left.sees("Your data is on this appliance only")
	left.press("Pair")
	left.press("Make an invite")
	left.sees("sudo btrmesh pair join")
	line := ask[string](left, "document.getElementById('line').innerText")
	right.open("/appliances")
	right.types("The line that the other appliance shows", strings.Replace(line, "--at HOST", "--at "+a.address, 1))
	right.types("It may write into", "tank")
	right.press("Join")
	right.sees("nas-a")
	left.sees("used by nas-b") // without loading it again

	left.open("/tasks/new")
	left.sees("tank,")
	left.types("Frequency in seconds", "30")
	left.press("Add Replication Task")
	left.sees("30") // the browser itself refuses it
	left.types("Frequency in seconds", "60")
	left.press("Add Replication Task")
	left.sees("photos@nas-a on nas-b")
	left.sees("next in") // it ran to its end

	right.open("/pools")
	right.press("Deny nas-a")
	right.sees("Nobody may write into this pool yet")
	left.press("Run now")
	left.sees("refused")
	right.press("Allow to write")
	right.sees("all shares")
	left.press("Run now")
	left.sees("next in")

	left.open("/send")
	left.press("photos-nas-b on")
	left.sees("disabled")
	left.press("photos-nas-b off")
	left.sees("next in")

	a.share(t, "music")
	left.withoutScripts(true)
	left.open("/send")
	left.press("photos-nas-b on")
	left.sees("disabled")
	left.open("/tasks/new")
	left.press("Add Replication Task")
	left.sees("music@nas-a on nas-b")
	left.withoutScripts(false)

	for name, page := range map[string]struct {
		of   *tab
		path string
	}{
		"status": {left, "/"}, "send": {left, "/send"}, "task": {left, "/tasks/photos-nas-b"}, "task-new": {left, "/tasks/new?share=tank:photos&to=nas-b&pool=tank&every=300"},
		"receive": {right, "/receive"}, "replica": {right, "/receive/photos@nas-a"}, "appliances": {left, "/appliances"}, "pools": {right, "/pools"},
	} {
		page.of.open(page.path)
		page.of.look(name)
	}
}

// withoutScripts switches the scripts of pages off, or on again.
func (b *tab) withoutScripts(off bool) {
	b.Helper()
	if _, err := chromedp.Call(b.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: off}); err != nil {
		b.Fatal(err)
	}
}

// unreadable lists texts whose contrast is too low for WCAG 2.2, 1.4.3.
const unreadable = `(() => {
	const rgb = text => text.match(/[\d.]+/g).map(Number);
	const light = ([r, g, b]) => [r, g, b].map(c => (c /= 255) <= .04045 ? c / 12.92 : ((c + .055) / 1.055) ** 2.4).reduce((sum, c, i) => sum + c * [.2126, .7152, .0722][i], 0);
	const ground = e => { for (; e; e = e.parentElement) { const c = rgb(getComputedStyle(e).backgroundColor); if (c[3] !== 0) return c; } return rgb(getComputedStyle(document.body).backgroundColor); };
	return [...document.querySelectorAll("body *")].filter(e => e.checkVisibility() && [...e.childNodes].some(n => n.nodeType === 3 && n.data.trim())).filter(e => {
		const a = light(rgb(getComputedStyle(e).color)), b = light(ground(e));
		return (Math.max(a, b) + .05) / (Math.min(a, b) + .05) < 4.5;
	}).map(e => e.innerText).join("; ");
})()`

// look takes pictures of a page as it is on a desk and on a phone, light and dark, and checks
// that it can be read there.
func (b *tab) look(name string) {
	b.Helper()
	for _, scheme := range []string{"light", "dark"} {
		if _, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
		}); err != nil {
			b.Fatal(err)
		}
		if text := ask[string](b, "%s", unreadable); text != "" {
			b.Errorf("%s, %s: hard to read: %s", name, scheme, text)
		}
		for _, width := range []int64{1280, 390} {
			b.do(chromedp.EmulateViewport(width, 900))
			if over := ask[int](b, "document.documentElement.scrollWidth - document.documentElement.clientWidth"); over > 0 {
				b.Errorf("%s is %d pixels wider than %d", name, over, width)
			}
			b.picture(fmt.Sprintf("%s-%s-%d", name, scheme, width))
		}
	}
}

// picture writes what is to be seen where BTRMESH_PICTURES says, if it does.
func (b *tab) picture(name string) {
	b.Helper()
	dir := os.Getenv("BTRMESH_PICTURES")
	if dir == "" {
		return
	}
	image, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, name+".png"), image, 0o644)
	}
	if err != nil {
		b.Fatal(err)
	}
}
