package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestRollback_KeepsWorkInAPartOfAShareThatDidNotChange(t *testing.T) {
	for _, way := range []string{"to a time", "before the alarm", "before the alarms of both"} {
		t.Run(way, func(t *testing.T) {
			withProtectedTree(t, func(_ *cluster, a, _ *member) {
				a.write("photos", numberedFiles(0, 50, "good"))
				a.write("photos/raw", numberedFiles(0, 50, "good"))
				time.Sleep(11 * time.Minute)
				a.write("photos/raw", map[string]string{"two": "honest work"})
				time.Sleep(11 * time.Minute)
				req := control.Rollback{Shares: []string{"photos"}, BeforeAlarm: true}
				if way == "to a time" {
					req = control.Rollback{Shares: req.Shares, To: time.Now().Format(time.RFC3339)}
				}
				time.Sleep(time.Minute)
				if way == "before the alarms of both" { // the attack reaches the part first
					a.write("photos/raw", numberedFiles(0, 50, "encrypted"))
					time.Sleep(11 * time.Minute)
				}
				a.write("photos", numberedFiles(0, 50, "encrypted"))
				a.write("photos/raw", map[string]string{"two": "encrypted"})
				time.Sleep(11 * time.Minute)

				a.succeeds(a.tryRollback(req))
				a.wantFile("photos", "7", "good")
				a.wantFile("photos/raw", "7", "good")
				a.wantFile("photos/raw", "two", "honest work")
			})
		})
	}
}

func TestFailover_SourceReportsItsWritableShare(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		a.crash()
		b.succeeds(b.tryFailover(a))
		a.start()
		time.Sleep(11 * time.Minute)
		if notes := a.conditionsOf("share.taken_over"); len(notes) != 1 || notes[0].Subject != "tank:photos" {
			a.t.Errorf("nas-a reports %+v, want a note about photos", notes)
		}
		b.handOverAll(a)
		a.succeeds(a.tryFailback(b))
		time.Sleep(time.Minute)
		a.wantQuiet()
	})
}
