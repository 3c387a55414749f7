package webui

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestForm_AnotherPlaceKeepsItsSettings(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		a.MustAddVault("cloud")
		cloud := meshtest.HourlyTo("cloud")
		cloud.Set = patchOf(t, map[string]string{"every": "1d", "keep-target": "1y", "ignore": "*.tmp"})
		a.MustProtect(cloud)
		before := a.Shown("photos-cloud").TaskSettings
		page := a.Browse()

		f := page.OpenForm("/vaults/usb?do=protect&to=nas-a:vault/usb")
		f.Values.Set("to", "nas-a:vault/cloud")
		page.Submit(f)
		if after := a.Shown("photos-cloud").TaskSettings; after != before {
			t.Errorf("the settings of cloud changed from %+v to %+v", before, after)
		}
	})
}

func TestForm_TwoOpenFormsKeepBothChanges(t *testing.T) {
	for _, path := range []string{"/places/nas-b?do=place-settings", "/tasks/photos-nas-b?do=edit", editEverything} {
		t.Run(path, func(t *testing.T) {
			withProtectedPair(t, func(a *meshtest.Browser) {
				first, second := a.OpenForm(path), a.OpenForm(path)
				first.Values.Set("every.preset", "15m")
				first.Values.Set("keep-target.preset", "1y")
				if result := a.Submit(first); !strings.Contains(result, "15 min") && !strings.Contains(result, "15m") {
					t.Errorf("the result does not say what changed: %s", result)
				}
				saved := a.Shown("photos-nas-b").TaskSettings
				second.Values.Set("when-full", "thin")
				a.Submit(second)
				got := a.Shown("photos-nas-b")
				if got.EverySeconds != 900 || got.KeepTarget != saved.KeepTarget || !got.Thins() {
					t.Errorf("the settings are %+v", got.TaskSettings)
				}
			})
		})
	}
}

func TestForm_TwoOpenGrantsKeepBothChanges(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, _, b *meshtest.Member) {
		const path = "/pools?do=allow&pool=tank&appliance=nas-a"
		page := b.Browse()
		first, second := page.OpenForm(path), page.OpenForm(path)
		first.Values.Set("quota", "500G")
		page.Submit(first)
		second.Values.Set("min-keep", "30d")
		page.Submit(second)
		if g := b.Overview().Pools[0].ReceivesFrom[0]; g.QuotaBytes == nil || g.MinKeepSeconds == nil {
			t.Errorf("the grant is %+v", g)
		}
	})
}

func TestForm_CorrectedRecoveryKeepsItsConsent(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.SwapDisk()
		page := a.Browse()
		f := page.OpenForm("/?do=recover")
		f.Values.Set("shares", "dosc")
		f = page.ReadForm(page.Post(f.Action, f.Values).Body.String())
		f.Values.Set("shares", "docs")
		page.Submit(f)
		time.Sleep(time.Minute)
		a.WantFile("docs", "letter", "good")
	})
}

func TestDoubleClick_ActsOnceAndShowsTheResultTwice(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		page := a.Browse()
		f := page.OpenForm("/tasks/docs-nas-b?do=rename")
		f.Values.Set("name", "letters")
		for range 2 {
			if result := page.Submit(f); !strings.Contains(result, "Renamed docs-nas-b to letters") {
				t.Errorf("the page says: %s", result)
			}
		}
	})
}

func TestDoubleClick_SurvivesTheAbandonedFirstRequest(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		page := a.Browse()
		f := page.OpenForm("/policies?do=add-policy")
		f.Values.Set("name", "second")
		abandoned, leave := context.WithCancel(a.Ctx())
		leave()
		var clicks sync.WaitGroup
		answers := []*httptest.ResponseRecorder{httptest.NewRecorder(), httptest.NewRecorder()}
		for i, ctx := range []context.Context{abandoned, a.Ctx()} {
			r := httptest.NewRequestWithContext(ctx, http.MethodPost, "http://127.0.0.1:8485"+f.Action, strings.NewReader(f.Values.Encode()))
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			r.AddCookie(page.Cookie)
			clicks.Go(func() { a.Daemon.Web.ServeHTTP(answers[i], r) })
			time.Sleep(time.Microsecond)
		}
		clicks.Wait()
		for _, answer := range answers {
			if next := answer.Header().Get("Location"); next != "/policies/second" {
				t.Errorf("a click leads to %q: %s", next, meshtest.Text(t, answer.Body.String()))
			}
		}
	})
}

var loadedPage = regexp.MustCompile(`name="loaded-page" value="(\w+)"`)

func TestDoubleClick_ButtonOfANewPageActsAgain(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		page := a.Browse()
		for range 2 {
			id := loadedPage.FindStringSubmatch(page.Get("/send").Body.String())[1]
			page.Does("/send", "disable", url.Values{"task": {"docs-nas-b"}, "loaded-page": {id}})
			if a.Shown("docs-nas-b").Enabled {
				t.Fatal("the task is enabled")
			}
			_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: "docs-nas-b"})
			a.Check(err)
		}
	})
}
