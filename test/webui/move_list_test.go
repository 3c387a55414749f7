package webui

import (
	"strings"
	"testing"
	"time"

	"btrmesh/test/support/meshtest"
)

func TestFailoverForm_ListsEachShareOnce(t *testing.T) {
	meshtest.WithQuickStart(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
		a.Crash()
		time.Sleep(time.Minute)
		page := b.Browse().Get("/?do=failover&from=nas-a").Body.String()
		open, folded, _ := strings.Cut(page, "<details><summary>Sources and sizes")
		if strings.Count(open, ">docs<") != 1 || !strings.Contains(folded, ">photos/raw<") {
			f.T.Errorf("the form says %s", meshtest.Text(f.T, page))
		}
	})
}
