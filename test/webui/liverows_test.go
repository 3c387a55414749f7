package webui

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"btrmesh/test/support/meshtest"
)

// An update replaces only elements that the page already has. A row can therefore come and go only inside a live element.
//
//test:full
func TestLivePages_CanGainAndLoseRows(t *testing.T) {
	isLive := func(n *html.Node) bool {
		return slices.ContainsFunc(n.Attr, func(a html.Attribute) bool { return a.Key == "data-live" })
	}
	withPopulatedPages(t, func(a, b *meshtest.Browser) {
		for _, path := range []string{"/", "/send", "/receive", "/pools", "/places", "/appliances", "/shares", "/activity", "/policies"} {
			for _, user := range []*meshtest.Browser{a, b} {
				root, err := html.Parse(user.Get(path).Body)
				if err != nil {
					a.T.Fatal(err)
				}
				for n := range root.Descendants() {
					isEmptyList := n.Type == html.TextNode && strings.HasPrefix(n.Data, "No ")
					isRow := n.Type == html.ElementNode && n.Data == "tr"
					if (isRow || isEmptyList) && !slices.ContainsFunc(slices.Collect(n.Ancestors()), isLive) {
						a.T.Errorf("%s has %q outside its live elements", path, n.Data)
					}
				}
			}
		}
	})
}

func TestFailedSync_EndsWithItsCause(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.WantSynced()
		user := a.Browse()
		wantFailures := func(want int) {
			f.T.Helper()
			if page := user.Get("/send").Body.String(); strings.Count(page, "Syncing all shares failed") != want {
				f.T.Errorf("want %d failed syncs:\n%s", want, meshtest.Text(f.T, page))
			}
		}
		b.Halt()
		for range 2 {
			user.Does("/", "sync", url.Values{})
			time.Sleep(time.Minute)
		}
		wantFailures(1)
		b.Start()
		time.Sleep(time.Minute)
		wantFailures(0)
	})
}
