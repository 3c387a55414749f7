package mesh

import (
	"errors"
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// backup returns a new store with a copy of m's appliance record and membership state.
func (m *member) backup() *state.Store {
	m.t.Helper()
	restored, err := state.OpenMemory()
	if err != nil {
		m.t.Fatal(err)
	}
	m.view(func(from *state.Tx) error {
		return restored.Update(func(to *state.Tx) error { return copyMembership(from, to) })
	})
	return restored
}

func copyMembership(from, to *state.Tx) error {
	me, err := from.Appliance()
	return errors.Join(err, to.PutAppliance(me),
		copyAll(from.Records, to.PutRecord), copyAll(from.Rulings, to.PutRuling),
		copyAll(from.Peers, to.PutPeer), copyAll(from.Grants, to.PutGrant), copyAll(from.Invites, to.PutInvite))
}

func copyAll[T any](list func() ([]T, error), put func(T) error) error {
	all, err := list()
	for _, one := range all {
		err = errors.Join(err, put(one))
	}
	return err
}

// withClone runs test with a clone of one member, which has the same key and state but another address.
func withClone(t *testing.T, test func(f *cluster, real, double *member)) {
	t.Helper()
	withMesh(t, 4, func(f *cluster) {
		b := f.nodes[1]
		f.wantSeen(10*time.Second, control.Online, f.nodes, f.nodes)
		double := f.build(b.name, b.identity, f.newSocket(9, 9))
		if err := double.store.Close(); err != nil {
			t.Fatal(err)
		}
		double.store = b.backup()
		allow(t, b, control.AllowPool{})
		f.nodes = append(f.nodes, double)
		double.start()
		allow(t, double, control.AllowPool{}) // the clone has its own pool
		test(f, b, double)
		double.halt() // exclude the clone from the consistency check
		if err := double.store.Close(); err != nil {
			t.Error(err)
		}
		f.nodes = f.nodes[:4]
	})
}

// duplicateTimeout is the time allowed for two machines with the same key to detect each other. Each learns of
// the other only through its own queries, sent every 30 s.
const duplicateTimeout = 4 * time.Minute

// wantDuplicate waits until m warns that the machine at address uses its key.
func (m *member) wantDuplicate(address string) {
	m.t.Helper()
	m.cluster.eventually(duplicateTimeout, m.name+" notices another one at "+address, func() bool {
		duplicates := m.overview().Duplicates
		return len(duplicates) == 1 && duplicates[0].Self && len(duplicates[0].Addresses) == 1 &&
			duplicates[0].Addresses[0] == address
	})
	m.wantWarning(control.Critical,
		"this key is also used by another machine ("+address+"); incoming runs are refused until this is resolved.")
}

func TestDuplicate_BlocksReceivesUntilResolved(t *testing.T) {
	skipIfRace(t)
	withClone(t, func(f *cluster, b, double *member) {
		t := f.t
		a := f.nodes[0]
		b.wantDuplicate("10.0.9.9:7945")
		double.wantDuplicate("10.0.0.2:7945")
		a.newShare("photos", map[string]string{"one": "1"})
		task := a.add("photos", b, 60)
		time.Sleep(30 * time.Second)
		a.wantFailure(task, control.CodeClonedIdentity, "")
		b.restart()
		b.wantDuplicate("10.0.9.9:7945")
		time.Sleep(2 * time.Minute)
		if got := len(b.committed(a, "photos")) + len(double.committed(a, "photos")); got != 0 {
			t.Errorf("%d snapshots were received", got)
		}
		double.halt()
		if change := b.keep(b); !change.Self || !change.Duplicate {
			t.Errorf("kept: %+v", change)
		}
		if left := b.overview().Duplicates; len(left) != 0 {
			t.Errorf("duplicates after keep = %+v, want none", left)
		}
		time.Sleep(3 * time.Minute)
		b.wantReplicaOf(a, "photos")
		if change := b.keep(b); !change.Unchanged {
			t.Errorf("kept again: %+v", change)
		}
	})
}

func TestDuplicate_StaysResolvedWhileCloneRuns(t *testing.T) {
	skipIfRace(t)
	withClone(t, func(f *cluster, b, double *member) {
		b.wantDuplicate("10.0.9.9:7945")
		double.wantDuplicate("10.0.0.2:7945")
		b.keep(b)
		time.Sleep(3 * time.Minute)
		if left := b.overview().Duplicates; len(left) != 0 {
			f.t.Errorf("duplicates after keep = %+v, want none", left)
		}
		if left := double.overview().Duplicates; len(left) != 1 {
			f.t.Errorf("the copy does not warn any more: %+v", left)
		}
	})
}

func TestDuplicate_ReportedOnlyWhileBothRun(t *testing.T) {
	skipIfRace(t)
	withClone(t, func(f *cluster, b, double *member) {
		a := f.nodes[0]
		f.eventually(duplicateTimeout, "nas-a sees nas-b twice", func() bool {
			duplicates := a.overview().Duplicates
			return len(duplicates) == 1 && !duplicates[0].Self &&
				slices.Equal(duplicates[0].Addresses, []string{"10.0.0.2:7945", "10.0.9.9:7945"})
		})
		double.halt()
		time.Sleep(2 * time.Minute)
		b.crash()
		time.Sleep(3 * time.Second)
		b.start()
		for range 30 {
			time.Sleep(time.Second)
			if duplicates := a.overview().Duplicates; len(duplicates) != 0 {
				f.t.Fatalf("a restart was reported as a duplicate: %+v", duplicates)
			}
		}
	})
}

func TestDuplicate_NotReportedAfterStateRestore(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 4, func(f *cluster) {
		t := f.t
		b := f.nodes[1]
		old := b.backup()
		for range 5 {
			b.restart()
			time.Sleep(time.Minute)
		}
		if _, err := b.RenameAppliance(b.ctx(), control.RenameAppliance{Name: "nas-bb"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		f.nodes[0].remove(f.nodes[3])
		rest := f.nodes[:3]
		f.wantSameRecords(time.Minute, rest...)
		b.halt()
		if err := b.store.Close(); err != nil {
			t.Fatal(err)
		}
		b.store = old
		b.start()
		time.Sleep(5 * time.Minute)
		for _, m := range rest {
			if duplicates := m.overview().Duplicates; len(duplicates) != 0 {
				t.Errorf("%s warns of %+v", m.name, duplicates)
			}
		}
		f.wantSameRecords(0, rest...)
		f.wantMembers(0, rest, rest...)
		f.wantSeen(0, control.Online, rest, rest)
	})
}
