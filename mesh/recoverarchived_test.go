package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestRecover_EndsAllWarningsDespiteAnArchivedTask(t *testing.T) {
	withTree(t, false, func(f *cluster, a, b, c *member) {
		a.deleteShares("photos/raw/2026")
		_, err := a.ArchiveTask(a.ctx(), control.TaskRequest{Task: "photos-raw-2026-nas-b"})
		a.check(err)
		time.Sleep(6 * time.Minute)
		a.halt()
		time.Sleep(time.Minute)
		b.replace("nas-a", c)
		b.restart()
		time.Sleep(time.Minute)
		c.check(c.recoverAll())
		time.Sleep(time.Minute)

		c.wantFile("photos/raw", "version", "/raw1")
		for _, m := range []*member{b, c} {
			if verdict := m.overview().Verdict; verdict.Level != "" {
				f.t.Errorf("%s says: %s", m.name, verdict.Text)
			}
		}
		b.wantReplicas("photos photos/raw photos/raw/2026")
	})
}
