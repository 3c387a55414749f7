package mesh

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// removalTimeout is the time allowed for a removal to reach all connected members.
const removalTimeout = 5 * time.Second

func TestRemove_PropagatesToAllMembers(t *testing.T) {
	for by := range 4 {
		t.Run(fmt.Sprintf("nas-%c", 'a'+by), func(t *testing.T) {
			withMesh(t, 5, func(f *cluster) {
				gone, rest := f.nodes[4], f.nodes[:4]
				rest[by].remove(gone)
				f.wantMembers(removalTimeout, rest, rest...)
				gone.wantRemovalWarning(20*time.Second, rest[by])
				for _, m := range rest {
					if m.stateOf(gone) != control.Removed {
						f.t.Errorf("nas-e is %s for %s", m.stateOf(gone), m.name)
					}
				}
			})
		})
	}
}

// wantRemovalWarning waits until m warns of its own removal, with the issuer and the date.
func (m *member) wantRemovalWarning(timeout time.Duration, by *member) {
	m.t.Helper()
	words := fmt.Sprintf("removed from the mesh by %s on %s", by.name, by.now().Format(time.DateOnly))
	m.cluster.eventually(timeout, m.name+" warns: "+words, func() bool {
		return slices.ContainsFunc(m.overview().Warnings, func(w control.Condition) bool {
			return w.Level == control.Critical && strings.Contains(w.Text, words)
		})
	})
}

func TestRemove_FailsRunOnBothSides(t *testing.T) {
	for i, name := range []string{"source", "target"} {
		t.Run(name, func(t *testing.T) {
			withMesh(t, 3, func(f *cluster) {
				t := f.t
				a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
				allow(t, b, control.AllowPool{Appliance: "nas-a"})
				a.newBigShare("photos")
				a.volume.slow(64 << 10) // half a minute
				task := a.add("photos", b, 86400)
				time.Sleep(5 * time.Second)
				cut := time.Now()
				c.remove(f.nodes[i])
				f.eventually(removalTimeout, "the run ends on both sides", func() bool {
					return a.run(state.Send, task, 1).State.Final() && b.run(state.Receive, task, 1).State.Final()
				})
				here, there := a.run(state.Send, task, 1), b.run(state.Receive, task, 1)
				if here.State != state.Failed || there.State != state.Failed {
					t.Errorf("the run is %s on the source, %s on the target", here.State, there.State)
				}
				// The slow pool delays the other side.
				if first := min(here.Ended.Sub(cut), there.Ended.Sub(cut)); first > time.Second {
					t.Errorf("the run ended after %s", first)
				}
				a.wantFailure(task, control.CodePeerRemoved, "")
				if _, err := a.RunTask(a.ctx(), control.RunTask{Task: task}); i == 1 {
					wantCode(t, err, control.CodePeerRemoved)
				}
				if there.Code != control.CodePeerRemoved {
					t.Errorf("the target recorded %s: %s", there.Code, runs.ReasonOf(there))
				}
				if got := len(b.committed(a, "photos")); got != 0 {
					t.Errorf("%d snapshots in the replica", got)
				}
			})
		})
	}
}

func TestRemove_PropagatesAfterPartition(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 6, func(f *cluster) {
		near, far, gone := f.nodes[:2], f.nodes[2:5], f.nodes[5]
		f.partition(near, far)
		near[0].remove(gone)
		f.wantMembers(removalTimeout, near, f.except(gone)...)
		time.Sleep(time.Minute)
		f.wantMembers(0, far, f.nodes...)
		f.dropPackets(nil)
		f.wantMembers(time.Minute, far, f.except(gone)...)
		gone.wantRemovalWarning(time.Minute, near[0])
	})
}

