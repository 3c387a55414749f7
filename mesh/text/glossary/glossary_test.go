package glossary_test

import (
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/text/glossary"
)

func glossaryOf() glossary.Glossary {
	return glossary.Glossary{
		Self: "nas-a",
		Appliances: map[string]glossary.Appliance{
			"nas-a": {Pools: []string{"tank", "usb"}}, "nas-b": {Pools: []string{"tank"}}, "nas-c": {Pools: []string{"tank", "fast"}},
			"nas-a-ADSJN9H": {Former: "nas-a"},
		},
	}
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

func TestGlossary_ForPage(t *testing.T) {
	for text, want := range map[phrase.Text]string{
		phrase.Replica("photos@nas-b") + " is on " + phrase.Place("nas-a", "vault/usb"): "photos from nas-b is on usb",
		phrase.Replica("my files@nas-a:vault/usb"):                                      "my files in usb",
		phrase.Replica("photos/raw@nas-b:tank"):                                         "photos/raw from nas-b in tank",
		phrase.Replica("photos@nas-a-ADSJN9H"):                                          "photos from the former nas-a",
		"snapshot " + phrase.Snapshot("20261228T114705Z"):                               "snapshot from 28 Dec at 11:47",
		"snapshot " + phrase.Snapshot("latest"):                                         "snapshot latest",
		phrase.Pool("vault/usb") + " is full":                                           "vault usb is full",
		"choose a time" + phrase.ForTerminal(" with --to"):                              "choose a time",

		"the files photos@nas-b, nas-b:tank and snapshot 20261228T114705Z": "the files photos@nas-b, nas-b:tank and snapshot 20261228T114705Z",
	} {
		if got := glossaryOf().ForPage(text, func(t time.Time) string { return t.Format("2 Jan at 15:04") }); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}
