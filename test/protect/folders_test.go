package protect

import (
	"net/url"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
//test:race
func TestFolders_PageMeasuresOnRequestAndOpensAFolder(t *testing.T) {
	withProtectedPhotos(t, func(a, _ *meshtest.Member) {
		a.Write("photos", map[string]string{"<b>\x1b/summer/one": strings.Repeat("b", 3000)})
		browser := a.Browse()
		browser.WantText("/shares/photos", "This looks at every file in photos.")
		browser.Does("/shares/photos", "measure-folders", url.Values{})
		const query = "?sizes=%3Cb%3E%5Cx1b"
		const inner = "/shares/photos" + query
		browser.WantText("/shares/photos", query+`#folders">&lt;b&gt;\x1b/</a><svg class="bar" role="img" aria-label="75%, 1 file">`)
		browser.WantText(inner, `summer/</span><svg class="bar" role="img" aria-label="100%, 1 file">`)

		a.Write("photos", map[string]string{"<b>\x1b/winter/two": "new"})
		browser.Does(inner, "measure-folders", url.Values{})
		browser.WantText(inner, "winter/")
	})
}

func TestFolders_RejectsBadInput(t *testing.T) {
	withProtectedPhotos(t, func(a, _ *meshtest.Member) {
		for req, code := range map[control.MeasureFolders]string{
			{}:                                   problem.CodeUsage,
			{Share: "nothing"}:                   problem.CodeShareNotFound,
			{Share: "photos", Folder: "../docs"}: problem.CodeUsage,
			{Share: "photos", Folder: "/2026"}:   problem.CodeUsage,
			{Share: "photos", Folder: "video"}:   problem.CodeFileNotFound,
		} {
			meshtest.WantCode(a.T, a.MeasureFolders(a.Ctx(), req, func(control.FolderSizes) error { return nil }), code)
		}
	})
}
