package webui

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func isLoggedIn(b *meshtest.Browser) bool { return b.Get("/jobs").Code == http.StatusOK }

//test:full
func TestWeb_SessionSurvivesRestartUntilItEnds(t *testing.T) {
	for name, end := range map[string]func(*meshtest.Browser){
		"logout":   func(b *meshtest.Browser) { b.Post("/logout", nil) },
		"idleness": func(*meshtest.Browser) { time.Sleep(25 * time.Hour) },
		"new password": func(b *meshtest.Browser) {
			_, err := b.Daemon.Web.SetPassword(b.Ctx(), control.SetWebPassword{Password: "another password"})
			b.Check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
				user := f.Nodes[0].Browse()
				user.Restart()
				if !isLoggedIn(user) {
					f.T.Error("the restart has ended the session")
				}
				end(user)
				user.Restart()
				if isLoggedIn(user) {
					f.T.Error("the restart has revived the session")
				}
			})
		})
	}
}

//test:full
func TestWeb_LoginLeadsOnlyToItsOwnPages(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		f.Nodes[0].Browse()
		stranger := &meshtest.Browser{Member: f.Nodes[0]}
		const remedy = "/?do=acknowledge-all&from=nas-a"
		if got, want := stranger.Get(remedy).Header().Get("Location"), "/login?next="+url.QueryEscape(remedy); got != want {
			f.T.Errorf("a link without a login leads to %s, want %s", got, want)
		}
		for next, want := range map[string]string{
			remedy: remedy, "https://evil.example/": "/", "//evil.example/": "/evil.example", `/\evil.example`: "/%5Cevil.example", "": "/",
		} {
			answer := stranger.Post("/login?next="+url.QueryEscape(next), url.Values{"password": {meshtest.Secret}})
			if got := answer.Header().Get("Location"); got != want {
				f.T.Errorf("the login for %q leads to %q, want %q", next, got, want)
			}
		}
	})
}

//test:race
func TestWebURL_ReachesOtherMembers(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		for _, step := range []struct{ announced, want string }{
			{"https://0.0.0.0:9000/btrmesh/", "https://10.0.0.2:9000/btrmesh/"},
			{"http://127.0.0.1:8485/", ""},
			{"https://nas-b.example:8485/", "https://nas-b.example:8485/"},
			{"javascript:alert(1)", ""},
			{"https://10.0.0.2:8485/", "https://10.0.0.2:8485/"},
			{"", ""},
		} {
			b.Peers.SetWebURL(step.announced)
			time.Sleep(time.Second)
			status, err := a.Status(a.Ctx(), control.StatusRequest{})
			if err != nil {
				a.T.Fatal(err)
			}
			if got := status.Appliances[1].WebURL; got != step.want {
				a.T.Errorf("after announcing %q, the URL is %q, want %q", step.announced, got, step.want)
			}
		}
	})
}
