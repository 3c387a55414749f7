package webui

import (
	"html"
	"io/fs"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestWeb_SharePageInEachState(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		const own, held = "/shares/tank:photos", "/shares/photos@nas-a"
		a.NewShare("music", nil)
		left := a.Browse()
		left.WantText("/shares", "Protect music")
		left.WantText("/shares/tank:music", "No restore points yet")
		for _, name := range []string{"photos", "tank:photos", "photos-nas-b"} {
			left.WantText("/files?share="+name, "Hand over…")
		}
		if answer := left.Get("/shares/tank:nothing"); answer.Code != http.StatusNotFound {
			f.T.Errorf("an unknown share has status %d", answer.Code)
		}

		a.Write("photos", map[string]string{"new": "x"})
		left.Does(own, "snapshot", url.Values{})
		time.Sleep(time.Minute)
		left.WantText(own, "2 restore points")
		b.Halt()
		time.Sleep(time.Minute)
		left.WantText(own, "Unknown (offline), ")
		wantWarningOf(left, own, "nas-b", true)
		b.Start()
		time.Sleep(time.Minute)

		right := b.Browse()
		a.Halt()
		time.Sleep(time.Minute)
		right.WantText(held, "2 restore points")
		right.WantText(held, "Fail over…")
		a.Start()
	})
}

var incompleteWarning = regexp.MustCompile(`This page may be incomplete</b>.*?</div>`)

// wantWarningOf checks whether a page says that it may be incomplete because of a place. It always says so of the live share,
// which a simulated pool cannot open.
func wantWarningOf(b *meshtest.Browser, page, place string, want bool) {
	b.T.Helper()
	if warning := incompleteWarning.FindString(b.Get(page).Body.String()); strings.Contains(warning, place) != want {
		b.T.Errorf("%s warns of %s: %t, in %q", page, place, !want, warning)
	}
}

//test:full
func TestWeb_SharePageWarnsOfADiskOnlyWhenItIsOverdue(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		const page = "/shares/tank:photos"
		user := r.A.Browse()
		wantWarningOf(user, page, r.Holder.Name, false) // it has never been plugged in

		r.Usb1.Unmount(fs.ErrNotExist)
		r.A.Cluster.Advance(10 * time.Minute)
		for _, view := range []string{"", "?deleted=yes", "?find=one"} {
			wantWarningOf(user, page+view, r.Holder.Name, false)
		}
		user.WantText(page+"?find=one", "is away and was not searched")

		r.A.Cluster.Advance(2 * time.Hour)
		wantWarningOf(r.A.Browse(), page, r.Holder.Name, true)
	})
}

func TestWeb_SharePageDoesNotWarnBeforeTheFirstCopyToAVault(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		a.MustAddVault("box")
		later := meshtest.HourlyTo("box")
		later.Set.Window = new("22:00-23:00")
		a.MustProtect(later)
		f.Advance(time.Minute)
		user := a.Browse()
		user.WantText("/shares/tank:photos", "No copy yet")
		wantWarningOf(user, "/shares/tank:photos", "box", false)
		wantWarningOf(user, "/shares/tank:photos?deleted=yes", "box", false)
	})
}

//test:full
func TestWeb_SharePageOffersUndoOnlyAfterRollback(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		user := a.Browse()
		wantUndo := func(when string, want bool) {
			if got := strings.Contains(user.Get("/shares/tank:photos").Body.String(), "Undo rollback"); got != want {
				f.T.Errorf("%s, the page offers an undo: %t", when, got)
			}
		}
		rollBack := func(req control.Rollback) {
			req.Shares = []string{"photos"}
			err := a.Rollback(a.Ctx(), req, func(o control.ShareOperation) error {
				if o.Error != nil {
					return o.Error
				}
				return nil
			})
			if err != nil {
				f.T.Fatal(err)
			}
			f.Advance(10 * time.Minute)
		}
		time.Sleep(time.Minute)
		a.Write("photos", map[string]string{"new": "x"})
		wantUndo("at first", false)
		rollBack(control.Rollback{To: "latest"})
		wantUndo("after a rollback", true)
		rollBack(control.Rollback{Undo: true})
		wantUndo("after the undo", false)
	})
}

