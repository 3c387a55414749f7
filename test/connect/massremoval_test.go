package connect

import (
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withMassRemoval runs test on a mesh of six whose founder admitted all members and then removed four. The fourth
// removal triggers the mass-revocation guard.
func withMassRemoval(t *testing.T, test func(f *meshtest.Cluster, by, fourth *meshtest.Member)) {
	t.Helper()
	meshtest.WithCluster(t, 6, func(f *meshtest.Cluster) {
		by := f.Nodes[0]
		for _, m := range f.Nodes[1:] {
			by.Admit(m)
		}
		f.WantMembers(2*time.Second, f.Nodes, f.Nodes...)
		for _, m := range f.Nodes[1:5] {
			by.Remove(m)
			time.Sleep(removalTimeout)
		}
		test(f, by, f.Nodes[4])
	})
}

//test:full
func TestMassRemoval_HeldUntilOperatorDecides(t *testing.T) {
	meshtest.SkipIfRace(t)
	withMassRemoval(t, func(f *meshtest.Cluster, by, fourth *meshtest.Member) {
		t := f.T
		a := f.Nodes[5]
		f.WantMembers(0, []*meshtest.Member{a, fourth}, a, fourth, by)
		f.WantMembers(0, []*meshtest.Member{by}, a, by)
		a.WantWarning(control.Degraded,
			"nas-a wants to remove 1 of 3 appliances: nas-e. The removal is on hold until you decide.")
		a.Restart()
		f.WantMembers(0, []*meshtest.Member{a}, a, fourth, by)
		a.WantWarning(control.Degraded, "nas-a wants to remove 1 of 3 appliances: nas-e.")
		change := a.RemoveAs(control.RemoveAppliance{Appliance: "nas-e"})
		if !slices.Equal(change.Decided, []string{"nas-a"}) {
			t.Errorf("removed: %+v", change)
		}
		f.WantMembers(0, []*meshtest.Member{a}, a, by)
		wantNoHold(a)
		wantRemovalWarning(fourth, 20*time.Second, by)
	})
}

//test:full
func TestMassRemoval_RejectionPersists(t *testing.T) {
	meshtest.SkipIfRace(t)
	withMassRemoval(t, func(f *meshtest.Cluster, by, fourth *meshtest.Member) {
		t := f.T
		a := f.Nodes[5]
		if change := a.Keep(fourth); !slices.Equal(change.Decided, []string{"nas-a"}) {
			t.Errorf("kept: %+v", change)
		}
		wantNoHold(a)
		a.Restart()
		f.WantMembers(0, []*meshtest.Member{a}, a, fourth, by)
		wantNoHold(a)
		if change := a.Keep(fourth); !change.Unchanged {
			t.Errorf("kept again: %+v", change)
		}
		a.Remove(by)
		f.WantMembers(removalTimeout, []*meshtest.Member{a, fourth}, a, fourth)
	})
}

func wantNoHold(m *meshtest.Member) {
	m.T.Helper()
	if held := m.Overview().Held; len(held) > 0 {
		m.T.Errorf("%s holds %+v", m.Name, held)
	}
}

// The founder and another member remove each other during a partition. When the partition heals, the
// second removal triggers the mass-revocation guard on the founder's side.
//
//test:full
func TestMassRemoval_MutualRemovalWithFounderIsHeld(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 6, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		near, far := []*meshtest.Member{f.Nodes[2], f.Nodes[4]}, []*meshtest.Member{f.Nodes[3], f.Nodes[5]}
		f.Partition(append(near, a), append(far, b))
		time.Sleep(30 * time.Second)
		a.Remove(b)
		b.Remove(a)
		time.Sleep(time.Minute)
		f.DropPackets(nil)
		f.WantMembers(time.Minute, far, f.Except(a, b)...)
		for _, m := range near { // their member lists do not change, so wait for the hold
			f.Eventually(time.Minute, m.Name+" hears of it", func() bool { return len(m.Overview().Held) > 0 })
			m.WantWarning(control.Degraded,
				"nas-b wants to remove 1 of 5 appliances: nas-a. The removal is on hold until you decide.")
		}
		f.WantMembers(0, near, f.Except(b)...)
		near[0].Remove(a) // near[1] accepts this removal without holding it
		rest := append(near, far...)
		f.WantMembers(removalTimeout, rest, rest...)
		f.WantSameRecords(time.Minute, rest...)
	})
}
