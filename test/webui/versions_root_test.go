//go:build root

package webui

import (
	"regexp"
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestWeb_VersionsMarkThePresentOne(t *testing.T) {
	t.Parallel()
	a, _, _ := lab.TwoPaired(t)
	a.MakeShares("home")
	a.InPool("echo first > home/notes")
	a.Must("protect", "--yes")
	a.Must("sync")
	a.InPool("echo the second > home/notes")
	a.Must("sync")
	cookie := a.LogIn()
	const versions = "/files/versions?share=tank:home&path=notes"
	rows := regexp.MustCompile(`<th scope="row">.*?</th>`).FindAllString(a.Page(versions, cookie), -1)
	if len(rows) != 2 || !strings.Contains(rows[0], "Present version") || strings.Contains(rows[1], "Present version") {
		t.Errorf("the rows are %q", rows)
	}
	for _, c := range []struct{ change, want string }{
		{"echo in no restore point > home/notes", "The present file has changed"},
		{"rm home/notes", "no longer in its folder"},
	} {
		a.InPool(c.change)
		if page := a.Page(versions, cookie); !strings.Contains(page, c.want) || strings.Contains(page, "Present version") {
			t.Errorf("after %q, the page is %s", c.change, page)
		}
	}
}
