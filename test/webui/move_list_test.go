package webui

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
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

func TestWeb_FailoverOffersARenamedShareByItsReplica(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, _, b *meshtest.Member) {
		_, err := b.TakeOverAs("photos", "pictures")
		b.Check(err)
		page := b.Browse().Get("/?do=failover&from=nas-a").Body.String()
		var offered []string
		for _, box := range regexp.MustCompile(`name="shares" value="([^"]+)"`).FindAllStringSubmatch(page, -1) {
			offered = append(offered, box[1])
		}
		if done, err := b.TakeOver(control.TakeOver{From: "nas-a", Shares: offered}); err != nil || len(done.Shares) != 2 {
			b.T.Errorf("the failover of %q did %+v, %v", offered, done.Shares, err)
		}
	})
}
