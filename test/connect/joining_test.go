package connect

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/api"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestJoin_PropagatesToAllMembers(t *testing.T) {
	for _, n := range []int{5, 16} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			meshtest.WithMesh(t, n, func(f *meshtest.Cluster) {
				f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
				f.WantSameRecords(20*time.Second, f.Nodes...)
			})
		})
	}
}

func TestJoin_RejectsMemberOfAnotherMesh(t *testing.T) {
	meshtest.WithCluster(t, 4, func(f *meshtest.Cluster) {
		t := f.T
		a, b, c, d := f.Nodes[0], f.Nodes[1], f.Nodes[2], f.Nodes[3]
		a.Admit(b)
		c.Admit(d)
		code, _ := a.NewInvite(control.CreateInvite{})
		_, err := d.JoinVia(code, a)
		meshtest.WantCode(t, err, problem.CodeOtherMesh)
		if err != nil && err.Error() != "nas-d already belongs to a mesh of 2 appliances, nas-a to another." {
			t.Errorf("error is %v", err)
		}
		f.WantMembers(0, f.Nodes[:2], a, b)
		f.WantMembers(0, f.Nodes[2:], c, d)
		if n := a.Admissions(d); n != 0 {
			t.Errorf("nas-a signed %d admissions of nas-d", n)
		}
	})
}

func TestJoin_AllowedForSoleFounder(t *testing.T) {
	meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		a.Admit(b)
		c.NewInvite(control.CreateInvite{})
		b.Admit(c)
		f.WantMembers(2*time.Second, f.Nodes, f.Nodes...)
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
	})
}

// The joiner crashes after each step of the join protocol.
//
//test:full
func TestJoin_RecoversFromJoinerCrash(t *testing.T) {
	steps := map[string]func(a, c *meshtest.Member) bool{
		"before the answer":           func(a, c *meshtest.Member) bool { return len(usedInvites(a)) > 1 },
		"after it took the records":   func(_, c *meshtest.Member) bool { return len(c.MemberNames()) == 3 },
		"after the inviter confirmed": func(a, _ *meshtest.Member) bool { return len(a.MemberNames()) == 3 },
	}
	for name, done := range steps {
		for _, later := range []time.Duration{0, 20 * time.Minute} {
			t.Run(fmt.Sprintf("%s, again after %s", name, later), func(t *testing.T) {
				meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) { crashJoining(f, done, later) })
			})
		}
	}
}

// crashJoining joins the third node through the first and crashes it once done returns true. After the
// delay later, the node retries, with a new invite if the first has expired.
func crashJoining(f *meshtest.Cluster, done func(a, c *meshtest.Member) bool, later time.Duration) {
	t := f.T
	a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
	a.Admit(b)
	code, _ := a.NewInvite(control.CreateInvite{})
	f.DropPackets(func(p simnet.Packet) bool { return (c.Sent(p) || c.Gets(p)) && done(a, c) })
	ended := make(chan error, 1)
	go func() {
		_, err := c.JoinVia(code, a)
		ended <- err
	}()
	time.Sleep(time.Second)
	c.Crash()
	if err := <-ended; err == nil {
		t.Error("joined without an answer")
	}
	f.DropPackets(nil)
	time.Sleep(later)
	c.Start()
	_, err := c.JoinVia(code, a)
	if later > api.InviteLife {
		meshtest.WantCode(t, err, problem.CodeInviteExpired)
		code, _ = b.NewInvite(control.CreateInvite{})
		_, err = c.JoinVia(code, b)
	}
	if err != nil {
		t.Errorf("joining again: %v", err)
	}
	f.WantMembers(2*time.Second, f.Nodes, f.Nodes...)
	f.WantSeen(40*time.Second, control.Online, f.Nodes, f.Nodes)
	f.WantSameRecords(time.Minute, f.Nodes...)
	if n := a.Admissions(c); later == 0 && n != 1 {
		t.Errorf("%d admissions of nas-c", n)
	}
}

// appliance replace names the joiner as soon as this call returns.
func TestFollowInvite_WaitsUntilTheJoinerIsAMember(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		code, number := a.NewInvite(control.CreateInvite{})
		resume := time.Now().Add(2 * time.Second)
		f.DropPackets(func(simnet.Packet) bool { return time.Now().Before(resume) && len(usedInvites(a)) > 0 })
		joined := make(chan error, 1)
		go func() {
			_, err := b.JoinVia(code, a)
			joined <- err
		}()
		a.Check(a.FollowInvite(a.Ctx(), control.InviteRequest{Number: number}, func(control.Invite) error { return nil }))
		if members := a.MemberNames(); len(members) != 2 {
			f.T.Errorf("the members are %q", members)
		}
		b.Check(<-joined)
	})
}

// usedInvites returns the numbers of m's used invites.
func usedInvites(m *meshtest.Member) []uint64 {
	var used []uint64
	for number := uint64(1); ; number++ {
		inv, err := m.InviteNumber(number)
		if err != nil {
			return used
		}
		if inv.State == control.UsedInvite {
			used = append(used, number)
		}
	}
}

//test:full
func TestMembership_IgnoresClockSkew(t *testing.T) {
	meshtest.SkipIfRace(t)
	const year = 365 * 24 * time.Hour
	meshtest.WithCluster(t, 5, func(f *meshtest.Cluster) {
		for i, skew := range []time.Duration{-year, year, 0, -year, year} {
			m := f.Nodes[i]
			m.Halt()
			m.SetSkew(skew)
			m.Start()
		}
		for i := range f.Nodes[1:] {
			f.Nodes[i/2].Admit(f.Nodes[i+1])
		}
		f.WantMembers(2*time.Second, f.Nodes, f.Nodes...)
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
		gone := f.Nodes[4]
		f.Nodes[3].Remove(gone)
		f.WantMembers(5*time.Second, f.Except(gone), f.Except(gone)...)
		for _, m := range f.Except(gone) {
			m.Restart()
		}
		f.WantMembers(5*time.Second, f.Except(gone), f.Except(gone)...)
		f.WantSameRecords(time.Minute, f.Except(gone)...)
	})
}

func TestMembership_RestoredFromMirror(t *testing.T) {
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		c := f.Nodes[2]
		f.Nodes[0].Remove(f.Nodes[3])
		rest := f.Nodes[:3]
		f.WantMembers(5*time.Second, rest, rest...)
		c.LoseDatabase()
		f.WantMembers(0, rest, rest...)
		f.WantSeen(time.Minute, control.Online, rest, rest)
		f.WantSameRecords(time.Minute, rest...)
	})
}

func TestRemove_IsMirroredImmediately(t *testing.T) {
	meshtest.WithMesh(t, 3, func(f *meshtest.Cluster) {
		a, c := f.Nodes[0], f.Nodes[2]
		mirror := a.UseMirror()
		a.Remove(c)
		copied, err := state.OpenMemory()
		if err != nil {
			f.T.Fatal(err)
		}
		defer copied.Close() //nolint:errcheck // in memory
		if err := copied.UseMirror(mirror, new(state.Mended)); err != nil {
			f.T.Fatal(err)
		}
		if err := copied.View(func(tx *state.Tx) error {
			records, err := tx.Records()
			if !slices.ContainsFunc(records, func(r state.Record) bool {
				record, err := certs.ParseRecord(r.Raw)
				return err == nil && record.Kind() == certs.Revoke
			}) {
				f.T.Error("the mirror has no revocation")
			}
			return err
		}); err != nil {
			f.T.Error(err)
		}
	})
}
