package revert

import (
	"testing"
	"time"
)

func TestSavedPin(t *testing.T) {
	for name, c := range map[string]struct {
		plan                Plan
		expires, savesState bool
	}{
		"a share":              {Plan{}, true, true},
		"a folder":             {Plan{Folder: "2026"}, true, false},
		"possibly unique work": {Plan{KeepSaved: true}, false, true},
		"unique work":          {Plan{LeavesWork: true}, false, true},
	} {
		pin := New(Deps{Now: time.Now}).SavedPin(&c.plan)
		if pin.Until.IsZero() == c.expires || pin.SavesState() != c.savesState {
			t.Errorf("%s: got %+v", name, pin)
		}
	}
}
