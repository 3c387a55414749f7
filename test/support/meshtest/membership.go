package meshtest

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/certs"
	"btrmesh/mesh/commands/roster"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// WithMesh runs test on a fully connected mesh of n nodes. The admissions form a binary tree: the first
// node admits the second and third, the second admits the fourth and fifth, and so on.
func WithMesh(t *testing.T, n int, test func(f *Cluster)) {
	t.Helper()
	WithCluster(t, n, func(f *Cluster) {
		for i := range f.Nodes[1:] {
			f.Nodes[i/2].Admit(f.Nodes[i+1])
		}
		f.WantMembers(2*time.Second, f.Nodes, f.Nodes...)
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
		test(f)
	})
}

// Admit makes joiner a member of m's mesh.
func (m *Member) Admit(joiner *Member) {
	m.T.Helper()
	code, _ := m.NewInvite(control.CreateInvite{})
	if _, err := joiner.JoinVia(code, m); err != nil {
		m.T.Fatalf("%s joins through %s: %v", joiner.Name, m.Name, err)
	}
}

// MemberNames returns the names of the appliances that m considers members.
func (m *Member) MemberNames() []string {
	return roster.NamesOf(slices.Collect(maps.Values(m.Members.Snapshot().Members)))
}

// Eventually polls a condition and fails the test if it does not become true in time.
func (f *Cluster) Eventually(timeout time.Duration, what string, cond func() bool) {
	f.T.Helper()
	for end := time.Now().Add(timeout); !cond(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			f.T.Errorf("not within %s: %s", timeout, what)
			return
		}
	}
}

// WantMembers waits until every node in list has exactly the given members.
func (f *Cluster) WantMembers(timeout time.Duration, list []*Member, these ...*Member) {
	f.T.Helper()
	want := sortedNames(these)
	end := time.Now().Add(timeout)
	for _, m := range list {
		for !slices.Equal(m.MemberNames(), want) && time.Now().Before(end) {
			time.Sleep(50 * time.Millisecond)
		}
		if got := m.MemberNames(); !slices.Equal(got, want) {
			f.T.Errorf("after %s the members are %q for %s, want %q", timeout, got, m.Name, want)
		}
	}
}

