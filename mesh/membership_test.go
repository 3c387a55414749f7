package mesh

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/certs"
	"btrmesh/mesh/api"
	"btrmesh/mesh/control"
)

// withMesh runs test on a fully connected mesh of n nodes. The admissions form a binary tree: the first
// node admits the second and third, the second admits the fourth and fifth, and so on.
func withMesh(t *testing.T, n int, test func(f *cluster)) {
	t.Helper()
	withCluster(t, n, func(f *cluster) {
		for i := range f.nodes[1:] {
			f.nodes[i/2].admit(f.nodes[i+1])
		}
		f.wantMembers(2*time.Second, f.nodes, f.nodes...)
		f.wantSeen(10*time.Second, control.Online, f.nodes, f.nodes)
		test(f)
	})
}

// admit makes joiner a member of m's mesh.
func (m *member) admit(joiner *member) {
	m.t.Helper()
	code, _ := m.newInvite(control.CreateInvite{})
	if _, err := joiner.joinVia(code, m); err != nil {
		m.t.Fatalf("%s joins through %s: %v", joiner.name, m.name, err)
	}
}

// memberNames returns the names of the appliances that m considers members.
func (m *member) memberNames() []string {
	return api.NamesOf(slices.Collect(maps.Values(m.members.Snapshot().Members)))
}

// eventually polls a condition and fails the test if it does not become true in time.
func (f *cluster) eventually(timeout time.Duration, what string, cond func() bool) {
	f.t.Helper()
	for end := time.Now().Add(timeout); !cond(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			f.t.Errorf("not within %s: %s", timeout, what)
			return
		}
	}
}

// wantMembers waits until every node in list has exactly the given members.
func (f *cluster) wantMembers(timeout time.Duration, list []*member, these ...*member) {
	f.t.Helper()
	want := sortedNames(these)
	end := time.Now().Add(timeout)
	for _, m := range list {
		for !slices.Equal(m.memberNames(), want) && time.Now().Before(end) {
			time.Sleep(50 * time.Millisecond)
		}
		if got := m.memberNames(); !slices.Equal(got, want) {
			f.t.Errorf("after %s the members are %q for %s, want %q", timeout, got, m.name, want)
		}
	}
}

func sortedNames(list []*member) []string {
	var names []string
	for _, m := range list {
		names = append(names, m.name)
	}
	slices.Sort(names)
	return names
}

// except returns all nodes except the given ones.
func (f *cluster) except(these ...*member) []*member {
	return slices.DeleteFunc(slices.Clone(f.nodes), func(m *member) bool { return slices.Contains(these, m) })
}

// stateOf returns the state that m reports for other, or "" if m does not list it.
func (m *member) stateOf(other *member) string {
	m.t.Helper()
	list, err := m.Appliances(m.ctx(), control.AppliancesRequest{All: true})
	if err != nil {
		m.t.Fatal(err)
	}
	for _, a := range list {
		if a.ID == other.id() {
			return a.State
		}
	}
	return ""
}

// wantSeen waits until every node in by reports the given state for every node in these.
func (f *cluster) wantSeen(timeout time.Duration, state string, by, these []*member) {
	f.t.Helper()
	end := time.Now().Add(timeout)
	for _, m := range by {
		for _, other := range these {
			for m.stateOf(other) != state && time.Now().Before(end) {
				time.Sleep(100 * time.Millisecond)
			}
			if got := m.stateOf(other); got != state {
				f.t.Errorf("after %s %s is %q for %s, want %s", timeout, other.name, got, m.name, state)
			}
		}
	}
}

// wantSameRecords waits until all nodes in list have the same membership records.
func (f *cluster) wantSameRecords(timeout time.Duration, list ...*member) {
	f.t.Helper()
	f.eventually(timeout, "all have the same records", func() bool {
		return !slices.ContainsFunc(list, func(m *member) bool { return m.members.Digest() != list[0].members.Digest() })
	})
}

// remove takes another appliance out of the mesh.
func (m *member) remove(other *member) {
	m.t.Helper()
	m.removeAs(control.RemoveAppliance{Appliance: other.id()})
}

func (m *member) removeAs(req control.RemoveAppliance) control.MemberChange {
	m.t.Helper()
	change, err := m.RemoveAppliance(m.ctx(), req)
	if err != nil {
		m.t.Fatalf("%s removes %s: %v", m.name, req.Appliance, err)
	}
	return change
}

// keep overrides, on m only, the removal of other.
func (m *member) keep(other *member) control.MemberChange {
	m.t.Helper()
	change, err := m.KeepAppliance(m.ctx(), control.KeepAppliance{Appliance: other.id()})
	if err != nil {
		m.t.Fatalf("%s keeps %s: %v", m.name, other.name, err)
	}
	return change
}

// partition drops all packets between two groups until the drop filter is reset.
func (f *cluster) partition(these, those []*member) {
	in := func(list []*member, is func(*member, simnet.Packet) bool, p simnet.Packet) bool {
		return slices.ContainsFunc(list, func(m *member) bool { return is(m, p) })
	}
	sent, gets := (*member).sent, (*member).gets
	f.dropPackets(func(p simnet.Packet) bool {
		return in(these, sent, p) && in(those, gets, p) || in(those, sent, p) && in(these, gets, p)
	})
}

// admissions counts the admissions of an appliance that m knows of.
func (m *member) admissions(of *member) int {
	count := 0
	for _, raw := range m.members.All() {
		r, err := certs.ParseRecord(raw)
		if err != nil {
			m.t.Fatal(err)
		}
		if b, ok := r.Admit(); ok && b.Subject == of.identity.ID() {
			count++
		}
	}
	return count
}

// revocation returns m's record of an appliance's removal, if any.
func (m *member) revocation(of *member) (certs.Removal, bool) {
	r, ok := m.members.Snapshot().Removed[of.identity.ID()]
	return r, ok
}

// logContains reports whether m's log contains text.
func (m *member) logContains(text string) bool { return strings.Contains(m.log.String(), text) }
