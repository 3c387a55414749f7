package mesh

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestWeb_SharePageInEachState(t *testing.T) {
	withPair(t, 300, func(f *cluster, a, b *member, _ string) {
		const own, held = "/shares/tank:photos", "/shares/photos@nas-a"
		a.newShare("music", nil)
		left := a.browse()
		left.wantText("/shares", "Protect music")
		left.wantText("/shares/tank:music", "No restore points yet")
		for _, name := range []string{"photos", "tank:photos", "photos-nas-b"} {
			left.wantText("/files?share="+name, "Hand over…")
		}
		if answer := left.get("/shares/tank:nothing"); answer.Code != http.StatusNotFound {
			f.t.Errorf("an unknown share has status %d", answer.Code)
		}

		a.write("photos", map[string]string{"new": "x"})
		left.does(own, "snapshot", url.Values{})
		time.Sleep(time.Minute)
		left.wantText(own, "2 restore points")
		b.halt()
		time.Sleep(time.Minute)
		left.wantText(own, "Offline, ")
		left.wantText(own, "This page may be incomplete")
		b.start()
		time.Sleep(time.Minute)

		right := b.browse()
		a.halt()
		time.Sleep(time.Minute)
		right.wantText(held, "2 restore points")
		right.wantText(held, "Fail over…")
		a.start()
	})
}

func TestWeb_SharePageOffersUndoOnlyAfterRollback(t *testing.T) {
	withPair(t, 300, func(f *cluster, a, _ *member, _ string) {
		user := a.browse()
		wantUndo := func(when string, want bool) {
			if got := strings.Contains(user.get("/shares/tank:photos").Body.String(), "Undo rollback"); got != want {
				f.t.Errorf("%s, the page offers an undo: %t", when, got)
			}
		}
		rollBack := func(req control.Rollback) {
			req.Shares = []string{"photos"}
			err := a.Rollback(a.ctx(), req, func(o control.ShareOperation) error {
				if o.Error != nil {
					return o.Error
				}
				return nil
			})
			if err != nil {
				f.t.Fatal(err)
			}
			time.Sleep(10 * time.Minute)
		}
		time.Sleep(time.Minute)
		a.write("photos", map[string]string{"new": "x"})
		wantUndo("at first", false)
		rollBack(control.Rollback{To: "latest"})
		wantUndo("after a rollback", true)
		rollBack(control.Rollback{Undo: true})
		wantUndo("after the undo", false)
	})
}

// move follows a button of a share's page and submits its form as it is.
func (b *browser) move(page, label string) {
	b.t.Helper()
	found := regexp.MustCompile(`href="([^"]+)"><svg[^>]*><use[^>]*></svg>` + label + `…`).FindStringSubmatch(b.get(page).Body.String())
	if found == nil {
		b.t.Fatalf("%s of %s does not offer %s: %s", page, b.name, label, text(b.t, b.get(page).Body.String()))
	}
	target := html.UnescapeString(found[1])
	values := url.Values{}
	if token := regexp.MustCompile(`name="confirmed" value="(\w+)"`).FindStringSubmatch(b.get(target).Body.String()); token != nil {
		values.Set("confirmed", token[1])
	}
	if answer := b.post(target, values); answer.Code != http.StatusSeeOther {
		b.t.Fatalf("%s on %s: %s", label, b.name, text(b.t, answer.Body.String()))
	}
	time.Sleep(2 * time.Minute)
}

func TestWeb_SharePageLeadsThroughFailoverAndBack(t *testing.T) {
	withPair(t, 300, func(f *cluster, a, b *member, _ string) {
		const own, held = "/shares/tank:photos", "/shares/photos@nas-a"
		time.Sleep(time.Minute)
		left, right := a.browse(), b.browse()
		left.move(own, "Hand over")
		left.wantText(own, "Handed over to nas-b")
		right.move(held, "Fail over")
		b.write("photos", map[string]string{"new": "made on nas-b"})
		right.move(own, "Hand over")
		left.move(own, "Fail back")
		if files, err := a.fake.Files(a.fake.Path() + "/photos"); err != nil || files["new"] != "made on nas-b" {
			f.t.Errorf("after the failback, the share has %v, %v", files, err)
		}
		left.wantText(own, "Hand over…")
		left.wantText(own, "Safe")
	})
}

func TestWeb_FailsOverSharesWithAtSigns(t *testing.T) {
	withRelay(t, func(f *cluster, a, b, c, _ *member) {
		page := b.browse()
		for _, name := range []string{"@home", "mail@nas-b"} {
			a.newShare(name, map[string]string{"name": name})
			a.add(name, b, 60)
			time.Sleep(time.Minute)
			page.move("/shares/"+name+"@nas-a", "Fail over")
			b.wantFile(name, "name", name)
		}
		if regexp.MustCompile("Fail over…").Match(c.browse().get("/shares/photos@nas-a@nas-b").Body.Bytes()) {
			f.t.Error("a relayed copy offers a failover")
		}
	})
}
