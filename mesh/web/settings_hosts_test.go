package web

import (
	"slices"
	"strings"
	"testing"
)

func TestIsOwnName(t *testing.T) {
	names := []string{"", "Keller.example.org", "nas-a"}
	searchDomains := func() []string { return []string{"fritz.box", "tail1234.ts.net"} }
	for host, want := range map[string]bool{
		"nas-a": true, "nas-a.local": true, "nas-a.lan": true, "nas-a.home.arpa": true, "nas-a.internal": true,
		"nas-a.fritz.box": true, "nas-a.tail1234.ts.net": true, "keller": true, "keller.example.org": true, "keller.lan": true,

		"": false, ".lan": false, "nas-b.lan": false, "nas-a.example.com": false, "nas-a.lan.example.com": false,
		"nas-a.other.ts.net": false, "www.nas-a.lan": false, "fritz.box": false,
	} {
		if got := isOwnName(host, names, searchDomains); got != want {
			t.Errorf("%q: got %v", host, got)
		}
	}
}

func TestParseHosts(t *testing.T) {
	got, err := parseHosts("", "NAS.example.org\r\nhttps://proxy.example.org:8443/btrmesh/, nas.example.org")
	if want := []string{"nas.example.org", "proxy.example.org:8443"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
	for _, text := range []string{"*.example.org", "<b>", "a..b", strings.Repeat("a", 300), strings.Repeat("a ", 33)} {
		if got, err := parseHosts("", text); err == nil {
			t.Errorf("%.20q was accepted as %q", text, got)
		}
	}
}
