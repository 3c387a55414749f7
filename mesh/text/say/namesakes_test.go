package say

import (
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
)

func TestShareOperation_NamesThePoolsOfNamesakes(t *testing.T) {
	o := control.ShareOperation{
		Shares: []control.ShareChange{{Share: "docs", Pool: "tank"}, {Share: "docs", Pool: "ssd"}},
		Kind:   control.KindHandover,
	}
	if got := (Style{}).ShareOperation(o, false)[0]; !strings.HasPrefix(got.String(), "✓ tank:docs ") {
		t.Errorf("the line is %q", got)
	}
}
