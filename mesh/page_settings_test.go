package mesh

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

// wantRefused posts a form and checks that it comes back with a text.
func (b *browser) wantRefused(path string, form url.Values, want string) {
	b.t.Helper()
	answer := b.post(path, form)
	if got := text(b.t, answer.Body.String()); answer.Code == http.StatusSeeOther || !strings.Contains(got, want) {
		b.t.Errorf("%s %v: %d, want %q in %s", path, form, answer.Code, want, got)
	}
}

func TestWeb_SetupSurvivesRestart(t *testing.T) {
	withAlerts(t, func(a *member, _ *configCheck, _ *alertReceiver) {
		user := a.browse()
		user.wantText("/setup", "Send a test alert, and check that it arrives.")
		if _, err := a.testAlerts(a.ctx(), control.None{}); err != nil {
			a.t.Fatal(err)
		}
		if next := user.does("/setup", "skip-step", url.Values{"step": {"pair"}}); next != "/setup" {
			a.t.Errorf("the form leads to %s", next)
		}
		user.wantRefused("/setup?do=skip-step", url.Values{"step": {"all"}}, "Unknown step")
		a.restart()
		user = a.browse()
		user.wantText("/setup", "accepted a test alert")
		user.wantText("/setup", "Skipped")
	})
}

func TestWeb_OverviewOffersUnfinishedSetup(t *testing.T) {
	withPair(t, 300, func(_ *cluster, a, _ *member, _ string) {
		user := a.browse()
		wantOffer := func(want bool, when string) {
			if got := strings.Contains(user.get("/").Body.String(), "Continue set-up"); got != want {
				a.t.Errorf("%s: offered = %t", when, got)
			}
		}
		wantOffer(false, "before its first use")
		user.does("/setup", "skip-step", url.Values{"step": {"alert"}})
		wantOffer(true, "with one step left")
		user.does("/", "skip-step", url.Values{})
		wantOffer(false, "after skipping the rest")
	})
}

func TestWeb_RetentionNamesWhatItDeletes(t *testing.T) {
	pairWithTask(t, 60, func(_ *cluster, a, _ *member, task string) {
		a.editEachMinute(1, 3)
		user := a.browse()
		path := "/tasks/" + task + "?do=edit"
		fewer := url.Values{"keep-target.last": {"2"}}
		user.wantRefused(path, fewer, "2 restore points in the copies will be deleted")
		user.wantRefused(path, fewer, "photos on nas-b: today at")
		user.wantRefused(path, fewer, "2 restore points, going back")
		user.wantRefused(path, url.Values{"keep-target.daily": {"a week"}}, "Daily must be a whole number")
	})
}

func TestWeb_PolicyChoicesKeepPatterns(t *testing.T) {
	withPair(t, 300, func(_ *cluster, a, _ *member, _ string) {
		a.newShare("a*b", nil)
		user := a.browse()
		user.wantRefused("/policies?do=add-policy", url.Values{"shares.mode": {"some"}, "shares.other": {""}}, "Nothing is ticked")
		user.wantText("/policies?do=add-policy", `name="shares.ticked" value="tank:a\*b"`)
		user.does("/policies", "add-policy", url.Values{
			"shares.mode": {"some"}, "shares.ticked": {`tank:a\*b`}, "shares.other": {"home/*\r\n"},
			"targets.mode": {"any"}, "targets.ticked": {"nas-b:tank"},
		})
		p, err := a.api.Policy(a.ctx(), control.PolicyRequest{Policy: "everything"})
		if err != nil || !slices.Equal(p.Shares, []string{`tank:a\*b`, "home/*"}) || len(p.To) > 0 || len(p.Selected) != 1 {
			a.t.Errorf("%+v, %v", p, err)
		}
		user.wantText("/policies/everything?do=edit-policy", "home/*</textarea>")
	})
}

func TestWeb_AccessForms(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		user := f.nodes[0].browse()
		logIn := func(password string) *browser {
			other := &browser{member: user.member}
			other.cookie = other.post("/login", url.Values{"password": {password}}).Result().Cookies()[0]
			return other
		}
		other := logIn(secret)
		user.wantText("/access", "1 other browser is")
		user.does("/access", "logout-others", url.Values{})
		if other.get("/access").Code != http.StatusSeeOther || user.get("/access").Code != http.StatusOK {
			t.Error("the wrong session was ended")
		}

		const wanted = "battery staple"
		change := url.Values{"current-password": {secret}, "new-password": {wanted}, "repeated-password": {"battery"}}
		user.wantRefused("/access?do=password", change, "The passwords differ")
		change.Set("repeated-password", wanted)
		user.does("/access", "password", change)
		user = logIn(wanted)
		user.wantRefused("/access?do=password", change, "Wrong password")
		user.wantRefused("/access?do=listen", url.Values{"host": {"127.0.0.1"}, "port": {"70000"}}, "from 1 to 65535")
	})
}
