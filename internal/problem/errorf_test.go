package problem

import (
	"strings"
	"testing"
)

func TestErrorf_TextIsNotHiddenByTemplate(t *testing.T) {
	for _, row := range table {
		if got := Errorf(row.code, "the exact reason").Msg; !strings.Contains(got, "the exact reason") {
			t.Errorf("%s: %s", row.code, got)
		}
	}
}
