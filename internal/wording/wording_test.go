package wording_test

import (
	"fmt"
	"strings"
	"testing"

	"btrmesh/internal/wording"
)

func TestPlaces(t *testing.T) {
	for text, want := range map[string]string{
		"nas-a:vault/cloud":                               "cloud",
		"✓ nas-a:vault/cloud: 2 shares":                   "✓ cloud: 2 shares",
		"it is on nas-b:vault/b2.eu.":                     "it is on b2.eu of nas-b.",
		"nas-b:tank, nas-a:vault/a (nas-a:vault/b)":       "nas-b:tank, a (b)",
		"pool vault/usb is full":                          "vault usb is full",
		"photos@nas-a:vault/usb and /mnt/nas-a:vault/usb": "photos@nas-a:vault/usb and /mnt/nas-a:vault/usb",

		"for nas-a:vault/a: btrmesh x nas-a:vault/a\nnas-a:vault/b": "for a: btrmesh x nas-a:vault/a\nb",
	} {
		if got := wording.Places("nas-a", text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
		if got := wording.Places("", text); got != text {
			t.Errorf("without an owner, %q became %q", text, got)
		}
	}
}

func TestByShare(t *testing.T) {
	subvolumes := strings.Fields("tank:home/a/b tank:home tank:home-2 tank:home/a usb:home/a tank:vm/one tank:vm/two tank:home-2")
	got := wording.ByShare(subvolumes, func(address string) (string, string) {
		pool, name, _ := strings.Cut(address, ":")
		return pool, name
	})
	const want = "[[tank:home tank:home/a/b tank:home/a] [tank:home-2] [usb:home/a] [tank:vm/one] [tank:vm/two] [tank:home-2]]"
	if fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
