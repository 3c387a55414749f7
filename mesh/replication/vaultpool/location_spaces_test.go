package vaultpool

import "testing"

func TestParseAddress_IgnoresSurroundingSpaces(t *testing.T) {
	for text, want := range map[string]Location{
		" s3:https://s3.example.com/bucket\r\n": "s3:https://s3.example.com/bucket",
		"https://s3.example.com/bucket\u00a0":   "s3:https://s3.example.com/bucket",
		" /mnt/usb ":                            "/mnt/usb",
		"/mnt/usb ":                             "/mnt/usb ",
	} {
		if got, err := ParseAddress(text, ""); err != nil || got != want {
			t.Errorf("%q is %q, want %q: %v", text, got, want, err)
		}
	}
}
