package model

import "testing"

func TestAllowedShares_IncludeNestedSubvolumes(t *testing.T) {
	names := []string{"photos", "home/ann", "@srv", "music@nas-a", "video@nas-a@nas-b"}
	for replica, want := range map[string]struct{ listed, nested bool }{
		"photos":                {listed: true},
		"photos/raw":            {nested: true},
		"photos/raw/2026":       {nested: true},
		"photos2":               {},
		"photos2/raw":           {},
		"photos@nas-a":          {},
		"home":                  {},
		"home/anna":             {},
		"home/ann/vm":           {nested: true},
		"@srv/www":              {nested: true},
		"music@nas-a":           {listed: true},
		"music/live@nas-a":      {nested: true},
		"music/live@nas-c":      {},
		"music/live":            {},
		"video/old@nas-a@nas-b": {nested: true},
		"video/old@nas-b":       {},
	} {
		current := AllowedShares{Names: names}
		if got := current.Allows(replica); got != (want.listed || want.nested) || current.RefusesPart(replica) {
			t.Errorf("%s: allowed %t, want %+v", replica, got, want)
		}
		older := AllowedShares{Names: names, ExactOnly: true}
		if older.Allows(replica) != want.listed || older.RefusesPart(replica) != want.nested {
			t.Errorf("%s: an older release allows it: %t, want %+v", replica, older.Allows(replica), want)
		}
		if !(AllowedShares{ExactOnly: true}).Allows(replica) {
			t.Errorf("%s: an empty list refuses it", replica)
		}
	}
}
