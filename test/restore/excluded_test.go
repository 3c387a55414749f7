package restore

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/meshtest"
	"btrmesh/mesh/control"
)

func TestRestoreTask_LeadsToTheLastCopyOfAnExcludedPart(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Exclude: []string{"photos/raw", "photos/cache"}})
		a.NewShare("photos/cache", map[string]string{"three": "never copied"})
		time.Sleep(time.Minute)
		a.Write("photos", map[string]string{"one": "newer"})
		a.WantSynced()
		a.DeleteShares("photos/cache", "photos/raw", "photos")

		var last control.Operation
		a.Check(a.RestoreTask(a.Ctx(), control.RestoreTask{Task: "photos-nas-b", As: "back"}, func(o control.Operation) error {
			last = o
			return nil
		}))
		a.WantFile("back", "one", "newer")
		hint := regexp.MustCompile(`sudo btrmesh task restore (\S+) --as (\S+)`).FindStringSubmatch(last.Warning)
		if last.Error != nil || hint == nil || strings.Contains(last.Warning, "cache") {
			a.T.Fatalf("the restore ends with %v and the warning %q", last.Error, last.Warning)
		}
		a.Check(a.RestoreFromTask(control.RestoreTask{Task: hint[1], As: hint[2]}))
		a.WantFile(hint[2], "two", "good")
	})
}
