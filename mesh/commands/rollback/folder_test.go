package rollback

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/mesh/commands/revert"
)

func TestRequest_CheckFolders(t *testing.T) {
	for name, c := range map[string]struct {
		other                revert.Target
		beforeAlarm, isValid bool
	}{
		"another share":       {other: revert.Target{Share: "photos/raw2"}, isValid: true},
		"a namesake":          {other: revert.Target{Share: "photos/raw", Pool: btrfs.UUID{2}}, isValid: true},
		"its share":           {other: revert.Target{Share: "photos/raw"}},
		"a second folder":     {other: revert.Target{Share: "photos/raw", Folder: "2025"}},
		"the share around it": {other: revert.Target{Share: "photos"}},
		"a part":              {other: revert.Target{Share: "photos/raw/cache"}},
		"before an alarm":     {other: revert.Target{Share: "docs"}, beforeAlarm: true},
	} {
		err := Request{BeforeAlarm: c.beforeAlarm}.checkFolders([]revert.Target{{Share: "photos/raw", Folder: "2026"}, c.other})
		if (err == nil) != c.isValid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
