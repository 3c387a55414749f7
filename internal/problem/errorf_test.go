package problem

import (
	"strings"
	"testing"
)

func TestErrorf_TextIsNotHiddenByTemplate(t *testing.T) {
	for _, row := range declarations {
		if got := Errorf(row.Code, "the exact reason").Msg; !strings.Contains(got.String(), "the exact reason") {
			t.Errorf("%s: %s", row.Code, got)
		}
	}
}
