package alert

import (
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

func TestDecide_AlertsAndResolvesOnce(t *testing.T) {
	at := time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC)
	late := control.Condition{
		Code: "task.late", Subject: "photos", Level: control.Degraded, Since: at.Add(-10 * time.Minute),
		Text: "photos is late.",
	}
	refused := control.Condition{
		Code: "task.refused", Subject: "vm", Level: control.Critical, Since: at, Text: "vm is refused.",
	}
	young, note := late, late
	young.Since, note.Level = at.Add(-time.Minute), control.Note
	sent := []state.AlertDelivery{{Code: "task.late", Subject: "photos", Text: "photos is late."}}
	for name, c := range map[string]struct {
		sent  []state.AlertDelivery
		now   []control.Condition
		quiet bool
		want  []string
	}{
		"new conditions": {
			nil,
			[]control.Condition{late, refused},
			false,
			[]string{"nas-a: problem: photos is late.", "nas-a: problem: vm is refused."},
		},
		"recent or informational": {nil, []control.Condition{young, note}, false, nil},
		"already sent":            {sent, []control.Condition{late}, false, nil},
		"resolved":                {sent, nil, false, []string{"nas-a: resolved: photos is late."}},
		"quiet hours":             {sent, []control.Condition{refused}, true, []string{"nas-a: problem: vm is refused."}},
	} {
		var got []string
		for _, change := range decide(c.sent, ownCauses(c.now), moment{at: at, quiet: c.quiet}) {
			if change.kind == followed {
				continue
			}
			m := alertOf(change.delivery)
			if change.kind == resolved {
				m = resolutionOf(change.delivery)
			}
			m.Appliance = "nas-a"
			got = append(got, m.Title())
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
