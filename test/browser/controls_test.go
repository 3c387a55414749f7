//go:build root

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// focusScript focuses the first control with an accessible name inside the element that a selector matches.
const focusScript = `((within, name) => {
	const controls = [...document.querySelector(within).querySelectorAll("a, button, input, select, textarea, summary")];
	const text = e => (e.getAttribute("aria-label") || e.labels?.[0]?.innerText || e.innerText || "").trim().replace(/\s+/g, " ");
	const found = controls.find(e => text(e) === name);
	found?.focus();
	return document.readyState === "complete" && found === document.activeElement;
})(%q, %q)`

// focus is a cheaper form of reach that waits for the control.
func (b *tab) focus(within, name string) {
	b.Helper()
	b.waitFor(fmt.Sprintf(focusScript, within, name))
}

// click activates links or buttons in turn and waits for the page that each loads.
func (b *tab) click(names ...string) {
	b.Helper()
	for _, name := range names {
		b.clickIn("body", name)
	}
}

// clickIn tries again if a live update has taken the control away just before the key press, as a user would.
func (b *tab) clickIn(within, name string) {
	b.Helper()
	b.steps++
	for hasMissed := true; hasMissed; hasMissed = evaluate[bool](b, "!!window.previousPage") {
		b.focus(within, name)
		evaluate[bool](b, `window.missedKey = false;
			addEventListener("keydown", event => { window.missedKey = event.target === document.body; }, { once: true });
			window.previousPage = true`)
		b.do(chromedp.KeyEvent(kb.Enter))
		b.waitFor(`window.missedKey || !window.previousPage && document.readyState === "complete"`)
	}
}

// enter presses Enter and waits for a new page.
func (b *tab) enter() {
	b.Helper()
	b.steps++
	evaluate[bool](b, "window.previousPage = true")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.waitFor(`!window.previousPage && document.readyState === "complete"`)
}

// toggle switches a checkbox or a collapsed section.
func (b *tab) toggle(name string) {
	b.Helper()
	b.focus("main", name)
	b.steps++
	b.do(chromedp.KeyEvent(" "))
}

// set pastes text into a field, or chooses the option that has text as its value.
func (b *tab) set(field, text string) {
	b.Helper()
	b.focus("main", field)
	b.steps++
	evaluate[bool](b, `((e, text) => {
		if (e.select) e.select(), document.execCommand("insertText", false, text), e.blur();
		else e.value = text, e.dispatchEvent(new Event("change", {bubbles: true}));
		return true;
	})(document.activeElement, %q)`, text)
	b.wantValue(field, text)
}

// setOther chooses "Other…" in a list of usual values, and types a value.
func (b *tab) setOther(field, text string) {
	b.Helper()
	b.set(field, "other")
	b.set(field+": other", text)
}

func (b *tab) wantValue(field, want string) {
	b.Helper()
	b.focus("main", field)
	if got := evaluate[string](b, "document.activeElement.value"); got != want {
		b.Fatalf("%s = %q, want %q", field, got, want)
	}
}

// wantError checks that a field is visible and has an error beside it.
func (b *tab) wantError(field, want string) {
	b.Helper()
	b.focus("main", field)
	got := evaluate[string](b, `document.activeElement.parentElement.querySelector(".problem")?.innerText ?? ""`)
	if !strings.Contains(got, want) {
		b.Fatalf("the error of %s is %q, want %q; the page is %s", field, got, want, b.text("main"))
	}
}

func (b *tab) text(selector string) string {
	b.Helper()
	return evaluate[string](b, "document.querySelector(%q).innerText", selector)
}

// submit clicks a button and checks that the action succeeded.
func (b *tab) submit(name string) {
	b.Helper()
	b.click(name)
	if evaluate[int](b, `performance.getEntriesByType("navigation")[0].redirectCount`) == 0 {
		b.Fatalf("%s failed: %s", name, b.text("main"))
	}
}

// download activates a link and returns the file that the browser saves under the given name.
func (b *tab) download(within, link, name string) []byte {
	b.Helper()
	dir := b.TempDir()
	params := browser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: dir}
	call(b, browser.SetDownloadBehavior, params)
	b.focus(within, link)
	b.do(chromedp.KeyEvent(kb.Enter))
	var content []byte
	eventually(b.T, "the download of "+name, func() bool {
		content, _ = os.ReadFile(filepath.Join(dir, name))
		return len(content) > 0
	})
	return content
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(stepTimeout); !done(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}
