//go:build root

package browser

import (
	"slices"
	"strings"

	"github.com/chromedp/chromedp"
)

// unusedFeatures are parts of Chromium that cost CPU time and that a page cannot observe.
var unusedFeatures = []string{
	"Translate",
	// The address bar and toolbar are web pages with their own process.
	"WebUIOmniboxPopup", "WebUIOmniboxAimPopup", "WebUIOmniboxFullPopup", "InitialWebUI", "WebUIReloadButton", "PreloadTopChromeWebUI",
	// These prepare a new process or frame for each navigation.
	"SpareRendererForSitePerProcess", "RenderDocument",
}

// chromiumOptions returns the options of a Chromium that reaches only loopback and lacks the given features.
func chromiumOptions(without ...string) []chromedp.ExecAllocatorOption {
	return []chromedp.ExecAllocatorOption{
		chromedp.NoSandbox, // the tests run as root
		chromedp.IgnoreCertErrors,
		chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP "+proxyName+" 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.Flag("disable-features", strings.Join(slices.Concat(unusedFeatures, without), ",")),

		// Draw as little as possible around the page, without animations or an emulated GPU.
		chromedp.WindowSize(1280, 900),
		chromedp.Flag("screen-info", "{1280x900}"),
		chromedp.Flag("kiosk", true),
		chromedp.Flag("disable-infobars", true),
		chromedp.Flag("disable-smooth-scrolling", true),
		chromedp.Flag("disable-gpu", true),
		chromedp.Flag("disable-software-rasterizer", true),
	}
}
