package webui

import (
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"btrmesh/test/support/meshtest"
)

var runLink = regexp.MustCompile(`href="([^"]+/runs/(\d+))"`)

// wantRuns checks the numbers of the runs that a page lists, and opens the page of each.
func wantRuns(b *meshtest.Browser, path, want string) {
	b.T.Helper()
	var numbers []string
	for _, link := range runLink.FindAllStringSubmatch(b.Get(path).Body.String(), -1) {
		b.WantText(link[1], "Run "+link[2]+" of")
		numbers = append(numbers, link[2])
	}
	if got := strings.Join(numbers, " "); got != want {
		b.T.Errorf("%s lists the runs %q, want %q", path, got, want)
	}
}

//test:full
func TestReceive_ListsTheSameRunsAsSend(t *testing.T) {
	withPopulatedPages(t, func(a, b *meshtest.Browser) {
		for path, user := range map[string]*meshtest.Browser{"/tasks/photos-nas-b": a, "/receive": b, "/receive/photos@nas-a": b} {
			wantRuns(user, path, "3 2 1")
			wantRuns(user, path+"?failed=yes", "2")
			user.WantText(path+"?failed=yes", "input/output error")
		}
		wantRuns(a, "/receive", "")
		for _, unknown := range []string{"nas-a/tasks/photos-nas-b/runs/9", "nas-c/tasks/photos-nas-b/runs/1", "nas-a/tasks/none/runs/x"} {
			if got := b.Get("/receive/" + unknown).Code; got != http.StatusNotFound {
				b.T.Errorf("%s has status %d", unknown, got)
			}
		}
	})
}

func TestReceive_ListsAFirstRunThatLeftNoCopy(t *testing.T) {
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, _, b *meshtest.Member, _ string) {
		user := b.Browse()
		user.WantText("/receive", "Copying")
		meshtest.Deny(f.T, b)
		time.Sleep(2 * time.Second)
		wantRuns(user, "/receive?failed=yes", "1")
		user.WantText("/receive/nas-a/tasks/photos-nas-b/runs/1", "does not let nas-a write")
	})
}

//test:full
func TestReceive_ListsTheRunsIntoAVault(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0].Browse()
		a.NewShare("photos", map[string]string{"one": "good"})
		a.NewShare("music", map[string]string{"song": "good"})
		sheet := a.Does("/setup", "add-vault", url.Values{"name": {"usb"}, "location": {filepath.Join(a.T.TempDir(), "vault")}})
		key := regexp.MustCompile(`id="key">([^<]+)`).FindStringSubmatch(a.Get(sheet).Body.String())[1]
		a.Post(a.Does("/vaults/usb", "confirm-vault", url.Values{"key": {key}}), url.Values{})
		time.Sleep(time.Minute)
		a.WantReceived("photos@nas-a", "1 full ok")
		wantRuns(a, "/receive/photos@nas-a", "1")
	})
}
