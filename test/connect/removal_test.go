package connect

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// removalTimeout is the time allowed for a removal to reach all connected members.
const removalTimeout = 5 * time.Second

//test:full
func TestRemove_PropagatesToAllMembers(t *testing.T) {
	for by := range 4 {
		t.Run(fmt.Sprintf("nas-%c", 'a'+by), func(t *testing.T) {
			meshtest.WithMesh(t, 5, func(f *meshtest.Cluster) {
				gone, rest := f.Nodes[4], f.Nodes[:4]
				rest[by].Remove(gone)
				f.WantMembers(removalTimeout, rest, rest...)
				wantRemovalWarning(gone, 20*time.Second, rest[by])
				for _, m := range rest {
					if m.StateOf(gone) != control.Removed {
						f.T.Errorf("nas-e is %s for %s", m.StateOf(gone), m.Name)
					}
				}
			})
		})
	}
}

// wantRemovalWarning waits until m warns of its own removal, with the issuer and the date.
func wantRemovalWarning(m *meshtest.Member, timeout time.Duration, by *meshtest.Member) {
	m.T.Helper()
	words := fmt.Sprintf("removed from the mesh by %s on %s", by.Name, by.Now().Format(time.DateOnly))
	m.Cluster.Eventually(timeout, m.Name+" warns: "+words, func() bool {
		return slices.ContainsFunc(m.Overview().Warnings, func(w control.Condition) bool {
			return w.Level == control.Critical && strings.Contains(w.Text.String(), words)
		})
	})
}

//test:full
//test:race
func TestRemove_FailsRunOnBothSides(t *testing.T) {
	for i, name := range []string{"source", "target"} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithMesh(t, 3, func(f *meshtest.Cluster) {
				t := f.T
				a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
				meshtest.Allow(t, b, control.AllowPool{Appliance: "nas-a"})
				a.NewBigShare("photos")
				a.Volume.Slow(64 << 10) // half a minute
				task := a.Add("photos", b, 86400)
				time.Sleep(5 * time.Second)
				cut := time.Now()
				c.Remove(f.Nodes[i])
				f.Eventually(removalTimeout, "the run ends on both sides", func() bool {
					return a.Run(state.Send, task, 1).State.Final() && b.Run(state.Receive, task, 1).State.Final()
				})
				here, there := a.Run(state.Send, task, 1), b.Run(state.Receive, task, 1)
				if here.State != state.Failed || there.State != state.Failed {
					t.Errorf("the run is %s on the source, %s on the target", here.State, there.State)
				}
				// The slow pool delays the other side.
				if first := min(here.Ended.Sub(cut), there.Ended.Sub(cut)); first > time.Second {
					t.Errorf("the run ended after %s", first)
				}
				a.WantFailure(task, problem.CodePeerRemoved, "")
				if _, err := a.RunTask(a.Ctx(), control.RunTask{Task: task}); i == 1 {
					meshtest.WantCode(t, err, problem.CodePeerRemoved)
				}
				if there.Code != problem.CodePeerRemoved {
					t.Errorf("the target recorded %s: %s", there.Code, runs.ReasonOf(there))
				}
				if got := len(b.Committed(a, "photos")); got != 0 {
					t.Errorf("%d snapshots in the replica", got)
				}
			})
		})
	}
}

//test:full
func TestRemove_PropagatesAfterPartition(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 6, func(f *meshtest.Cluster) {
		near, far, gone := f.Nodes[:2], f.Nodes[2:5], f.Nodes[5]
		f.Partition(near, far)
		near[0].Remove(gone)
		f.WantMembers(removalTimeout, near, f.Except(gone)...)
		time.Sleep(time.Minute)
		f.WantMembers(0, far, f.Nodes...)
		f.DropPackets(nil)
		f.WantMembers(time.Minute, far, f.Except(gone)...)
		wantRemovalWarning(gone, time.Minute, near[0])
	})
}

