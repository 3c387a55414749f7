package web

import (
	"html/template"
	"strings"
	"testing"
)

func TestFileName_KeepsTheExtensionWithItsWord(t *testing.T) {
	for label, want := range map[string]string{
		"IMG_4001.JPG":                 "[IMG_4001.JPG]",
		"2026/Italy/IMG_4001.JPG":      "2026/|Italy/|[IMG_4001.JPG]",
		"Scan of the ferry ticket.jpg": "Scan of the ferry [ticket.jpg]",
		"PXL_20260714_153012345.jpg":   "PXL_|20260714_|[153012345.jpg]",
		"Überweisungsbestätigung.pdf":  "Überweisung[sbestätigung.pdf]",
		"<b>/<img src=x>":              "&lt;b&gt;/|[&lt;img src=x&gt;]",
	} {
		want = strings.NewReplacer("|", "<wbr>", "[", `<span class="unbroken">`, "]", "</span>").Replace(want)
		if got := fileName(label); got != template.HTML(want) { //nolint:gosec // it is only compared
			t.Errorf("%s: got %s, want %s", label, got, want)
		}
	}
}

func TestLabelledPath(t *testing.T) {
	for name, want := range map[string]string{
		"/tank/v1.2/report.final.pdf":           "/tank/v1.2/report.final (old).pdf",
		"/tank/.profile":                        "/tank/.profile (old)",
		`/tank/\xff.jpg`:                        `/tank/\xff (old).jpg`,
		"/" + strings.Repeat("ä", 125) + ".jpg": "/" + strings.Repeat("ä", 122) + " (old).jpg",
		"/a." + strings.Repeat("b", 253):        "/a." + strings.Repeat("b", 247) + " (old)",
	} {
		if got := labelledPath(name, " (old)"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
