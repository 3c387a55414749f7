package rockstor

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

func TestEscapeDir_Examples(t *testing.T) {
	for name, want := range map[string]string{
		"photos": "photos", "@home": "@home", "@%2Fhome": "@%2Fhome", "Bücher": "Bücher",
		"Family Photos": "Family%20Photos", "@": "%40", "a@b@": "a@b%40", "a\u00a0b": "a%C2%A0b", "caf\xe9": "caf%E9",
	} {
		if got := EscapeDir(name); got != want {
			t.Errorf("EscapeDir(%q) = %q, want %q", name, got, want)
		}
	}
}

func TestEscapeDir_GeneratedNames(t *testing.T) {
	pieces := []string{"a", "@", " ", "\t", "\x1c", "\u0085", "\u2028", "\u3000", "é", "\xff", "%25", "20", strings.Repeat("é ", 25)}
	misread := regexp.MustCompile(`[\pZ\p{Cc}\x{FFFD}]|@/`)
	rng := rand.New(rand.NewPCG(1, 2))
	origins := map[string]string{}
	for range 10000 {
		parts := make([]string, 1+rng.IntN(6))
		for i := range parts {
			parts[i] = pieces[rng.IntN(len(pieces))]
		}
		name := strings.Join(parts, "")
		got := EscapeDir(name)
		if misread.MatchString(got+"/") || len(got) > 255 || EscapeDir(got) != got {
			t.Fatalf("EscapeDir(%q) = %q", name, got)
		}
		if other, isTaken := origins[got]; isTaken && other != name {
			t.Fatalf("%q and %q both become %q", other, name, got)
		}
		origins[got] = name
	}
}

func TestPrivateName_MatchesNoShare(t *testing.T) {
	name := PrivateName("data-20261123T100000Z")
	if !regexp.MustCompile(`^[A-Za-z0-9_.-]+$`).MatchString(name) {
		t.Errorf("Rockstor's web UI cannot delete a snapshot called %q", name)
	}
	for from := range len(name) {
		for to := from + 1; to <= len(name); to++ {
			share := strings.TrimRight(name[from:to], ".")
			if share != "" && regexp.MustCompile(share+".?$").MatchString(name) {
				t.Errorf("the share %q matches %q", share, name)
			}
		}
	}
}

func TestMayMistake(t *testing.T) {
	older := []string{"raw", "appdata", "v102", PrivateName("data-1")}
	for name, want := range map[string]bool{"raw": true, "data": true, "v1.2": true, "c++": true, "app": false, "1": false, "straw": false} {
		if got := MayMistake(name, older); got != want {
			t.Errorf("MayMistake(%q) = %t, want %t", name, got, want)
		}
	}
}