//test:full
func TestRemove_ReturningMemberRefusesRemovedPeer(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 5, func(f *meshtest.Cluster) {
		t := f.T
		away, gone := f.Nodes[2], f.Nodes[4]
		meshtest.Allow(t, away, control.AllowPool{Appliance: gone.Name})
		gone.NewShare("photos", map[string]string{"one": "1"})
		task := gone.Add("photos", away, 60)
		time.Sleep(5 * time.Second)
		away.Halt()
		f.Nodes[1].Remove(gone)
		gone.Write("photos", map[string]string{"one": "changed"})
		time.Sleep(10 * time.Minute)
		away.Start()
		f.WantMembers(removalTimeout, []*meshtest.Member{away}, f.Except(gone)...)
		time.Sleep(5 * time.Minute)
		if got := len(away.Committed(gone, "photos")); got != 1 {
			t.Errorf("%d snapshots in the replica: the removed one still writes: %q", got, gone.RunLog(task))
		}
	})
}

func TestRemove_SurvivesRestart(t *testing.T) {
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		gone, rest := f.Nodes[3], f.Nodes[:3]
		rest[1].Remove(gone)
		f.WantMembers(removalTimeout, rest, rest...)
		for _, m := range f.Nodes {
			m.Halt()
		}
		for _, m := range f.Nodes {
			m.Start()
		}
		f.WantMembers(0, rest, rest...)
		f.WantSeen(time.Minute, control.Online, rest, rest)
		f.WantMembers(0, rest, rest...)
		wantRemovalWarning(gone, 20*time.Second, rest[1])
	})
}

//test:full
func TestRemove_OfflineApplianceIsNotifiedOnReturn(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		gone, rest := f.Nodes[3], f.Nodes[:3]
		gone.Halt()
		rest[1].Remove(gone)
		f.WantMembers(removalTimeout, rest, rest...)
		time.Sleep(time.Hour)
		gone.Start()
		wantRemovalWarning(gone, 30*time.Second, rest[1])
	})
}

func TestRemove_RejoinRequiresNewKey(t *testing.T) {
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		t := f.T
		a, gone, rest := f.Nodes[0], f.Nodes[3], f.Nodes[:3]
		a.Remove(gone)
		f.WantMembers(removalTimeout, rest, rest...)
		for _, m := range rest {
			code, _ := m.NewInvite(control.CreateInvite{})
			_, err := gone.JoinVia(code, m)
			meshtest.WantCode(t, err, problem.CodePeerRemoved)
			if err != nil && !strings.Contains(err.Error(), "removed from the mesh by nas-a on 2000-01-01") {
				t.Errorf("error is %v", err)
			}
		}
		f.WantMembers(0, rest, rest...)
		resetIdentity(gone)
		rest[1].Admit(gone)
		f.WantMembers(2*time.Second, f.Nodes, f.Nodes...)
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
	})
}

// resetIdentity restarts the node with a new key and nothing else.
func resetIdentity(m *meshtest.Member) {
	m.T.Helper()
	m.Halt()
	m.Identity = m.Cluster.NewIdentity()
	m.LoseState()
}

//test:full
func TestRemove_KeepsAdmittedMembersByDefault(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 7, func(f *meshtest.Cluster) { // nas-b admitted nas-d and nas-e; nas-c admitted nas-f and nas-g
		t := f.T
		a, b, d := f.Nodes[0], f.Nodes[1], f.Nodes[3]
		change := a.RemoveAs(control.RemoveAppliance{Appliance: "nas-b", Lost: true, Also: []string{"nas-d"}})
		if !slices.Equal(change.Also, []string{"nas-d"}) || !slices.Equal(change.Stay, []string{"nas-e"}) {
			t.Errorf("removed: %+v", change)
		}
		rest := f.Except(b, d)
		f.WantMembers(removalTimeout, rest, rest...)
		for _, m := range rest {
			for _, gone := range []*meshtest.Member{b, d} {
				if r, ok := m.Revocation(gone); !ok || r.Reason != certs.Lost || len(r.By) != 1 ||
					r.By[0] != a.Identity.ID() {
					t.Errorf("%s knows of %s: %+v", m.Name, gone.Name, r)
				}
			}
		}
		f.WantSeen(10*time.Second, control.Online, rest, rest)
		_, err := a.RemoveAppliance(a.Ctx(), control.RemoveAppliance{Appliance: "nas-c", Also: []string{"nas-e"}})
		meshtest.WantCode(t, err, problem.CodeNotAdmitted)
	})
}

