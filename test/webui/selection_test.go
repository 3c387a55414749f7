package webui

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/test/support/meshtest"
)

var selected = regexp.MustCompile(`name="select" value="([^"]+)"`)

func TestWebSelection_KeepsLongNamesOutOfURLs(t *testing.T) {
	files := map[string]string{}
	for i := range 60 {
		files[fmt.Sprintf("%02d %s.txt", i, strings.Repeat("ä", 100))] = fmt.Sprint(i)
	}
	withShares(t, map[string]map[string]string{"docs": files}, func(a, b *meshtest.Browser) {
		const share = "/shares/tank:docs"
		form := url.Values{"select": pageAt(a, share).values(selected), "preview": {"yes"}, "do": {"restore-files"}}
		dialog := fragment{a, a.Post(share, form).Body.String()}
		dialog.want("Restore 60 items", "and 40 more")
		if got := dialog.values(action); len(got) != 1 || len(got[0]) > 100 || !slices.Equal(dialog.values(selected), form["select"]) {
			a.T.Errorf("the dialog posts %d files to %q", len(dialog.values(selected)), got)
		}

		// The holder has no live share to restore to, but it can download.
		form = url.Values{"select": pageAt(b, "/shares/docs@nas-a").values(selected)[1:], "loaded-page": {"x"}}
		answer := b.Post("/files/download?share=docs@nas-a", form)
		archive, err := zip.NewReader(bytes.NewReader(answer.Body.Bytes()), int64(answer.Body.Len()))
		if err != nil || len(archive.File) != 59 || answer.Header().Get("Content-Disposition") != "attachment; filename=docs.zip" {
			a.T.Fatalf("the download has the headers %v and %.2000q, %v", answer.Header(), answer.Body, err)
		}
		for _, file := range archive.File {
			if got, err := fs.ReadFile(archive, file.Name); err != nil || string(got) != files[strings.TrimPrefix(file.Name, "docs/")] {
				a.T.Errorf("%s has %q, %v", file.Name, got, err)
			}
		}

		for _, page := range []string{share + "?do=restore-files", "/files/download?share=tank:docs"} {
			fragment{a, a.Post(page, url.Values{}).Body.String()}.want("No file is selected")
			if got := a.Post(page, url.Values{"select": {strings.Repeat("x", 4<<20)}}); got.Code != http.StatusRequestEntityTooLarge {
				a.T.Errorf("%s answers a form of over 4 MiB with %d", page, got.Code)
			}
		}
	})
}

func TestWebFound_ListsADeletedShareFirst(t *testing.T) {
	shares := map[string]map[string]string{"docs": {"letter": "dear"}, "docs/inner": {"note": "inner"}, "other": {"kept": "1"}}
	withShares(t, shares, func(a, _ *meshtest.Browser) {
		a.DeleteShares("docs/inner", "docs")
		time.Sleep(time.Minute)
		page := pageAt(a, "/restore")
		page.want("Deleted in the last 30 days docs The whole share was deleted", "!inner", "!Nothing was deleted")
		pageAt(a, "/restore?find=letter").want("letter docs Its share was deleted", "!Modified")

		a.Submit(a.OpenForm(targets(a, "/restore", `href="([^"]+)" aria-label="Restore the share docs"`)[0]))
		time.Sleep(time.Minute)
		a.WantFile("docs", "letter", "dear")
		a.WantFile("docs/inner", "note", "inner")
		a.WantSynced()
	})
}

func TestWebFound_PacksSmallFoldersAndHidesCompanions(t *testing.T) {
	files := map[string]string{"a/trip 1.jpg": "1", "a/._trip 1.jpg": "tags", "b/trip 2.jpg": "2", "c/._trip 3.jpg": "orphan"}
	for i := range 4 {
		files[fmt.Sprintf("large/trip 1%d.jpg", i)] = "x"
	}
	withShares(t, map[string]map[string]string{"photos": files}, func(a, _ *meshtest.Browser) {
		page := pageAt(a, "/restore?find=trip")
		page.want("trip 1.jpg", "trip 2.jpg", "._trip 3.jpg", "!._trip 1.jpg")
		if got := strings.Count(page.html, `<ul class="pictures">`); got != 2 {
			a.T.Errorf("the page has %d grids, want one for the large folder and one for the others", got)
		}
	})
}
