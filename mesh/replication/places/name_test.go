package places

import "testing"

func TestWithoutSources(t *testing.T) {
	for relayed, want := range map[string]string{
		"photos@nas-a":          "photos",
		"@home@nas-a@nas-b":     "@home",
		"@@nas-a":               "@",
		"mail@work@nas-a@nas-b": "mail@work",
		"mail@nas-a@nas-a":      "mail@nas-a",
		"photos@nas-a@nas-a2":   "photos",
		"mail@work@renamed":     "mail@work",
		"@home":                 "@home",
	} {
		if got := withoutSources(relayed, "nas-a"); got != want {
			t.Errorf("%s: %s, want %s", relayed, got, want)
		}
	}
}
