package mesh

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"btrmesh/mesh/control"
)

func TestWebDownload_OffersRestWithoutMissingPart(t *testing.T) {
	withTree(t, true, func(f *cluster, a, b, _ *member) {
		a.switchService(false)
		_, err := a.DisableTask(a.ctx(), control.DisableTask{Task: "photos-raw-2026-nas-b"})
		a.check(err)
		time.Sleep(time.Minute)
		_, err = b.DeleteReplica(b.ctx(), control.DeleteReplica{Replica: "photos/raw/2026@nas-a"})
		b.check(err)

		user := b.browse()
		refusal := user.get("/files/download?share=photos@nas-a").Body.String()
		button := regexp.MustCompile(`href="([^"]+)">Download the rest`).FindStringSubmatch(refusal)
		if button == nil {
			f.t.Fatalf("the page has no button: %s", text(f.t, refusal))
		}
		archive := user.get(html.UnescapeString(button[1]))
		const warning = "the nested subvolume raw/2026 is left empty"
		isWarned := strings.HasPrefix(archive.Header().Get("Btrmesh-Warning"), warning) && strings.Contains(archive.Body.String(), warning)
		if archive.Code != http.StatusOK || !isWarned {
			f.t.Errorf("the download has the status %d and the headers %v, or no note", archive.Code, archive.Header())
		}
	})
}
