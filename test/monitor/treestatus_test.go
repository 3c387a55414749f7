package monitor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestStatus_SuggestsOneReversalForAPromotedTree(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, _ *meshtest.Member) {
		a.MustHandOver("photos-nas-b")
		b.Promote("photos@nas-a")
		time.Sleep(time.Minute)
		for _, m := range []*meshtest.Member{a, b} {
			if got := m.HintsWith("btrmesh failover"); len(got) != 1 || !strings.Contains(got[0], "failover photos --from nas-a") {
				f.T.Errorf("%s suggests %q", m.Name, got)
			}
		}
	})
}

func TestStatus_SaysThatACopyIsDamaged(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(a, c)
		a.NewTree()
		a.ProtectAll()
		a.MustEditPolicy(control.SetPolicy{Copies: 2})
		f.Advance(6 * time.Minute)
		rotPart(b, "/raw/2026")
		b.VerifyOne(control.Verify{Share: "photos/raw/2026@nas-a"})
		time.Sleep(time.Minute)
		if got := a.ProtectionOf("photos/raw/2026").Reason; !strings.Contains(got.String(), "the copy on nas-b is damaged") {
			f.T.Errorf("the reason is %q", got)
		}
		if all := fmt.Sprint(a.Overview().Warnings, a.Overview().Protection); strings.Contains(all, "no current copy yet") {
			f.T.Errorf("the status is %s", all)
		}
	})
}

//test:full
func TestFailback_ReportsResumedTaskAndReadOnlyOldShare(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, _ *meshtest.Member) {
		a.Grant(b)
		a.MustHandOver("photos-nas-b")
		reverse := func(m *meshtest.Member, replica string, wantResumed bool) {
			before := len(m.Recorded().Tasks)
			m.Promote(replica)
			made := m.FailOver(replica)
			if isResumed := len(m.Recorded().Tasks) == before; isResumed != wantResumed {
				f.T.Errorf("%s is resumed: %t, want %t", made.Name, isResumed, wantResumed)
			}
		}
		reverse(b, "photos@nas-a", false)
		time.Sleep(time.Minute)
		b.MustHandOver("photos-nas-a")
		a.Move("photos", "photos.old")
		reverse(a, "photos@nas-b", true)
	})
}

//test:full
func TestSnapshotCreate_IncludesNestedSubvolumes(t *testing.T) {
	for name, byPolicy := range map[string]bool{"policy": true, "tasks": false} {
		for _, changed := range [][]string{meshtest.TreeShares, {"/raw/2026"}} {
			t.Run(fmt.Sprint(name, len(changed)), func(t *testing.T) {
				meshtest.WithTree(t, byPolicy, func(_ *meshtest.Cluster, a, _, _ *meshtest.Member) {
					for _, share := range changed {
						a.Write("photos"+share, map[string]string{"new": "wanted"})
					}
					made, err := a.CreateSnapshot(a.Ctx(), control.CreateSnapshot{Share: "photos", Pin: true})
					a.Check(err)
					a.Write("photos/raw/2026", map[string]string{"new": "later"})
					time.Sleep(21 * time.Minute)
					a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", At: made.Snapshots[0], As: "copy"}))
					a.WantFile("copy/raw/2026", "new", "wanted")
				})
			})
		}
	}
}
