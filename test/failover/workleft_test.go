package failover

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

const codeWorkLeft = "share.work_left"

// keepWorkLeft dismisses the notice about the work on a former stand-in, which each of the members must show.
func keepWorkLeft(members ...*meshtest.Member) {
	for _, m := range members {
		m.T.Helper()
		notes := m.ConditionsOf(codeWorkLeft)
		if len(notes) != 1 {
			m.T.Fatalf("%s has the notices %+v, want one", m.Name, notes)
		}
		_, err := m.DismissNotice(m.Ctx(), control.DismissNotice{Code: codeWorkLeft, Subject: notes[0].Subject})
		m.Check(err)
	}
}

//test:full
func TestUndoFailover_NamesTheWorkUntilTheOwnerDecides(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		b.Succeeds(b.TryFailover(a))
		b.Write("photos/raw", map[string]string{"test": "only here"})
		b.Succeeds(b.TryUndoFailover(a))
		b.Restart()
		a.Cluster.Advance(settling)
		for m, tidy := range map[*meshtest.Member]string{a: "on nas-b: sudo btrmesh tidy photos", b: "sudo btrmesh tidy photos"} {
			notes := m.ConditionsOf(codeWorkLeft)
			if len(notes) != 1 || notes[0].Subject != "nas-b:tank:photos" || notes[0].Level != control.Note {
				t.Fatalf("%s has the notices %+v, want one for photos", m.Name, notes)
			}
			if !slices.ContainsFunc(notes[0].Hints.Strings(), func(hint string) bool { return strings.HasPrefix(hint, tidy) }) {
				t.Errorf("%s gives the hints %q", m.Name, notes[0].Hints)
			}
		}

		tidyUp(b, "photos")
		a.Cluster.Advance(settling)
		a.WantQuiet()
		b.WantQuiet()
	})
}
