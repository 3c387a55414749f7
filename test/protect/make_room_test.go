package protect

import (
	"html"
	"regexp"
	"slices"
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestFullPlace_MakeRoomShowsTheMeasuredResult(t *testing.T) {
	withFillingPlace(t, stopWhenFull(), func(p *fillingPlace) {
		p.fill(4, 0)
		p.a.Write("docs", map[string]string{"video": meshtest.Blob(99, videoBytes)})
		p.a.WantSyncFailure("Thinning makes room")
		owner := p.a.Browse()
		overview := owner.Get("/").Body.String()
		button := regexp.MustCompile(`href="([^"]+)">Make room…`).FindStringSubmatch(overview)
		if button == nil {
			t.Fatalf("the overview lacks the button: %s", meshtest.Text(t, overview))
		}
		form := owner.OpenForm(html.UnescapeString(button[1]))
		const hiddenFields = 2 // the values that the form showed, and the token against double clicks
		if !slices.Equal(form.Open, []string{"when-full", "keep-at-least"}) || len(form.Values) > 3+hiddenFields {
			t.Errorf("the form has %v", form.Values)
		}
		wantWords(t, form.Text, "Enough room Yes", "the next run deletes 1 snapshot and 1 of nested", "which makes room.")

		tooMuch := owner.OpenForm(html.UnescapeString(button[1]) + "&keep-at-least=last%3D9")
		wantWords(t, tooMuch.Text, "Enough room No.", "thinning would not make room. Nothing is deleted.")

		owner.Submit(form)
		p.a.WantSynced()
		p.wantHistory("0 2 3 4")
	})
}
