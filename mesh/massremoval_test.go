package mesh

import (
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// withMassRemoval runs test on a mesh of six whose founder admitted all members and then removed four. The fourth
// removal triggers the mass-revocation guard.
func withMassRemoval(t *testing.T, test func(f *cluster, by, fourth *member)) {
	t.Helper()
	withCluster(t, 6, func(f *cluster) {
		by := f.nodes[0]
		for _, m := range f.nodes[1:] {
			by.admit(m)
		}
		f.wantMembers(2*time.Second, f.nodes, f.nodes...)
		for _, m := range f.nodes[1:5] {
			by.remove(m)
			time.Sleep(removalTimeout)
		}
		test(f, by, f.nodes[4])
	})
}

func TestMassRemoval_HeldUntilOperatorDecides(t *testing.T) {
	skipIfRace(t)
	withMassRemoval(t, func(f *cluster, by, fourth *member) {
		t := f.t
		a := f.nodes[5]
		f.wantMembers(0, []*member{a, fourth}, a, fourth, by)
		f.wantMembers(0, []*member{by}, a, by)
		a.wantWarning(control.Degraded,
			"nas-a wants to remove 1 of 3 appliances: nas-e. The removal is on hold until you decide.")
		a.restart()
		f.wantMembers(0, []*member{a}, a, fourth, by)
		a.wantWarning(control.Degraded, "nas-a wants to remove 1 of 3 appliances: nas-e.")
		change := a.removeAs(control.RemoveAppliance{Appliance: "nas-e"})
		if !slices.Equal(change.Decided, []string{"nas-a"}) {
			t.Errorf("removed: %+v", change)
		}
		f.wantMembers(0, []*member{a}, a, by)
		a.wantNoHold()
		fourth.wantRemovalWarning(20*time.Second, by)
	})
}

func TestMassRemoval_RejectionPersists(t *testing.T) {
	skipIfRace(t)
	withMassRemoval(t, func(f *cluster, by, fourth *member) {
		t := f.t
		a := f.nodes[5]
		if change := a.keep(fourth); !slices.Equal(change.Decided, []string{"nas-a"}) {
			t.Errorf("kept: %+v", change)
		}
		a.wantNoHold()
		a.restart()
		f.wantMembers(0, []*member{a}, a, fourth, by)
		a.wantNoHold()
		if change := a.keep(fourth); !change.Unchanged {
			t.Errorf("kept again: %+v", change)
		}
		a.remove(by)
		f.wantMembers(removalTimeout, []*member{a, fourth}, a, fourth)
	})
}

func (m *member) wantNoHold() {
	m.t.Helper()
	if held := m.overview().Held; len(held) > 0 {
		m.t.Errorf("%s holds %+v", m.name, held)
	}
}

// The founder and another member remove each other during a partition. When the partition heals, the
// second removal triggers the mass-revocation guard on the founder's side.
func TestMassRemoval_MutualRemovalWithFounderIsHeld(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 6, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		near, far := []*member{f.nodes[2], f.nodes[4]}, []*member{f.nodes[3], f.nodes[5]}
		f.partition(append(near, a), append(far, b))
		time.Sleep(30 * time.Second)
		a.remove(b)
		b.remove(a)
		time.Sleep(time.Minute)
		f.dropPackets(nil)
		f.wantMembers(time.Minute, far, f.except(a, b)...)
		for _, m := range near { // their member lists do not change, so wait for the hold
			f.eventually(time.Minute, m.name+" hears of it", func() bool { return len(m.overview().Held) > 0 })
			m.wantWarning(control.Degraded,
				"nas-b wants to remove 1 of 5 appliances: nas-a. The removal is on hold until you decide.")
		}
		f.wantMembers(0, near, f.except(b)...)
		near[0].remove(a) // near[1] accepts this removal without holding it
		rest := append(near, far...)
		f.wantMembers(removalTimeout, rest, rest...)
		f.wantSameRecords(time.Minute, rest...)
	})
}
