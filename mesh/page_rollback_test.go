package mesh

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"
)

var confirmationToken = regexp.MustCompile(`name="confirmed" value="(\w+)"`)

func TestWeb_RollbackDoesOnlyWhatItHasShown(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, _ *member) {
		for _, content := range []string{"good", "encrypted"} {
			a.write("photos", numberedFiles(0, 50, content))
			time.Sleep(6 * time.Minute)
		}
		const dialog = "/?do=rollback&state=alarm"
		user := a.browse()
		token := confirmationToken.FindStringSubmatch(user.get(dialog).Body.String())
		if token == nil {
			a.t.Fatalf("the dialog has no plan: %s", text(a.t, user.get(dialog).Body.String()))
		}
		offered := []string{"tank:photos"}
		for want, form := range map[string]url.Values{
			"Nothing has changed yet":   {"shares": offered, "offered": offered, "confirmed": {"another plan"}},
			"Choose at least one share": {"offered": offered, "confirmed": {token[1]}},
		} {
			answer := user.post(dialog, form)
			if got := text(a.t, answer.Body.String()); answer.Code == http.StatusSeeOther || !strings.Contains(got, want) {
				a.t.Errorf("%v: %d %s", form, answer.Code, got)
			}
			a.wantFile("photos", "7", "encrypted")
		}

		a.write("photos", map[string]string{"ransom note": "the attack goes on"})
		user.does(dialog, "rollback", url.Values{"shares": offered, "offered": offered, "confirmed": {token[1]}})
		time.Sleep(time.Minute)
		a.wantFile("photos", "7", "good")
	})
}
