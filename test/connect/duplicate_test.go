package connect

import (
	"errors"
	"slices"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// backup returns a new store with a copy of m's appliance record and membership state.
func backup(m *meshtest.Member) *state.Store {
	m.T.Helper()
	restored, err := state.OpenMemory()
	if err != nil {
		m.T.Fatal(err)
	}
	m.View(func(from *state.Tx) error {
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
func withClone(t *testing.T, test func(f *meshtest.Cluster, real, double *meshtest.Member)) {
	t.Helper()
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		b := f.Nodes[1]
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
		double := f.Build(b.Name, b.Identity, f.NewSocket(9, 9))
		if err := double.Store.Close(); err != nil {
			t.Fatal(err)
		}
		double.Store = backup(b)
		meshtest.Allow(t, b, control.AllowPool{})
		f.Nodes = append(f.Nodes, double)
		double.Start()
		meshtest.Allow(t, double, control.AllowPool{}) // the clone has its own pool
		test(f, b, double)
		double.Halt() // exclude the clone from the consistency check
		if err := double.Store.Close(); err != nil {
			t.Error(err)
		}
		f.Nodes = f.Nodes[:4]
	})
}

// duplicateTimeout is the time allowed for two machines with the same key to detect each other. Each learns of
// the other only through its own queries, sent every 30 s.
const duplicateTimeout = 4 * time.Minute

// wantDuplicate waits until m warns that the machine at address uses its key.
func wantDuplicate(m *meshtest.Member, address string) {
	m.T.Helper()
	m.Cluster.Eventually(duplicateTimeout, m.Name+" notices another one at "+address, func() bool {
		duplicates := m.Overview().Duplicates
		return len(duplicates) == 1 && duplicates[0].Self && len(duplicates[0].Addresses) == 1 &&
			duplicates[0].Addresses[0] == address
	})
	m.WantWarning(control.Critical,
		"this key is also used by another machine ("+address+"); incoming runs are refused until this is resolved.")
}

//test:full
func TestDuplicate_BlocksReceivesUntilResolved(t *testing.T) {
	meshtest.SkipIfRace(t)
	withClone(t, func(f *meshtest.Cluster, b, double *meshtest.Member) {
		t := f.T
		a := f.Nodes[0]
		wantDuplicate(b, "10.0.9.9:7945")
		wantDuplicate(double, "10.0.0.2:7945")
		a.NewShare("photos", map[string]string{"one": "1"})
		task := a.Add("photos", b, 60)
		time.Sleep(30 * time.Second)
		a.WantFailure(task, problem.CodeClonedIdentity, "")
		b.Restart()
		wantDuplicate(b, "10.0.9.9:7945")
		time.Sleep(2 * time.Minute)
		if got := len(b.Committed(a, "photos")) + len(double.Committed(a, "photos")); got != 0 {
			t.Errorf("%d snapshots were received", got)
		}
		double.Halt()
		if change := b.Keep(b); !change.Self || !change.Duplicate {
			t.Errorf("kept: %+v", change)
		}
		if left := b.Overview().Duplicates; len(left) != 0 {
			t.Errorf("duplicates after keep = %+v, want none", left)
		}
		time.Sleep(3 * time.Minute)
		b.WantReplicaOf(a, "photos")
		if change := b.Keep(b); !change.Unchanged {
			t.Errorf("kept again: %+v", change)
		}
	})
}

//test:full
func TestDuplicate_StaysResolvedWhileCloneRuns(t *testing.T) {
	meshtest.SkipIfRace(t)
	withClone(t, func(f *meshtest.Cluster, b, double *meshtest.Member) {
		wantDuplicate(b, "10.0.9.9:7945")
		wantDuplicate(double, "10.0.0.2:7945")
		b.Keep(b)
		time.Sleep(3 * time.Minute)
		if left := b.Overview().Duplicates; len(left) != 0 {
			f.T.Errorf("duplicates after keep = %+v, want none", left)
		}
		if left := double.Overview().Duplicates; len(left) != 1 {
			f.T.Errorf("the copy does not warn any more: %+v", left)
		}
	})
}

//test:full
func TestDuplicate_ReportedOnlyWhileBothRun(t *testing.T) {
	meshtest.SkipIfRace(t)
	withClone(t, func(f *meshtest.Cluster, b, double *meshtest.Member) {
		a := f.Nodes[0]
		f.Eventually(duplicateTimeout, "nas-a sees nas-b twice", func() bool {
			duplicates := a.Overview().Duplicates
			return len(duplicates) == 1 && !duplicates[0].Self &&
				slices.Equal(duplicates[0].Addresses, []string{"10.0.0.2:7945", "10.0.9.9:7945"})
		})
		double.Halt()
		time.Sleep(2 * time.Minute)
		b.Crash()
		time.Sleep(3 * time.Second)
		b.Start()
		for range 30 {
			time.Sleep(time.Second)
			if duplicates := a.Overview().Duplicates; len(duplicates) != 0 {
				f.T.Fatalf("a restart was reported as a duplicate: %+v", duplicates)
			}
		}
	})
}

//test:full
func TestDuplicate_NotReportedAfterStateRestore(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		t := f.T
		b := f.Nodes[1]
		old := backup(b)
		for range 5 {
			b.Restart()
			time.Sleep(time.Minute)
		}
		if _, err := b.RenameAppliance(b.Ctx(), control.RenameAppliance{Name: "nas-bb"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		f.Nodes[0].Remove(f.Nodes[3])
		rest := f.Nodes[:3]
		f.WantSameRecords(time.Minute, rest...)
		b.Halt()
		if err := b.Store.Close(); err != nil {
			t.Fatal(err)
		}
		b.Store = old
		b.Start()
		time.Sleep(5 * time.Minute)
		for _, m := range rest {
			if duplicates := m.Overview().Duplicates; len(duplicates) != 0 {
				t.Errorf("%s warns of %+v", m.Name, duplicates)
			}
		}
		f.WantSameRecords(0, rest...)
		f.WantMembers(0, rest, rest...)
		f.WantSeen(0, control.Online, rest, rest)
	})
}
