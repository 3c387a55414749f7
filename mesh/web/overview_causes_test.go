package web

import (
	"strings"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/mesh/core/control"
)

func TestOverview_ShowsEachButtonOnce(t *testing.T) {
	st := statusOf(1, 1)
	for _, code := range []string{"share.lost", "share.orphaned", "place.former"} {
		st.Causes = append(st.Causes, control.Cause{Code: code, Level: control.Degraded, Hints: hint.List{hint.Recover}})
	}
	st.Causes = append(st.Causes, control.Cause{Level: control.Note, Hints: hint.List{hint.NoticeDismiss.For("data.uncopied")}})
	got := renderOverview(t, st)
	for _, label := range []string{">Recover…", ">Dismiss"} {
		if n := strings.Count(got, label); n != 1 {
			t.Errorf("the page has %s %d times", label, n)
		}
	}
}

func TestOverview_ReturnedApplianceIsNotGreen(t *testing.T) {
	st := statusOf(1, 1)
	st.Causes = []control.Cause{
		{Code: "data.uncopied", Level: control.Note, Text: "some data has no copy."},
		{Code: "share.taken_over", Level: control.Note, Text: "photos is live on nas-b."},
	}
	wantInOrder(t, renderOverview(t, st), `class="verdict warn"`, "keep clients away", `class="card cause warn"`, "data has no copy")
}
