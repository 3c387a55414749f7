package web

import "testing"

func TestPlain(t *testing.T) {
	names := applianceNames{all: []string{"nas-a", "nas-b", "nas-a-ADSJN9H"}, former: map[string]string{"nas-a-ADSJN9H": "nas-a"}}
	for text, want := range map[string]string{
		"photos@nas-b is damaged on nas-a:vault/usb.":      "photos from nas-b is damaged on usb.",
		"Verified my files@nas-a:vault/usb.":               "Verified my files in usb.",
		"photos@nas-b:tank, docs@nas-a-ADSJN9H":            "photos from nas-b in tank, docs from the former nas-a",
		"snapshot 20261228T114705Z is pinned":              "snapshot 2026-12-28 11:47:05 is pinned",
		"mail to me@example.org or me@nas-b.example.org":   "mail to me@example.org or me@nas-b.example.org",
		`no "photos@nas-b" in /photos@nas-b/latest`:        `no "photos@nas-b" in /photos@nas-b/latest`,
		"photos-20261228T114705Z in 20261228T114705Z/a":    "photos-20261228T114705Z in 20261228T114705Z/a",
		"for photos@nas-b: sudo btrmesh show photos@nas-b": "for photos from nas-b: sudo btrmesh show photos@nas-b",
	} {
		if got := (locale{Self: "nas-a"}).plain(text, names); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}
