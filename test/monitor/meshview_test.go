package monitor

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withRing runs test on a mesh of n nodes that replicate to each other in a ring.
func withRing(t *testing.T, n int, test func(f *meshtest.Cluster)) {
	t.Helper()
	meshtest.WithMesh(t, n, func(f *meshtest.Cluster) {
		for i, m := range f.Nodes {
			next := f.Nodes[(i+1)%n]
			meshtest.Allow(t, next, control.AllowPool{Appliance: m.Name})
			m.NewShare("photos", map[string]string{"one": m.Name})
			m.Add("photos", next, 3600)
		}
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
		time.Sleep(5 * time.Second)
		test(f)
	})
}

// poolsShown returns the pools in st as sorted "appliance:pool" strings. Stale entries include their
// age.
func poolsShown(st control.Status) []string {
	var list []string
	for _, p := range st.Pools {
		list = append(list, p.Appliance+":"+p.Name+age(p.AsOf))
	}
	slices.Sort(list)
	return list
}

// tasksShown is like poolsShown for the tasks of other appliances.
func tasksShown(st control.Status) []string {
	var list []string
	for _, t := range st.MeshTasks {
		list = append(list, t.Appliance+":"+t.Name+age(t.AsOf))
	}
	slices.Sort(list)
	return list
}

func age(asOf time.Time) string {
	if asOf.IsZero() {
		return ""
	}
	return fmt.Sprintf(" %s ago", time.Since(asOf).Round(time.Second))
}

func TestStatus_ShowsWholeMesh(t *testing.T) {
	withRing(t, 4, func(f *meshtest.Cluster) {
		t := f.T
		for _, m := range f.Nodes {
			st := m.Overview()
			if got, want := poolsShown(st), []string{
				"nas-a:tank", "nas-b:tank", "nas-c:tank", "nas-d:tank",
			}; !slices.Equal(got, want) {
				t.Errorf("%s shows the pools %q", m.Name, got)
			}
			if got := len(st.Send) + len(tasksShown(st)); got != 4 {
				t.Errorf("%s shows %d tasks: %q", m.Name, got, tasksShown(st))
			}
			runs, err := m.API.History(m.Ctx(), control.HistoryRequest{All: true})
			if err != nil || len(runs) != 8 { // each run from both sides
				t.Errorf("%s shows %d runs, %v", m.Name, len(runs), err)
			}
		}
	})
}

//test:full
func TestStatus_UsesCacheForUnresponsivePeer(t *testing.T) {
	withRing(t, 4, func(f *meshtest.Cluster) {
		t := f.T
		a, silent := f.Nodes[0], f.Nodes[1]
		const viewAge = time.Second // how long an answer is cached
		a.Overview()
		for _, after := range []time.Duration{viewAge, time.Minute} {
			f.Silence(silent, true)
			time.Sleep(after)
			asked := time.Now()
			st := a.Overview()
			took := time.Since(asked)
			if took > 2*time.Second {
				t.Errorf("status took %s", took)
			}
			want := []string{
				"nas-a:tank", "nas-b:tank" + fmt.Sprintf(" %s ago", (after+took).Round(time.Second)), "nas-c:tank",
				"nas-d:tank",
			}
			if got := poolsShown(st); !slices.Equal(got, want) {
				t.Errorf("after %s the pools are %q, want %q", after, got, want)
			}
			if got := tasksShown(st); len(got) != 3 || !strings.HasPrefix(got[0], "nas-b:photos-nas-c ") {
				t.Errorf("after %s the tasks are %q", after, got)
			}
			f.Silence(silent, false)
			f.WantSeen(meshtest.RecoveryTimeout, control.Online, f.Nodes, f.Nodes)
			a.Overview()
		}
	})
}

func TestShares_PaginatesLargeAnswer(t *testing.T) {
	const many = 800 // about 200 KiB
	meshtest.WithMesh(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		for i := range many {
			b.NewShare(fmt.Sprintf("share-%04d", i), nil)
		}
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
		list, err := a.Shares(a.Ctx(), control.Where{All: true})
		if err != nil || len(list) != many {
			t.Fatalf("%d shares, %v", len(list), err)
		}
		for i, s := range list {
			if want := fmt.Sprintf("share-%04d", i); s.Name != want || s.Appliance != "nas-b" {
				t.Fatalf("share %d is %s of %s", i, s.Name, s.Appliance)
			}
		}
	})
}
