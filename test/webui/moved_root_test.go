//go:build root

package webui

import (
	"html"
	"regexp"
	"strings"
	"testing"

	"btrmesh/test/support/lab"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestWeb_DeletedViewPagesPastMovedFiles(t *testing.T) {
	t.Parallel()
	a, _, _ := lab.TwoPaired(t)
	a.MakeShares("home", "home/sam")
	a.InPool("cd home/sam; mkdir in out; for i in $(seq 100 249); do echo $i > in/a$i; echo $i > in/b$i; done; echo stays > in/c")
	a.Must("protect", "--yes")
	a.Must("sync")
	a.InPool("cd home/sam; mv in/a* out; rm in/b*")
	cookie := a.LogIn()
	want := func(page, text string, rows int) string {
		t.Helper()
		body := a.Page(page, cookie)
		shown := strings.ReplaceAll(meshtest.Text(t, body), "/ ", "/")
		if got := strings.Count(body, `<div class="entry">`); got != rows || !strings.Contains(shown, text) {
			t.Fatalf("%s has %d rows, want %d and %q: %s", page, got, rows, text, shown)
		}
		return body
	}
	target := func(body, label string) string {
		return html.UnescapeString(regexp.MustCompile(`href="([^"]+)#files">` + label).FindStringSubmatch(body)[1])
	}
	for _, folder := range []string{"", "sam", "sam/in"} {
		first := want("/shares/tank:home?deleted=yes&path="+folder, "150 moved items hidden", 100)
		want(target(first, "Next page"), "b200", 50)
		want(target(first, "Show moved items"), "Moved to sam/out/a100", 100)
	}
}

//test:full
func TestWeb_TellsMovedFromDeletedAfterAFailover(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.MakeShares("home")
	a.InPool("cd home; mkdir in out; echo 1 >in/moved; echo 2 >in/lost; echo 3 >in/kept")
	a.Must("protect", "--yes")
	a.Must("sync")
	a.InPool("cd home; mv in/moved out; rm in/lost")
	a.Must("sync")
	b.Must("failover", "--from", "nas-a", "--all", "--yes")
	cookie := b.LogIn()
	for _, page := range []string{"/restore", "/shares/tank:home?deleted=yes"} {
		var shown string
		b.Eventually(lab.Patience, "the search ends", func() bool {
			shown = meshtest.Text(t, b.Page(page, cookie))
			return !strings.Contains(shown, "Still searching")
		})
		if !strings.Contains(shown, "1 moved item hidden") || !strings.Contains(shown, "lost") {
			t.Errorf("%s shows %s", page, shown)
		}
	}
}