func sortedNames(list []*Member) []string {
	var names []string
	for _, m := range list {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return names
}

// Except returns all nodes except the given ones.
func (f *Cluster) Except(these ...*Member) []*Member {
	return slices.DeleteFunc(slices.Clone(f.Nodes), func(m *Member) bool { return slices.Contains(these, m) })
}

// StateOf returns the state that m reports for other, or "" if m does not list it.
func (m *Member) StateOf(other *Member) string {
	m.T.Helper()
	list, err := m.Appliances(m.Ctx(), control.AppliancesRequest{All: true})
	if err != nil {
		m.T.Fatal(err)
	}
	for _, a := range list {
		if a.ID == other.ID() {
			return a.State
		}
	}
	return ""
}

// WantSeen waits until every node in by reports the given state for every node in these.
func (f *Cluster) WantSeen(timeout time.Duration, state string, by, these []*Member) {
	f.T.Helper()
	end := time.Now().Add(timeout)
	for _, m := range by {
		for _, other := range these {
			for m.StateOf(other) != state && time.Now().Before(end) {
				time.Sleep(100 * time.Millisecond)
			}
			if got := m.StateOf(other); got != state {
				f.T.Errorf("after %s %s is %q for %s, want %s", timeout, other.Name, got, m.Name, state)
			}
		}
	}
}

// WantSameRecords waits until all nodes in list have the same membership records.
func (f *Cluster) WantSameRecords(timeout time.Duration, list ...*Member) {
	f.T.Helper()
	f.Eventually(timeout, "all have the same records", func() bool {
		return !slices.ContainsFunc(list, func(m *Member) bool { return m.Members.Digest() != list[0].Members.Digest() })
	})
}

// Remove takes another appliance out of the mesh.
func (m *Member) Remove(other *Member) {
	m.T.Helper()
	m.RemoveAs(control.RemoveAppliance{Appliance: other.ID()})
}

// RemoveFromMesh ends only the membership of other, as an interrupted removal or that by a third member does.
func (m *Member) RemoveFromMesh(other *Member) {
	m.T.Helper()
	_, err := m.Daemon.Services.Roster.Remove(m.Ctx(), state.Peer{ID: other.Identity.ID(), Name: other.Name}, nil, false, false)
	m.Check(err)
}

func (m *Member) RemoveAs(req control.RemoveAppliance) control.MemberChange {
	m.T.Helper()
	change, err := m.RemoveAppliance(m.Ctx(), req)
	if err != nil {
		m.T.Fatalf("%s removes %s: %v", m.Name, req.Appliance, err)
	}
	return change
}

// Keep overrides, on m only, the removal of other.
func (m *Member) Keep(other *Member) control.MemberChange {
	m.T.Helper()
	change, err := m.KeepAppliance(m.Ctx(), control.KeepAppliance{Appliance: other.ID()})
	if err != nil {
		m.T.Fatalf("%s keeps %s: %v", m.Name, other.Name, err)
	}
	return change
}

// Partition drops all packets between two groups until the drop filter is reset.
func (f *Cluster) Partition(these, those []*Member) {
	in := func(list []*Member, is func(*Member, simnet.Packet) bool, p simnet.Packet) bool {
		return slices.ContainsFunc(list, func(m *Member) bool { return is(m, p) })
	}
	sent, gets := (*Member).Sent, (*Member).Gets
	f.DropPackets(func(p simnet.Packet) bool {
		return in(these, sent, p) && in(those, gets, p) || in(those, sent, p) && in(these, gets, p)
	})
}

// Admissions counts the admissions of an appliance that m knows of.
func (m *Member) Admissions(of *Member) int {
	count := 0
	for _, raw := range m.Members.All() {
		r, err := certs.ParseRecord(raw)
		if err != nil {
			m.T.Fatal(err)
		}
		if b, ok := r.Admit(); ok && b.Subject == of.Identity.ID() {
			count++
		}
	}
	return count
}

// Revocation returns m's record of an appliance's removal, if any.
func (m *Member) Revocation(of *Member) (certs.Removal, bool) {
	r, ok := m.Members.Snapshot().Removed[of.Identity.ID()]
	return r, ok
}

// LogContains reports whether m's log contains text.
func (m *Member) LogContains(text string) bool { return strings.Contains(m.Log.String(), text) }

// RecoveryTimeout is the time allowed for recovery from a network fault.
const RecoveryTimeout = time.Minute

// ApplianceDetails returns the details that m reports for other.
func (m *Member) ApplianceDetails(other *Member) control.Appliance {
	m.T.Helper()
	shown, err := m.ShowAppliance(m.Ctx(), control.ApplianceRequest{Appliance: other.Name})
	if err != nil {
		m.T.Fatal(err)
	}
	return shown
}

// RemoteAddr returns the remote address of a packet that m sends or receives.
func (m *Member) RemoteAddr(p simnet.Packet) string {
	if m.Gets(p) {
		return p.From.String()
	}
	return p.To.String()
}

// Gate returns a drop filter that acts like a stateful firewall. It drops packets matching held unless a
// packet matching opening had the same remote address in the last minute.
func Gate(opening, held func(simnet.Packet) bool, far func(simnet.Packet) string) func(simnet.Packet) bool {
	var mu sync.Mutex
	opened := map[string]time.Time{}
	return func(p simnet.Packet) bool {
		mu.Lock()
		defer mu.Unlock()
		if opening(p) {
			opened[far(p)] = time.Now()
		}
		at, ok := opened[far(p)]
		return held(p) && (!ok || time.Since(at) > time.Minute)
	}
}

// NewInvite creates an invite on m and returns its code and number.
func (m *Member) NewInvite(req control.CreateInvite) (string, uint64) {
	m.T.Helper()
	inv, err := m.Invite(m.Ctx(), req)
	if err != nil {
		m.T.Fatal(err)
	}
	return inv.Code, inv.Number
}

// JoinVia makes m join the mesh through the given node.
func (m *Member) JoinVia(code string, at *Member) (control.Joined, error) {
	return m.API.Join(m.Ctx(), control.JoinMesh{Code: code, Address: at.Addr()})
}
