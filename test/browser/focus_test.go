//go:build root

package browser

import "testing"

//test:full
func TestLiveUpdates_FocusStaysOnItsLink(t *testing.T) {
	page := openBrowser(t, start(t, "nas-a"))
	const wanted, inserted = `<a href="/wanted">Wanted</a>`, `<a href="/inserted">Inserted</a>`
	focused := evaluate[string](page, `{
		document.body.insertAdjacentHTML("beforeend", '<p id="links"><a href="/wanted?earlier">Wanted</a></p>');
		document.querySelector("#links a").focus();
		patch('<p id="links">%[2]s%[1]s</p>');
		document.activeElement.outerHTML;
	}`, wanted, inserted)
	if focused != wanted {
		t.Errorf("after the update, the focus is on %.100s", focused)
	}
}
