package browse

import (
	"fmt"
	"slices"
	"testing"

	"btrmesh/files/fileapi"
)

func TestList_ComparesWithPresent(t *testing.T) {
	const common = "mkdir kept; echo 1 | tee same edited; touch -d 2026-01-01 same edited;"
	f := newFixture(t, common+"mkdir gone; touch gone/file lost retyped")
	f.shell(f.share, common+"echo 2 >>edited; touch added kept/new; mkdir retyped")
	for dir, want := range map[string][]string{
		"photos":      {"edited modified", "gone deleted", "kept ", "lost deleted", "retyped modified", "same unchanged"},
		"photos/gone": {"file deleted"},
	} {
		list, err := f.List(t.Context(), fileapi.ListFiles{Path: dir, Compare: true})
		var got []string
		for _, e := range list.Entries {
			got = append(got, fmt.Sprint(e.Name, " ", e.Since))
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v; want %q", dir, got, err, want)
		}
	}
}