// move follows a button of a share's page and submits its form as it is.
func move(b *meshtest.Browser, page, label string) {
	b.T.Helper()
	found := regexp.MustCompile(`href="([^"]+)">(?:<svg[^>]*><use[^>]*></svg>)?` + label + `…`).
		FindStringSubmatch(b.Get(page).Body.String())
	if found == nil {
		b.T.Fatalf("%s of %s does not offer %s: %s", page, b.Name, label, meshtest.Text(b.T, b.Get(page).Body.String()))
	}
	target := html.UnescapeString(found[1])
	values := url.Values{}
	if token := regexp.MustCompile(`name="confirmed" value="(\w+)"`).FindStringSubmatch(b.Get(target).Body.String()); token != nil {
		values.Set("confirmed", token[1])
	}
	if answer := b.Post(target, values); answer.Code != http.StatusSeeOther {
		b.T.Fatalf("%s on %s: %s", label, b.Name, meshtest.Text(b.T, answer.Body.String()))
	}
	time.Sleep(2 * time.Minute)
}

//test:full
func TestWeb_SharePageLeadsThroughFailoverAndBack(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		const own, held = "/shares/tank:photos", "/shares/photos@nas-a"
		time.Sleep(time.Minute)
		left, right := a.Browse(), b.Browse()
		move(left, own, "Hand over")
		left.WantText(own, "Handed over to nas-b")
		move(right, held, "Fail over")
		b.Write("photos", map[string]string{"new": "made on nas-b"})
		move(right, own, "Hand over")
		move(left, own, "Fail back")
		if files, err := a.Fake.Files(a.Fake.Path() + "/photos"); err != nil || files["new"] != "made on nas-b" {
			f.T.Errorf("after the failback, the share has %v, %v", files, err)
		}
		left.WantText(own, "Hand over…")
		left.WantText(own, "Safe")
	})
}

//test:full
func TestWeb_FailsOverSharesWithAtSigns(t *testing.T) {
	meshtest.WithRelay(t, func(f *meshtest.Cluster, a, b, c, _ *meshtest.Member) {
		page := b.Browse()
		for _, name := range []string{"@home", "mail@nas-b"} {
			a.NewShare(name, map[string]string{"name": name})
			a.Add(name, b, 60)
			time.Sleep(time.Minute)
			move(page, "/shares/"+name+"@nas-a", "Fail over")
			b.WantFile(name, "name", name)
		}
		if regexp.MustCompile("Fail over…").Match(c.Browse().Get("/shares/photos@nas-a@nas-b").Body.Bytes()) {
			f.T.Error("a relayed copy offers a failover")
		}
	})
}

//test:full
func TestWeb_FileBrowserRollsBackOneFolder(t *testing.T) {
	meshtest.WithPair(t, 300, func(_ *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		const page = "/shares/tank:photos?path=app"
		a.Write("photos", map[string]string{"app/db": "good"})
		a.Cluster.Advance(6 * time.Minute)
		a.Write("photos", map[string]string{"app/db": "bad", "one": "work"})
		user := a.Browse()
		user.WantText(page, "Bring back recently deleted files…")
		user.WantText(page+"&do=restore-file&since=yesterday", "Deleted since")
		move(user, page, "Roll this folder back")
		a.WantFile("photos", "app/db", "good")
		a.WantFile("photos", "one", "work")
		user.WantText(page, "The folder app was rolled back")
		a.Write("photos", map[string]string{"one": "more work"})
		move(user, page, "Undo rollback")
		a.WantFile("photos", "app/db", "bad")
		a.WantFile("photos", "one", "more work")
	})
}
