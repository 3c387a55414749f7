package webui

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// wantRefused posts a form and checks that it comes back with a text.
func wantRefused(b *meshtest.Browser, path string, form url.Values, want string) {
	b.T.Helper()
	answer := b.Post(path, form)
	if got := meshtest.Text(b.T, answer.Body.String()); answer.Code == http.StatusSeeOther || !strings.Contains(got, want) {
		b.T.Errorf("%s %v: %d, want %q in %s", path, form, answer.Code, want, got)
	}
}

//test:full
func TestWeb_SetupSurvivesRestart(t *testing.T) {
	meshtest.WithAlerts(t, func(a *meshtest.Member, _ *meshtest.ConfigCheck, _ *meshtest.AlertReceiver) {
		user := a.Browse()
		user.WantText("/setup", "Send a test alert, and check that it arrives.")
		if _, err := a.Daemon.Web.TestAlerts(a.Ctx(), control.None{}); err != nil {
			a.T.Fatal(err)
		}
		if next := user.Does("/setup", "skip-step", url.Values{"step": {"pair"}}); next != "/setup" {
			a.T.Errorf("the form leads to %s", next)
		}
		wantRefused(user, "/setup?do=skip-step", url.Values{"step": {"all"}}, "Unknown step")
		a.Restart()
		user = a.Browse()
		user.WantText("/setup", "accepted a test alert")
		user.WantText("/setup", "Skipped")
	})
}

func TestWeb_OverviewOffersUnfinishedSetup(t *testing.T) {
	meshtest.WithPair(t, 300, func(_ *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		user := a.Browse()
		wantOffer := func(want bool, when string) {
			if got := strings.Contains(user.Get("/").Body.String(), "Continue set-up"); got != want {
				a.T.Errorf("%s: offered = %t", when, got)
			}
		}
		wantOffer(false, "before its first use")
		user.Does("/setup", "skip-step", url.Values{"step": {"alert"}})
		wantOffer(true, "with one step left")
		user.Does("/", "skip-step", url.Values{})
		wantOffer(false, "after skipping the rest")
	})
}

func TestWeb_RetentionNamesWhatItDeletes(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		a.EditEachMinute(1, 3)
		user := a.Browse()
		path := "/tasks/" + task + "?do=edit"
		fewer := url.Values{"keep-target.last": {"2"}}
		wantRefused(user, path, fewer, "2 restore points in the copies will be deleted")
		wantRefused(user, path, fewer, "Its new restore point may displace more.")
		wantRefused(user, path, fewer, "photos on nas-b: today at")
		wantRefused(user, path, fewer, "2 restore points, going back")
		wantRefused(user, path, url.Values{"keep-target.daily": {"a week"}}, "Daily must be a whole number")
	})
}

//test:full
func TestWeb_PolicyChoicesKeepPatterns(t *testing.T) {
	meshtest.WithPair(t, 300, func(_ *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		a.NewShare("a*b", nil)
		user := a.Browse()
		wantRefused(user, "/policies?do=add-policy", url.Values{"shares.mode": {"some"}, "shares.other": {""}}, "Nothing is ticked")
		user.WantText("/policies?do=add-policy", `name="shares.ticked" value="tank:a\*b"`)
		user.Does("/policies", "add-policy", url.Values{
			"shares.mode": {"some"}, "shares.ticked": {`tank:a\*b`}, "shares.other": {"home/*\r\n"},
			"targets.mode": {"any"}, "targets.ticked": {"nas-b:tank"},
		})
		p, err := a.Policy(a.Ctx(), control.PolicyRequest{Policy: "everything"})
		if err != nil || !slices.Equal(p.Shares, []string{`tank:a\*b`, "home/*"}) || len(p.To) > 0 || len(p.Selected) != 1 {
			a.T.Errorf("%+v, %v", p, err)
		}
		user.WantText("/policies/everything?do=edit-policy", "home/*</textarea>")
	})
}

//test:full
func TestWeb_AccessForms(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		user := f.Nodes[0].Browse()
		logIn := func(password string) *meshtest.Browser {
			other := &meshtest.Browser{Member: user.Member}
			other.Cookie = other.Post("/login", url.Values{"password": {password}}).Result().Cookies()[0]
			return other
		}
		other := logIn(meshtest.Secret)
		user.WantText("/access", "1 other browser is")
		user.Does("/access", "logout-others", url.Values{})
		if other.Get("/access").Code != http.StatusSeeOther || user.Get("/access").Code != http.StatusOK {
			t.Error("the wrong session was ended")
		}

		const wanted = "battery staple"
		change := url.Values{"current-password": {meshtest.Secret}, "new-password": {wanted}, "repeated-password": {"battery"}}
		wantRefused(user, "/access?do=password", change, "The passwords differ")
		change.Set("repeated-password", wanted)
		user.Does("/access", "password", change)
		user = logIn(wanted)
		wantRefused(user, "/access?do=password", change, "Wrong password")
		wantRefused(user, "/access?do=listen", url.Values{"host": {"127.0.0.1"}, "port": {"70000"}}, "from 1 to 65535")
	})
}
