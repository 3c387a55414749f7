package monitor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

func wantAllShares(m *meshtest.Member, name string, want ...string) control.Status {
	m.T.Helper()
	st, err := m.Status(m.Ctx(), control.StatusRequest{Appliance: name})
	m.Check(err)
	var got []string
	for _, p := range st.AllShares() {
		got = append(got, p.Share+"@"+p.Appliance+" "+p.State)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		m.T.Errorf("status %q on %s has %q, want %q", name, m.Name, got, want)
	}
	return st
}

func TestStatus_ShowsUnprotectedSharesOfAllMembers(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(a, c)
		for _, name := range []string{"photos", "photos/cache", "docs"} {
			a.NewShare(name, map[string]string{"one": "1"})
		}
		c.NewShare("music", map[string]string{"one": "1"})
		_, err := a.AddPolicy(a.Ctx(), control.SetPolicy{
			Name: "pictures", Shares: []string{"photos"}, Exclude: []string{"photos/cache"}, Copies: 1,
			Set: task.Patch{EverySeconds: new(int64(3600))},
		})
		a.Check(err)
		time.Sleep(time.Minute)

		all := []string{"docs@nas-a unprotected", "music@nas-c unprotected", "photos/cache@nas-a left_out", "photos@nas-a safe"}
		for _, m := range f.Nodes {
			wantAllShares(m, "", all...)
		}
		st := wantAllShares(b, "nas-a", all...)
		if got := say.Members(st); got != "nas-a, 1 of 3 appliances, is online" {
			f.T.Errorf("status nas-a counts %q", got)
		}
		if got := say.UnprotectedElsewhere(st); !slices.Equal(got, []string{"not replicated on other appliances: docs@nas-a, music@nas-c"}) {
			f.T.Errorf("status nas-a says %q", got)
		}
		wantAllShares(b, "docs@nas-a", "docs@nas-a unprotected")
		page := b.Browse().Get("/").Body.String()
		if strings.Count(page, "Not protected") != 2 || !strings.Contains(page, "Left out") || strings.Contains(page, "Protect docs") {
			f.T.Errorf("the overview of nas-b lacks the unprotected shares, or offers to protect one:\n%s", page)
		}

		a.Halt()
		time.Sleep(90 * time.Second)
		wantAllShares(b, "", all...)
		b.WantMention("so its share photos is unavailable")
		if len(b.HintsWith("failover")) == 0 {
			f.T.Errorf("no hint says how to fail over: %+v", b.Overview().Warnings)
		}
	})
}