func TestRemove_Founder(t *testing.T) {
	meshtest.WithMesh(t, 5, func(f *meshtest.Cluster) {
		founder, rest := f.Nodes[0], f.Nodes[1:]
		rest[3].Remove(founder)
		f.WantMembers(removalTimeout, rest, rest...)
		wantRemovalWarning(founder, 20*time.Second, rest[3])
		resetIdentity(founder)
		rest[1].Admit(founder)
		f.WantMembers(2*time.Second, f.Nodes, f.Nodes...)
	})
}

func TestLeave_PropagatesToAllMembers(t *testing.T) {
	meshtest.WithMesh(t, 5, func(f *meshtest.Cluster) {
		t := f.T
		b, rest := f.Nodes[1], f.Except(f.Nodes[1])
		if change := b.RemoveAs(control.RemoveAppliance{Appliance: "nas-b"}); !change.Self {
			t.Errorf("removed: %+v", change)
		}
		f.WantMembers(removalTimeout, rest, rest...)
		if r, _ := rest[0].Revocation(b); r.Reason != certs.Left {
			t.Errorf("nas-a knows of nas-b: %+v", r)
		}
	})
}

//test:full
func TestRemove_MutualRemovalRemovesBoth(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 6, func(f *meshtest.Cluster) {
		a, b := f.Nodes[1], f.Nodes[2]
		f.Partition([]*meshtest.Member{a, f.Nodes[0], f.Nodes[4]}, []*meshtest.Member{b, f.Nodes[3], f.Nodes[5]})
		time.Sleep(30 * time.Second)
		a.Remove(b)
		b.Remove(a)
		time.Sleep(time.Minute)
		f.DropPackets(nil)
		rest := f.Except(a, b)
		f.WantMembers(time.Minute, rest, rest...)
		wantRemovalWarning(a, time.Minute, b)
		wantRemovalWarning(b, time.Minute, a)
	})
}

//test:full
func TestKeepAppliance_ReplicationContinues(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		t := f.T
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.Allow(t, b, control.AllowPool{Appliance: "nas-c"})
		c.NewShare("photos", map[string]string{"one": "1"})
		task := c.Add("photos", b, 60)
		time.Sleep(5 * time.Second)
		a.Remove(c)
		f.WantMembers(removalTimeout, f.Except(c), f.Except(c)...)
		c.Write("photos", map[string]string{"one": "changed"})
		time.Sleep(2 * time.Minute)
		c.WantFailure(task, problem.CodePeerRemoved, "")
		b.Keep(c)
		f.WantMembers(0, []*meshtest.Member{b}, f.Nodes...)
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(c, "photos")
		f.WantMembers(0, []*meshtest.Member{a, f.Nodes[3]}, f.Except(c)...)
		if r, _ := b.Revocation(c); !r.Kept {
			t.Errorf("nas-b shows of nas-c: %+v", r)
		}
		b.Restart()
		c.Write("photos", map[string]string{"one": "changed again"})
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(c, "photos")
	})
}

//test:full
func TestRemove_LeavesTheLocalCopiesOfTheRemovedAppliance(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.WantSynced()
		a.Halt()
		b.RemoveFromMesh(a)
		a.Start()
		time.Sleep(time.Minute)
		b.Keep(a)
		time.Sleep(2 * time.Minute)
		a.Write("photos", map[string]string{"one": "changed"})
		a.WantSynced()
	})
}

// A removed appliance is kept after another member has taken its name.
func TestRemove_RejectsAmbiguousName(t *testing.T) {
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		t := f.T
		a, old, next := f.Nodes[0], f.Nodes[2], f.Nodes[3]
		a.Remove(old)
		f.WantMembers(removalTimeout, f.Except(old), f.Except(old)...)
		if _, err := next.RenameAppliance(next.Ctx(), control.RenameAppliance{Name: "nas-c"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		a.Keep(old)
		_, err := a.RemoveAppliance(a.Ctx(), control.RemoveAppliance{Appliance: "nas-c"})
		meshtest.WantCode(t, err, problem.CodeAmbiguous)
	})
}
