package finding

import (
	"slices"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

func TestExplain_NamesTheSubjectAndDropsRepetitions(t *testing.T) {
	notices := []Notice{
		{Share: "docs", Part: "old", Finding: PromotedElsewhere{Appliance: "nas-b"}},
		Of(PromotedElsewhere{Appliance: "nas-b"}),
		{Share: "my docs", Finding: LeftOutDeleted{}},
		{Share: "my docs", Finding: LeftOutDeleted{}},
	}
	want := []string{
		"docs/old: the share was already promoted on nas-b",
		"the share was already promoted on nas-b",
		"my docs is left out, because it was deleted. To get it back: sudo btrmesh recover 'my docs'",
	}
	if got := Explain(notices); !slices.Equal(got.Strings(), want) || !got[2].Is(hint.Recover) {
		t.Errorf("got %q", got)
	}
}

func TestExplain_MarksItsFlags(t *testing.T) {
	text := Explain([]Notice{{Share: "docs", Finding: UnjudgedSnapshot{Snapshot: "S"}}})[0].Lead
	onPage := text.Render(func(term phrase.Term) string {
		if term.Kind == phrase.KindOption {
			return term.Description
		}
		return term.String()
	})
	const start = "snapshot S of docs is newer and may also precede the mass change; if it is intact, choose it"
	if text.String() != start+" with --to" || onPage != start+" on the page of the share, and roll back to it" {
		t.Errorf("a terminal gets %q, and a page %q", text, onPage)
	}
}
