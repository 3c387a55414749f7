//go:build root

package webui

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestWeb_RestoresAFolderThatWasEmptiedFirst(t *testing.T) {
	t.Parallel()
	a, _, _ := lab.TwoPaired(t)
	a.MakeShares("home")
	a.InPool("cd home; mkdir trip; echo sunrise >trip/first; echo sunset >trip/last")
	a.Must("protect", "--yes", "--keep-source", "1")
	for _, script := range []string{"true", "rm home/trip/first", "rm home/trip/last", "rmdir home/trip"} {
		a.InPool(script)
		a.Must("sync")
	}
	cookie := a.LogIn()
	find := func(page, pattern string) string {
		t.Helper()
		body := a.Page(page, cookie)
		match := regexp.MustCompile(pattern).FindStringSubmatch(body)
		if match == nil {
			t.Fatalf("%s lacks %s: %s", page, pattern, body)
		}
		return html.UnescapeString(match[1])
	}
	const deleted = "/shares/tank:home?deleted=yes"
	archive := a.Page(find(deleted, `href="([^"]+)" aria-label="Download trip"`), cookie)
	if !strings.Contains(archive, "sunrise") || !strings.Contains(archive, "sunset") {
		t.Errorf("the download lacks files: %q", strings.ReplaceAll(archive, "\x00", ""))
	}
	const opens = `href="([^"]*path=trip[^"#]*)#files"`
	for _, folder := range []string{find("/restore", opens), find(deleted, opens)} {
		find(folder, `aria-label="(Download first)"`)
		find(folder, `aria-label="(Download last)"`)
		if form := find(folder, `href="([^"]+)">Restore this folder`); strings.Contains(form, "at=") {
			t.Errorf("%s restores the folder from one restore point: %s", folder, form)
		}
	}
	const selection = `name="select" value="([^"]*/trip)"`
	for _, selected := range []string{find("/restore", selection), find(deleted, selection)} {
		a.Submit("/restore", cookie, url.Values{"do": {"restore-files"}, "share": {"tank:home"}, "select": {selected}})
		a.InPool(`test "$(cat home/trip/* | xargs)" = 'sunrise sunset'; rm -r home/trip`)
	}
}
