package protect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestSnapshotDelete_OnASecondNASNamesTheSharesThatAreBehind(t *testing.T) {
	const behind = "from photos to docs may have no other backup"
	for name, c := range map[string]struct {
		after func(p *fillingPlace)
		want  string
	}{
		"copied": {func(p *fillingPlace) { p.a.WantSynced() }, ""},
		"refused": {func(p *fillingPlace) {
			p.b.Fake.Resize(videoBytes * 3 / 2)
			p.a.WantSyncFailure("docs")
		}, behind},
		"not yet due": {func(*fillingPlace) {}, behind},
		"source off":  {func(p *fillingPlace) { p.a.Halt() }, "nas-a could not be asked"},
	} {
		t.Run(name, func(t *testing.T) {
			withFillingPlace(t, stopWhenFull(), func(p *fillingPlace) {
				a, b, film := p.a, p.b, meshtest.Blob(1, videoBytes)
				a.Write("photos", map[string]string{"film": film})
				time.Sleep(time.Minute)
				a.WantSynced()
				a.Write("docs", map[string]string{"film": film})
				a.Check(a.Fake.RemoveFile("photos", "film"))
				time.Sleep(time.Minute)
				a.Check(a.API.Sync(a.Ctx(), control.SyncShares{Shares: []string{"photos"}}, func(control.Sync) error { return nil }))
				time.Sleep(time.Minute)
				c.after(p)

				deletion := control.DeleteSnapshots{Share: "photos@nas-a", Before: "latest", DryRun: true}
				change, err := b.DeleteSnapshots(b.Ctx(), deletion)
				b.Check(err)
				said := fmt.Sprint(phrase.Strings(change.Warnings))
				if !strings.Contains(said, c.want) || strings.Contains(said, "no other backup") != (c.want != "") {
					b.T.Errorf("the preview warns of %s, want %q", said, c.want)
				}
				if strings.Contains(said, "film") {
					b.T.Errorf("the holder learns the name of a live file: %s", said)
				}
			})
		})
	}
}
