package mesh

import (
	"net/http"
	"net/url"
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