func TestRemove_ReturningMemberRefusesRemovedPeer(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 5, func(f *cluster) {
		t := f.t
		away, gone := f.nodes[2], f.nodes[4]
		allow(t, away, control.AllowPool{Appliance: gone.name})
		gone.newShare("photos", map[string]string{"one": "1"})
		task := gone.add("photos", away, 60)
		time.Sleep(5 * time.Second)
		away.halt()
		f.nodes[1].remove(gone)
		gone.write("photos", map[string]string{"one": "changed"})
		time.Sleep(10 * time.Minute)
		away.start()
		f.wantMembers(removalTimeout, []*member{away}, f.except(gone)...)
		time.Sleep(5 * time.Minute)
		if got := len(away.committed(gone, "photos")); got != 1 {
			t.Errorf("%d snapshots in the replica: the removed one still writes: %q", got, gone.history(task))
		}
	})
}

func TestRemove_SurvivesRestart(t *testing.T) {
	withMesh(t, 4, func(f *cluster) {
		gone, rest := f.nodes[3], f.nodes[:3]
		rest[1].remove(gone)
		f.wantMembers(removalTimeout, rest, rest...)
		for _, m := range f.nodes {
			m.halt()
		}
		for _, m := range f.nodes {
			m.start()
		}
		f.wantMembers(0, rest, rest...)
		f.wantSeen(time.Minute, control.Online, rest, rest)
		f.wantMembers(0, rest, rest...)
		gone.wantRemovalWarning(20*time.Second, rest[1])
	})
}

func TestRemove_OfflineApplianceIsNotifiedOnReturn(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 4, func(f *cluster) {
		gone, rest := f.nodes[3], f.nodes[:3]
		gone.halt()
		rest[1].remove(gone)
		f.wantMembers(removalTimeout, rest, rest...)
		time.Sleep(time.Hour)
		gone.start()
		gone.wantRemovalWarning(30*time.Second, rest[1])
	})
}

func TestRemove_RejoinRequiresNewKey(t *testing.T) {
	withMesh(t, 4, func(f *cluster) {
		t := f.t
		a, gone, rest := f.nodes[0], f.nodes[3], f.nodes[:3]
		a.remove(gone)
		f.wantMembers(removalTimeout, rest, rest...)
		for _, m := range rest {
			code, _ := m.newInvite(control.CreateInvite{})
			_, err := gone.joinVia(code, m)
			wantCode(t, err, control.CodePeerRemoved)
			if err != nil && !strings.Contains(err.Error(), "removed from the mesh by nas-a on 2000-01-01") {
				t.Errorf("error is %v", err)
			}
		}
		f.wantMembers(0, rest, rest...)
		gone.resetIdentity()
		rest[1].admit(gone)
		f.wantMembers(2*time.Second, f.nodes, f.nodes...)
		f.wantSeen(10*time.Second, control.Online, f.nodes, f.nodes)
	})
}

// resetIdentity restarts the node with a new key and nothing else.
func (m *member) resetIdentity() {
	m.t.Helper()
	m.halt()
	id, err := certs.CreateIdentity(m.t.TempDir() + "/" + keyName)
	if err != nil {
		m.t.Fatal(err)
	}
	m.identity = id
	m.loseState()
}

func TestRemove_KeepsAdmittedMembersByDefault(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 7, func(f *cluster) { // nas-b admitted nas-d and nas-e; nas-c admitted nas-f and nas-g
		t := f.t
		a, b, d := f.nodes[0], f.nodes[1], f.nodes[3]
		change := a.removeAs(control.RemoveAppliance{Appliance: "nas-b", Lost: true, Also: []string{"nas-d"}})
		if !slices.Equal(change.Also, []string{"nas-d"}) || !slices.Equal(change.Stay, []string{"nas-e"}) {
			t.Errorf("removed: %+v", change)
		}
		rest := f.except(b, d)
		f.wantMembers(removalTimeout, rest, rest...)
		for _, m := range rest {
			for _, gone := range []*member{b, d} {
				if r, ok := m.revocation(gone); !ok || r.Reason != certs.Lost || len(r.By) != 1 ||
					r.By[0] != a.identity.ID() {
					t.Errorf("%s knows of %s: %+v", m.name, gone.name, r)
				}
			}
		}
		f.wantSeen(10*time.Second, control.Online, rest, rest)
		_, err := a.RemoveAppliance(a.ctx(), control.RemoveAppliance{Appliance: "nas-c", Also: []string{"nas-e"}})
		wantCode(t, err, control.CodeNotAdmitted)
	})
}

