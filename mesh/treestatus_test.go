package mesh

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// hintsWith returns the hints in the status of m that contain text.
func (m *member) hintsWith(text string) []string {
	var hints []string
	for _, warning := range m.overview().Warnings {
		hints = append(hints, warning.Hints...)
	}
	return slices.DeleteFunc(hints, func(hint string) bool { return !strings.Contains(hint, text) })
}

func TestStatus_SuggestsOneReversalForAPromotedTree(t *testing.T) {
	withTree(t, true, func(f *cluster, a, b, _ *member) {
		a.handOver("photos-nas-b")
		b.promote("photos@nas-a")
		time.Sleep(time.Minute)
		for _, m := range []*member{a, b} {
			if got := m.hintsWith("replica reverse"); len(got) != 1 || !strings.Contains(got[0], "reverse photos@nas-a") {
				f.t.Errorf("%s suggests %q", m.name, got)
			}
		}
	})
}

func TestStatus_SaysThatACopyIsDamaged(t *testing.T) {
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(a, c)
		a.newTree()
		a.protectAll()
		a.editPolicy(control.SetPolicy{Copies: 2})
		time.Sleep(6 * time.Minute)
		b.rotPart("/raw/2026")
		b.verify(control.VerifyReplica{Replica: "photos/raw/2026@nas-a", Deep: true})
		time.Sleep(time.Minute)
		if got := a.protectionOf("photos/raw/2026").Reason; !strings.Contains(got, "the copy on nas-b is damaged") {
			f.t.Errorf("the reason is %q", got)
		}
		if all := fmt.Sprint(a.overview().Warnings, a.overview().Protection); strings.Contains(all, "no current copy yet") {
			f.t.Errorf("the status is %s", all)
		}
	})
}

func TestFailback_ReportsResumedTaskAndReadOnlyOldShare(t *testing.T) {
	withTree(t, true, func(f *cluster, a, b, _ *member) {
		a.grant(b)
		a.handOver("photos-nas-b")
		reverse := func(m *member, replica string, wantResumed bool) {
			m.promote(replica)
			made, err := m.ReverseReplica(m.ctx(), control.ReverseReplica{Replica: replica, EverySeconds: 300})
			m.check(err)
			if made.Resumed != wantResumed {
				f.t.Errorf("%s is resumed: %t, want %t", made.Task.Name, made.Resumed, wantResumed)
			}
		}
		reverse(b, "photos@nas-a", false)
		time.Sleep(time.Minute)
		b.handOver("photos-nas-a")
		a.move("photos", "photos.old")
		reverse(a, "photos@nas-b", true)
		time.Sleep(6 * time.Minute)
		const old = "/fake/tank/photos.old"
		want := "when you no longer need it: sudo btrfs property set -ts " + old + " ro false && " +
			"sudo btrfs property set -ts " + old + "/raw ro false && " +
			"sudo btrfs subvolume delete " + old + "/raw/2026 " + old + "/raw " + old
		if got := a.hintsWith("subvolume delete"); !slices.Equal(got, []string{want}) {
			f.t.Errorf("the hints are %q, want %q", got, want)
		}
		a.deleteShares("photos.old/raw/2026", "photos.old/raw", "photos.old")
		if got := a.hintsWith("subvolume delete"); len(got) > 0 {
			f.t.Errorf("the hints are %q after the deletion", got)
		}
	})
}

func TestSnapshotCreate_IncludesNestedSubvolumes(t *testing.T) {
	for name, byPolicy := range map[string]bool{"policy": true, "tasks": false} {
		for _, changed := range [][]string{treeShares, {"/raw/2026"}} {
			t.Run(fmt.Sprint(name, len(changed)), func(t *testing.T) {
				withTree(t, byPolicy, func(_ *cluster, a, _, _ *member) {
					for _, share := range changed {
						a.write("photos"+share, map[string]string{"new": "wanted"})
					}
					made, err := a.CreateSnapshot(a.ctx(), control.CreateSnapshot{Share: "photos", Pin: true})
					a.check(err)
					a.write("photos/raw/2026", map[string]string{"new": "later"})
					time.Sleep(21 * time.Minute)
					a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", Snapshot: made.Snapshots[0], As: "copy"}))
					a.wantFile("copy/raw/2026", "new", "wanted")
				})
			})
		}
	}
}
