//go:build root

package upgrade

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// warningsOf returns the causes that raise an alert.
func warningsOf(a *lab.Appliance) []control.Cause {
	a.T.Helper()
	causes := lab.JSONOf[control.Status](a.T, a.Must("status", "--json")).Causes
	return slices.DeleteFunc(causes, func(c control.Cause) bool { return c.Level == control.Note })
}

//test:full
func TestRelease_OlderMemberIsRefusedWithOneAlert(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "old", "new")
	old, current := l.Nodes[0], l.Nodes[1]
	old.StartRelease(lab.Release6018cfc7)
	current.StartRelease(lab.Release6018cfc7)
	lab.Pair(old, current)
	old.Must("pool", "allow", "tank", current.Name)
	fromOld, oldShare := old.Replicates("docs", current)
	toOld, share := current.Replicates("photos", old)

	current.Upgrade()
	isIncompatible := func(c control.Cause) bool { return c.Code == "appliance.incompatible" }
	awaitCause(current, "the refusal", isIncompatible)
	lab.Fill(t, share, "later", 1000)
	lab.Fill(t, oldShare, "later", 1000)
	current.Refuses(problem.ExitTransfer, "upgrade btrmesh on old", "task", "run", toOld, "--wait")
	old.Refuses(problem.ExitTransfer, "upgrade btrmesh on old", "task", "run", fromOld, "--wait")
	const want = "old (last known version 1.2.0) is too old to replicate with this appliance: upgrade btrmesh on old"
	if got := warningsOf(current); len(got) != 1 || !isIncompatible(got[0]) || !strings.Contains(got[0].Text.String(), want) {
		t.Errorf("warnings = %+v, want only %q", got, want)
	}

	old.Upgrade()
	l.WaitUntilOnline()
	lab.WantIncrement(t, current, old, toOld, share)
	lab.WantIncrement(t, old, current, fromOld, oldShare)
	current.Eventually(lab.Patience, "the warning ends", func() bool { return len(warningsOf(current)) == 0 })
}

//test:full
func TestRelease_OlderApplianceCannotPair(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "old", "new")
	old, current := l.Nodes[0], l.Nodes[1]
	old.StartRelease(lab.Release6018cfc7)
	current.Start()
	for inviter, joiner := range map[*lab.Appliance]*lab.Appliance{old: current, current: old} {
		invite := lab.JSONOf[struct{ Code string }](t, inviter.Must("pair", "invite", "--no-wait", "--json"))
		joiner.Refuses(problem.ExitConflict, "upgrade btrmesh on", "pair", "join", invite.Code, "--at", inviter.Addr)
	}
	for _, a := range l.Nodes {
		if members := lab.Items[control.Appliance](a, "appliance", "list"); len(members) != 1 {
			t.Errorf("%s has the members %+v", a.Name, members)
		}
	}
}