func TestRemove_Founder(t *testing.T) {
	withMesh(t, 5, func(f *cluster) {
		founder, rest := f.nodes[0], f.nodes[1:]
		rest[3].remove(founder)
		f.wantMembers(removalTimeout, rest, rest...)
		founder.wantRemovalWarning(20*time.Second, rest[3])
		founder.resetIdentity()
		rest[1].admit(founder)
		f.wantMembers(2*time.Second, f.nodes, f.nodes...)
	})
}

func TestLeave_PropagatesToAllMembers(t *testing.T) {
	withMesh(t, 5, func(f *cluster) {
		t := f.t
		b, rest := f.nodes[1], f.except(f.nodes[1])
		if change := b.removeAs(control.RemoveAppliance{Appliance: "nas-b"}); !change.Self {
			t.Errorf("removed: %+v", change)
		}
		f.wantMembers(removalTimeout, rest, rest...)
		if r, _ := rest[0].revocation(b); r.Reason != certs.Left {
			t.Errorf("nas-a knows of nas-b: %+v", r)
		}
	})
}

func TestRemove_MutualRemovalRemovesBoth(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 6, func(f *cluster) {
		a, b := f.nodes[1], f.nodes[2]
		f.partition([]*member{a, f.nodes[0], f.nodes[4]}, []*member{b, f.nodes[3], f.nodes[5]})
		time.Sleep(30 * time.Second)
		a.remove(b)
		b.remove(a)
		time.Sleep(time.Minute)
		f.dropPackets(nil)
		rest := f.except(a, b)
		f.wantMembers(time.Minute, rest, rest...)
		a.wantRemovalWarning(time.Minute, b)
		b.wantRemovalWarning(time.Minute, a)
	})
}

func TestKeepAppliance_ReplicationContinues(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 4, func(f *cluster) {
		t := f.t
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		allow(t, b, control.AllowPool{Appliance: "nas-c"})
		c.newShare("photos", map[string]string{"one": "1"})
		task := c.add("photos", b, 60)
		time.Sleep(5 * time.Second)
		a.remove(c)
		f.wantMembers(removalTimeout, f.except(c), f.except(c)...)
		c.write("photos", map[string]string{"one": "changed"})
		time.Sleep(2 * time.Minute)
		c.wantFailure(task, control.CodePeerRemoved, "")
		b.keep(c)
		f.wantMembers(0, []*member{b}, f.nodes...)
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(c, "photos")
		f.wantMembers(0, []*member{a, f.nodes[3]}, f.except(c)...)
		if r, _ := b.revocation(c); !r.Kept {
			t.Errorf("nas-b shows of nas-c: %+v", r)
		}
		b.restart()
		c.write("photos", map[string]string{"one": "changed again"})
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(c, "photos")
	})
}

// A removed appliance is kept after another member has taken its name.
func TestRemove_RejectsAmbiguousName(t *testing.T) {
	withMesh(t, 4, func(f *cluster) {
		t := f.t
		a, old, next := f.nodes[0], f.nodes[2], f.nodes[3]
		a.remove(old)
		f.wantMembers(removalTimeout, f.except(old), f.except(old)...)
		if _, err := next.RenameAppliance(next.ctx(), control.RenameAppliance{Name: "nas-c"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		a.keep(old)
		_, err := a.RemoveAppliance(a.ctx(), control.RemoveAppliance{Appliance: "nas-c"})
		wantCode(t, err, control.CodeAmbiguous)
	})
}
