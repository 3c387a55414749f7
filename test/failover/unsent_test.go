package failover

import (
	"fmt"

	"btrmesh/internal/testkit/meshtest"
	"btrmesh/mesh/control"
)

// giveUpUnsentWork checks that status has one notice about work that a takeover left out, and follows its last hint.
func giveUpUnsentWork(m *meshtest.Member) {
	m.T.Helper()
	notes := m.ConditionsOf("snapshot.unsent_work")
	if len(notes) != 1 {
		m.T.Fatalf("%s reports %+v", m.Name, notes)
	}
	var req control.UnpinSnapshot
	_, err := fmt.Sscanf(notes[0].Hints[1], "sudo btrmesh snapshot unpin %s %s", &req.Share, &req.Snapshot)
	m.Check(err)
	_, err = m.UnpinSnapshot(m.Ctx(), req)
	m.Check(err)
}
