package failover

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"btrmesh/internal/meshtest"
	"btrmesh/mesh/control"
)

func TestRollback_AfterAFailbackNamesTheGoodStateOnTheStandIn(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Write("photos", meshtest.NumberedFiles(0, 100, "good"))
		time.Sleep(6 * time.Minute)
		a.Crash()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		b.Write("photos", map[string]string{"work": "good"})
		b.Write("photos/raw", map[string]string{"work": "good"})
		time.Sleep(11 * time.Minute)
		b.Write("photos", meshtest.NumberedFiles(0, 100, "encrypted"))
		b.Write("photos", map[string]string{"work": "encrypted"})
		time.Sleep(11 * time.Minute)
		a.Start()
		time.Sleep(time.Minute)
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		time.Sleep(6 * time.Minute)

		hint := regexp.MustCompile(`on nas-b: sudo btrmesh task restore (\S+) --snapshot (\S+) --as ([\w.-]+)`)
		for _, isDry := range []bool{true, false} {
			request := control.Rollback{BeforeAlarm: true}
			request.DryRun = isDry
			warnings := fmt.Sprint(a.Succeeds(a.TryRollback(request)).Warnings)
			words := hint.FindStringSubmatch(warnings)
			if words == nil {
				a.T.Fatalf("the warnings %s do not name the snapshot on nas-b", warnings)
			}
			if !isDry {
				b.Check(b.RestoreFromTask(control.RestoreTask{Task: words[1], Snapshot: words[2], As: words[3]}))
				b.WantFile(words[3], "work", "good")
				b.WantFile(words[3]+"/raw", "work", "good")
			}
		}
	})
}
