package mesh

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/certs"
	"btrmesh/mesh/api"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

func TestJoin_PropagatesToAllMembers(t *testing.T) {
	for _, n := range []int{5, 16} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			withMesh(t, n, func(f *cluster) {
				f.wantSeen(10*time.Second, control.Online, f.nodes, f.nodes)
				f.wantSameRecords(20*time.Second, f.nodes...)
			})
		})
	}
}

func TestJoin_RejectsMemberOfAnotherMesh(t *testing.T) {
	withCluster(t, 4, func(f *cluster) {
		t := f.t
		a, b, c, d := f.nodes[0], f.nodes[1], f.nodes[2], f.nodes[3]
		a.admit(b)
		c.admit(d)
		code, _ := a.newInvite(control.CreateInvite{})
		_, err := d.joinVia(code, a)
		wantCode(t, err, control.CodeOtherMesh)
		if err != nil && err.Error() != "nas-d already belongs to a mesh of 2 appliances, nas-a to another." {
			t.Errorf("error is %v", err)
		}
		f.wantMembers(0, f.nodes[:2], a, b)
		f.wantMembers(0, f.nodes[2:], c, d)
		if n := a.admissions(d); n != 0 {
			t.Errorf("nas-a signed %d admissions of nas-d", n)
		}
	})
}

func TestJoin_AllowedForSoleFounder(t *testing.T) {
	withCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		a.admit(b)
		c.newInvite(control.CreateInvite{})
		b.admit(c)
		f.wantMembers(2*time.Second, f.nodes, f.nodes...)
		f.wantSeen(10*time.Second, control.Online, f.nodes, f.nodes)
	})
}

// The joiner crashes after each step of the join protocol.
func TestJoin_RecoversFromJoinerCrash(t *testing.T) {
	steps := map[string]func(a, c *member) bool{
		"before the answer":           func(a, c *member) bool { return len(a.usedInvites()) > 1 },
		"after it took the records":   func(_, c *member) bool { return len(c.memberNames()) == 3 },
		"after the inviter confirmed": func(a, _ *member) bool { return len(a.memberNames()) == 3 },
	}
	for name, done := range steps {
		for _, later := range []time.Duration{0, 20 * time.Minute} {
			t.Run(fmt.Sprintf("%s, again after %s", name, later), func(t *testing.T) {
				withCluster(t, 3, func(f *cluster) { f.crashJoining(done, later) })
			})
		}
	}
}

// crashJoining joins the third node through the first and crashes it once done returns true. After the
// delay later, the node retries, with a new invite if the first has expired.
func (f *cluster) crashJoining(done func(a, c *member) bool, later time.Duration) {
	t := f.t
	a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
	a.admit(b)
	code, _ := a.newInvite(control.CreateInvite{})
	f.dropPackets(func(p simnet.Packet) bool { return (c.sent(p) || c.gets(p)) && done(a, c) })
	ended := make(chan error, 1)
	go func() {
		_, err := c.joinVia(code, a)
		ended <- err
	}()
	time.Sleep(time.Second)
	c.crash()
	if err := <-ended; err == nil {
		t.Error("joined without an answer")
	}
	f.dropPackets(nil)
	time.Sleep(later)
	c.start()
	_, err := c.joinVia(code, a)
	if later > api.InviteLife {
		wantCode(t, err, control.CodeInviteExpired)
		code, _ = b.newInvite(control.CreateInvite{})
		_, err = c.joinVia(code, b)
	}
	if err != nil {
		t.Errorf("joining again: %v", err)
	}
	f.wantMembers(2*time.Second, f.nodes, f.nodes...)
	f.wantSeen(40*time.Second, control.Online, f.nodes, f.nodes)
	f.wantSameRecords(time.Minute, f.nodes...)
	if n := a.admissions(c); later == 0 && n != 1 {
		t.Errorf("%d admissions of nas-c", n)
	}
}

// usedInvites returns the numbers of m's used invites.
func (m *member) usedInvites() []uint64 {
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

func TestMembership_IgnoresClockSkew(t *testing.T) {
	skipIfRace(t)
	const year = 365 * 24 * time.Hour
	withCluster(t, 5, func(f *cluster) {
		for i, skew := range []time.Duration{-year, year, 0, -year, year} {
			m := f.nodes[i]
			m.halt()
			m.skew = skew
			m.start()
		}
		for i := range f.nodes[1:] {
			f.nodes[i/2].admit(f.nodes[i+1])
		}
		f.wantMembers(2*time.Second, f.nodes, f.nodes...)
		f.wantSeen(10*time.Second, control.Online, f.nodes, f.nodes)
		gone := f.nodes[4]
		f.nodes[3].remove(gone)
		f.wantMembers(5*time.Second, f.except(gone), f.except(gone)...)
		for _, m := range f.except(gone) {
			m.restart()
		}
		f.wantMembers(5*time.Second, f.except(gone), f.except(gone)...)
		f.wantSameRecords(time.Minute, f.except(gone)...)
	})
}

func TestMembership_RestoredFromMirror(t *testing.T) {
	withMesh(t, 4, func(f *cluster) {
		c := f.nodes[2]
		f.nodes[0].remove(f.nodes[3])
		rest := f.nodes[:3]
		f.wantMembers(5*time.Second, rest, rest...)
		c.loseDatabase()
		f.wantMembers(0, rest, rest...)
		f.wantSeen(time.Minute, control.Online, rest, rest)
		f.wantSameRecords(time.Minute, rest...)
	})
}

func TestRemove_IsMirroredImmediately(t *testing.T) {
	withMesh(t, 3, func(f *cluster) {
		a, c := f.nodes[0], f.nodes[2]
		mirror := a.useMirror()
		a.remove(c)
		copied, err := state.OpenMemory()
		if err != nil {
			f.t.Fatal(err)
		}
		defer copied.Close() //nolint:errcheck // in memory
		if err := copied.UseMirror(mirror, new(state.Mended)); err != nil {
			f.t.Fatal(err)
		}
		if err := copied.View(func(tx *state.Tx) error {
			records, err := tx.Records()
			if !slices.ContainsFunc(records, func(r state.Record) bool {
				record, err := certs.ParseRecord(r.Raw)
				return err == nil && record.Kind() == certs.Revoke
			}) {
				f.t.Error("the mirror has no revocation")
			}
			return err
		}); err != nil {
			f.t.Error(err)
		}
	})
}
