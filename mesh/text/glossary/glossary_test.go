package glossary_test

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/mesh/text/glossary"
)

func glossaryOf(shares ...string) glossary.Glossary {
	return glossary.Glossary{
		Self: "nas-a",
		Appliances: map[string]glossary.Appliance{
			"nas-a": {Pools: []string{"tank", "usb"}}, "nas-b": {Pools: []string{"tank"}}, "nas-c": {Pools: []string{"tank", "fast"}},
			"nas-a-ADSJN9H": {Former: "nas-a"},
		},
		Shares: func() []string { return append(shares, "photos", "photos/raw", "my files") },
	}
}

func forPage(g glossary.Glossary, text string) string {
	return g.ForPage(text, func(t time.Time) string { return t.Format("2 Jan at 15:04") })
}

func TestGlossary_Place(t *testing.T) {
	for address, want := range map[string]string{
		"nas-b": "nas-b", "nas-b:tank": "nas-b", "nas-c:fast": "nas-c (fast)", "nas-d:tank": "nas-d (tank)", "nas-a:usb": "usb",
		"nas-a:vault/cloud": "cloud", "nas-a-ADSJN9H:vault/cloud": "cloud of the former nas-a",
	} {
		if got := glossaryOf().Place(address); got != want {
			t.Errorf("%q became %q, want %q", address, got, want)
		}
	}
}

func TestGlossary_ForTerminal(t *testing.T) {
	for text, want := range map[string]string{
		"✓ nas-a:vault/cloud: 2 shares":                   "✓ cloud: 2 shares",
		"photos/raw is on nas-b:vault/b2.eu.":             "photos/raw is on b2.eu of nas-b.",
		"nas-b:tank, nas-a:vault/a (nas-a:vault/b)":       "nas-b:tank, a (b)",
		"pool vault/usb is full":                          "vault usb is full",
		"photos@nas-a:vault/usb and /mnt/nas-a:vault/usb": "photos@nas-a:vault/usb and /mnt/nas-a:vault/usb",

		"for nas-a:vault/a: btrmesh x nas-a:vault/a\nnas-a:vault/b": "for a: btrmesh x nas-a:vault/a\nb",
	} {
		if got := glossaryOf().ForTerminal(text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
		if got := (glossary.Glossary{}).ForTerminal(text); got != text {
			t.Errorf("without an owner, %q became %q", text, got)
		}
	}
}

func TestGlossary_ForPage(t *testing.T) {
	for text, want := range map[string]string{
		"photos@nas-b is damaged on nas-a:vault/usb.":      "photos from nas-b is damaged on usb.",
		"Verified my files@nas-a:vault/usb.":               "Verified my files in usb.",
		"photos/raw@nas-b:tank, photos@nas-a-ADSJN9H":      "photos/raw from nas-b in tank, photos from the former nas-a",
		"snapshot 20261228T114705Z is on nas-b:tank.":      "snapshot from 28 Dec at 11:47 is on nas-b.",
		"pool nas-b:tank is full; use nas-c:fast":          "pool tank on nas-b is full; use nas-c (fast)",
		"for photos@nas-b: sudo btrmesh show photos@nas-b": "for photos from nas-b: sudo btrmesh show photos@nas-b",
	} {
		if got := forPage(glossaryOf(), text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestGlossary_KeepsUnknownWords(t *testing.T) {
	for _, text := range []string{
		"mail to me@example.org, me@nas-b or me@nas-b.example.org", "Re:vault/notes", "nas-b:8485", "20261228T114705Z has no copy",
		"photos-20261228T114705Z in 20261228T114705Z/a", "old-nas-a-ADSJN9H", "whirlpool vault/a", `an open "quotation\`, "...", "",
	} {
		wantUnchanged(t, glossaryOf(), text)
	}
}

// lookalikes are names of files and shares that would be translated as words of a sentence.
var lookalikes = []string{
	"photos@nas-b", "photos@nas-b:tank", "nas-b:tank", "nas-a:vault/cloud", "pool vault/usb", "snapshot 20261228T114705Z", "nas-a-ADSJN9H",
}

func TestGlossary_KeepsUserTextAndCommands(t *testing.T) {
	for _, lookalike := range lookalikes {
		if forPage(glossaryOf(), lookalike) == lookalike {
			t.Errorf("%q is not translated, so it tests nothing", lookalike)
		}
		for _, name := range []string{lookalike, "old " + lookalike, lookalike + " (2)", `a" ` + lookalike + " b"} {
			for _, format := range []string{
				"cannot read /mnt/tank/%s.", "photos/%s is not a directory.", "my files/2026/%s was not found.", "there is no share %q.",
				"No share matches “%s”.", "on nas-b: sudo btrmesh protect %s  # or not", "btrmesh status %s", "sudo mount %s",
			} {
				wantUnchanged(t, glossaryOf(), fmt.Sprintf(format, name))
			}
			wantUnchanged(t, glossaryOf(name), "this affects "+name+" and photos.")
		}
	}
	wantUnchanged(t, glossaryOf("20261228T114705Z"), "cannot snapshot 20261228T114705Z")
}

func wantUnchanged(t *testing.T, g glossary.Glossary, text string) {
	t.Helper()
	for _, got := range []string{forPage(g, text), g.ForTerminal(text)} {
		if got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}
