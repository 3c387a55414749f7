//go:build root

package browser

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// axePath is where test/setup installs axe-core.
const axePath = "/var/cache/btrmesh-test/axe-core/package/axe.min.js"

// runAxe runs the rules that its argument selects and returns a description of the violations.
const runAxe = `axe.run({...%s, resultTypes: ["violations"], preload: false}).then(
	result => result.violations.map(v => v.id + ": " + v.nodes.map(n => n.html + " " + n.failureSummary).join("; ")).join("\n"))`

// Options of axe-core. Only the contrast depends on the colour scheme.
const (
	allRules     = `{rules: {"target-size": {enabled: true}}}`
	contrastRule = `{runOnly: ["color-contrast", "link-in-text-block"]}`
)

// widths are those of a phone and a desktop, in pixels. A tab keeps the last one.
var widths = []int64{390, 1280}

// pageCheck is checkLayout or checkLinksAndWidths. Only the full run has axe-core, so a journey of the default
// run has a second test that uses checkLayout.
type pageCheck func(b *tab, name string)

// checkLayout checks links, accessibility and horizontal overflow at each width, in light and dark mode.
// It takes a screenshot of each combination, and fails without axe-core.
func (b *tab) checkLayout(name string) {
	b.Helper()
	b.checkLinks(name)
	axe, err := os.ReadFile(axePath)
	if err != nil {
		b.Fatalf("%v; test/run -full installs axe-core", err)
	}
	evaluate[bool](b, "%s; true", axe)
	for _, width := range widths {
		b.checkWidth(name, width)
		b.checkScheme(fmt.Sprintf("%s-dark-%d", name, width), "dark", contrastRule)
		b.checkScheme(fmt.Sprintf("%s-light-%d", name, width), "light", allRules)
	}
}

// checkLinksAndWidths is the part of checkLayout that does not need axe-core.
func (b *tab) checkLinksAndWidths(name string) {
	b.Helper()
	b.checkLinks(name)
	for _, width := range widths {
		b.checkWidth(name, width)
	}
}

// checkLinks checks that all links to the appliance have its base path.
func (b *tab) checkLinks(name string) {
	b.Helper()
	const outside = `[...document.querySelectorAll("a[href], link, [src], [action]")].map(e => e.href || e.src || e.action)
		.map(url => url.baseVal ? new URL(url.baseVal, location).href : url) // a link in an SVG
		.filter(url => url.startsWith(location.origin) && !url.startsWith(%q)).join()`
	if links := evaluate[string](b, outside, b.at+"/"); links != "" {
		b.Errorf("%s: links without the base path: %s", name, links)
	}
}

// checkWidth resizes the tab and checks that the page fits, and that its texts have room.
func (b *tab) checkWidth(name string, width int64) {
	b.Helper()
	b.do(chromedp.EmulateViewport(width, 900))
	if over := evaluate[int](b, "document.documentElement.scrollWidth - document.documentElement.clientWidth"); over > 0 {
		b.Errorf("%s is %d pixels wider than %d", name, over, width)
	}
	const squeezed = `[...document.querySelectorAll("h1, h2, p, small")]
		.filter(e => e.offsetWidth > 1 && e.offsetWidth < 64 && e.offsetHeight > 48).map(e => e.innerText).join()`
	if texts := evaluate[string](b, squeezed); texts != "" {
		b.Errorf("%s squeezes text into a narrow column at %d pixels: %s", name, width, texts)
	}
}

func (b *tab) checkScheme(name, scheme, rules string) {
	b.Helper()
	call(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
	if found := evaluate[string](b, runAxe, rules); found != "" {
		b.Errorf("%s: axe-core found %s", name, found)
	}
	b.screenshot(name)
}

// screenshot saves an image of the page in the directory BTRMESH_PICTURES, if that variable is set.
func (b *tab) screenshot(name string) {
	b.Helper()
	dir := os.Getenv("BTRMESH_PICTURES")
	if dir == "" {
		return
	}
	image, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
	if err != nil {
		b.Fatal(err)
	}
	check(b.T, os.MkdirAll(dir, 0o755))
	check(b.T, os.WriteFile(filepath.Join(dir, name+".png"), image, 0o644))
}
