package failover

import (
	"fmt"
	"slices"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// giveUpUnsentWork checks that status has one notice about work that a takeover left out, and follows its last hint.
func giveUpUnsentWork(m *meshtest.Member) {
	m.T.Helper()
	notes := m.ConditionsOf("snapshot.unsent_work")
	if len(notes) != 1 {
		m.T.Fatalf("%s reports %+v", m.Name, notes)
	}
	var req control.UnpinSnapshot
	_, err := fmt.Sscanf(notes[0].Hints[1].String(), "sudo btrmesh snapshot unpin %s %s", &req.Share, &req.Snapshot)
	m.Check(err)
	_, err = m.UnpinSnapshot(m.Ctx(), req)
	m.Check(err)
}

func TestUnpin_ReleasesTheSavedStateOfAllParts(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Grant(b)
		a.Write("photos/raw", map[string]string{"unsent": "work"})
		a.Crash()
		b.Succeeds(b.TryFailover(a))
		a.Start()
		a.Cluster.Advance(settling)
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		if !hasPin(a, "photos") || !hasPin(a, "photos/raw") {
			a.T.Fatal("the failback did not pin the share and its part")
		}

		giveUpUnsentWork(a)
		if hasPin(a, "photos") || hasPin(a, "photos/raw") {
			a.T.Error("a pin is left, which keeps the whole state")
		}
		if !hasPin(a, "docs") {
			a.T.Error("the saved state of another share has lost its pin")
		}
	})
}

//test:full
func TestUndoOfFailback_HintsOnlyASnapshotThatExists(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Grant(b)
		a.Write("docs", map[string]string{"unsent": "work"})
		a.Crash()
		b.Succeeds(b.TryFailover(a))
		a.Start()
		a.Cluster.Advance(settling)
		b.HandOverAll(a)
		saved := a.Succeeds(a.TryFailback(b)).Shares[0].Saved
		undo := control.Rollback{Shares: []string{"docs"}, Undo: true}
		meshtest.WantError(a.T, a.TryRollback(undo).Error, problem.CodeSnapshotNotFound, "btrmesh rollback docs --to "+saved)

		a.WantSynced()
		giveUpUnsentWork(a)
		_, err := a.DeleteSnapshots(a.Ctx(), control.DeleteSnapshots{Share: "docs", Snapshot: saved})
		a.Check(err)
		refusal := a.TryRollback(undo).Error
		if refusal == nil || !slices.Equal(refusal.Hints.Strings(), []string{"btrmesh snapshot list docs"}) {
			a.T.Errorf("the undo ended with %+v", refusal)
		}
	})
}

// hasPin reports whether a local snapshot of a share has a manual pin.
func hasPin(m *meshtest.Member, share string) bool {
	m.T.Helper()
	snapshots, err := m.Snapshots(m.Ctx(), control.ListSnapshots{Share: share})
	m.Check(err)
	isPinnedHere := func(c control.SnapshotCopy) bool {
		return c.Replica == "" && slices.ContainsFunc(c.Pins, func(pin control.Pin) bool { return pin.Kind == "manual" })
	}
	return slices.ContainsFunc(snapshots, func(s control.Snapshot) bool { return slices.ContainsFunc(s.Copies, isPinnedHere) })
}
