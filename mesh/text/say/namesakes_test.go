package say

import (
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
)

func TestShareOperation_NamesPoolsOnlyForTheOwner(t *testing.T) {
	o := control.ShareOperation{Shares: []control.ShareChange{{Share: "docs", Pool: "tank"}, {Share: "docs", Pool: "ssd"}}}
	o.Kind = control.KindHandover
	for owner, want := range map[string]string{"": "✓ docs ", "nas-a": "✓ tank:docs "} {
		style := Style{Owner: owner}
		if got := style.ShareOperation(o, false)[0]; !strings.HasPrefix(got, want) {
			t.Errorf("for the owner %q, the line is %q, want the prefix %q", owner, got, want)
		}
	}
}
