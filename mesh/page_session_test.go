package mesh

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func (b *browser) isLoggedIn() bool { return b.get("/jobs").Code == http.StatusOK }

func TestWeb_SessionSurvivesRestartUntilItEnds(t *testing.T) {
	for name, end := range map[string]func(*browser){
		"logout":   func(b *browser) { b.post("/logout", nil) },
		"idleness": func(*browser) { time.Sleep(25 * time.Hour) },
		"new password": func(b *browser) {
			_, err := b.web.SetPassword(b.ctx(), control.SetWebPassword{Password: "another password"})
			b.check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withUncheckedCluster(t, 1, func(f *cluster) {
				user := f.nodes[0].browse()
				user.restart()
				if !user.isLoggedIn() {
					f.t.Error("the restart has ended the session")
				}
				end(user)
				user.restart()
				if user.isLoggedIn() {
					f.t.Error("the restart has revived the session")
				}
			})
		})
	}
}

func TestWeb_LoginLeadsOnlyToItsOwnPages(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		f.nodes[0].browse()
		stranger := &browser{member: f.nodes[0]}
		const remedy = "/?do=acknowledge-all&from=nas-a"
		if got, want := stranger.get(remedy).Header().Get("Location"), "/login?next="+url.QueryEscape(remedy); got != want {
			f.t.Errorf("a link without a login leads to %s, want %s", got, want)
		}
		for next, want := range map[string]string{
			remedy: remedy, "https://evil.example/": "/", "//evil.example/": "/evil.example", `/\evil.example`: "/%5Cevil.example", "": "/",
		} {
			answer := stranger.post("/login?next="+url.QueryEscape(next), url.Values{"password": {secret}})
			if got := answer.Header().Get("Location"); got != want {
				f.t.Errorf("the login for %q leads to %q, want %q", next, got, want)
			}
		}
	})
}
