package warning

import (
	"fmt"
	"slices"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/mesh/core/control"
)

func TestGroup_MergesHintsInOrderOfRisk(t *testing.T) {
	var warnings []control.Condition
	for _, share := range []string{"a", "a/inner", "b", "c", "d"} {
		warnings = append(warnings, control.Condition{
			Code: "replica.damaged", Subject: share, Level: control.Degraded, Hints: hint.Texts("look", "repair "+share),
			Scope: control.Scope{Cause: control.CauseID{Code: "replica.damaged", Subject: "b:tank"}, Shares: []string{share}, Summary: "damage"},
		})
	}
	warnings[4].Level = control.Critical
	causes := Group(warnings)
	if len(causes) != 1 {
		t.Fatalf("causes: %+v", causes)
	}
	c := causes[0]
	wantHints := []string{
		"look", "repair d", "repair a", "repair a/inner", "for the commands that concern the other shares: btrmesh status --check",
	}
	if got := fmt.Sprint(c.Level, " ", c.Subject, " ", c.Text); got != "critical b:tank damage; this affects a, b, c and 1 more." {
		t.Errorf("got %q", got)
	}
	if !slices.Equal(c.Hints.Strings(), wantHints) || len(c.Shares) != 5 {
		t.Errorf("hints %q, shares %q", c.Hints, c.Shares)
	}
}

func TestGroup_KeepsEveryFindingAboutOneObject(t *testing.T) {
	causes := Group([]control.Condition{
		{Code: "pool.odd", Subject: "tank", Level: control.Degraded, Text: "One."},
		{Code: "pool.odd", Subject: "usb", Level: control.Critical, Text: "Other."},
		{Code: "pool.odd", Subject: "tank", Level: control.Degraded, Text: "Two."},
	})
	if len(causes) != 2 || causes[0].Text.String() != "Other." || causes[1].Text.String() != "One. Two." {
		t.Errorf("causes: %+v", causes)
	}
}
