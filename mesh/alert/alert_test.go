package alert_test

import (
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

func TestDue_AlertsAndResolvesOnce(t *testing.T) {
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
	sent := []state.Alert{{Code: "task.late", Subject: "photos", Text: "photos is late."}}
	for name, c := range map[string]struct {
		sent  []state.Alert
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
		for _, m := range alert.Due(c.sent, c.now, at, c.quiet) {
			m.Appliance = "nas-a"
			got = append(got, m.Title())
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
