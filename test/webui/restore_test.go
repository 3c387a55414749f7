package webui

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

var confirmationToken = regexp.MustCompile(`name="confirmed" value="(\w+)"`)

//test:full
func TestWeb_RollbackDoesOnlyWhatItHasShown(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		for _, content := range []string{"good", "encrypted"} {
			a.Write("photos", meshtest.NumberedFiles(0, 50, content))
			a.Cluster.Advance(6 * time.Minute)
		}
		const dialog = "/?do=rollback&state=alarm"
		user := a.Browse()
		token := confirmationToken.FindStringSubmatch(user.Get(dialog).Body.String())
		if token == nil {
			a.T.Fatalf("the dialog has no plan: %s", meshtest.Text(a.T, user.Get(dialog).Body.String()))
		}
		offered := []string{"tank:photos"}
		for want, form := range map[string]url.Values{
			"Nothing has changed yet":   {"shares": offered, "offered": offered, "confirmed": {"another plan"}},
			"Choose at least one share": {"offered": offered, "confirmed": {token[1]}},
		} {
			answer := user.Post(dialog, form)
			if got := meshtest.Text(a.T, answer.Body.String()); answer.Code == http.StatusSeeOther || !strings.Contains(got, want) {
				a.T.Errorf("%v: %d %s", form, answer.Code, got)
			}
			a.WantFile("photos", "7", "encrypted")
		}

		a.Write("photos", map[string]string{"ransom note": "the attack goes on"})
		user.Does(dialog, "rollback", url.Values{"shares": offered, "offered": offered, "confirmed": {token[1]}})
		time.Sleep(time.Minute)
		a.WantFile("photos", "7", "good")
	})
}

func TestWebDownload_OffersRestWithoutMissingPart(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, _ *meshtest.Member) {
		a.SwitchService(false)
		_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: "photos-raw-2026-nas-b"})
		a.Check(err)
		time.Sleep(time.Minute)
		_, err = b.DeleteReplica(b.Ctx(), control.DeleteReplica{Replica: "photos/raw/2026@nas-a"})
		b.Check(err)

		user := b.Browse()
		refusal := user.Get("/files/download?share=photos@nas-a").Body.String()
		button := regexp.MustCompile(`href="([^"]+)">Download the rest`).FindStringSubmatch(refusal)
		if button == nil {
			f.T.Fatalf("the page has no button: %s", meshtest.Text(f.T, refusal))
		}
		archive := user.Get(html.UnescapeString(button[1]))
		const warning = "the nested subvolume raw/2026 is left empty"
		isWarned := strings.HasPrefix(archive.Header().Get("Btrmesh-Warning"), warning) && strings.Contains(archive.Body.String(), warning)
		if archive.Code != http.StatusOK || !isWarned {
			f.T.Errorf("the download has the status %d and the headers %v, or no note", archive.Code, archive.Header())
		}
	})
}
