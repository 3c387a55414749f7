package connect

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"btrmesh/certs"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/stream/wire"
	"btrmesh/test/support/meshtest"
)

//test:race
func TestInvite_ConcurrentJoinsAdmitOne(t *testing.T) {
	const many = 20
	meshtest.WithCluster(t, many+1, func(f *meshtest.Cluster) {
		t := f.T
		a := f.Nodes[0]
		code, _ := a.NewInvite(control.CreateInvite{})
		ended := make(chan error, many)
		for _, m := range f.Nodes[1:] {
			go func() {
				_, err := m.JoinVia(code, a)
				ended <- err
			}()
		}
		admitted := 0
		for range many {
			if err := <-ended; err == nil {
				admitted++
			}
		}
		if admitted != 1 {
			t.Errorf("%d were admitted", admitted)
		}
		if got := strings.Count(applianceList(a), "nas-"); got != 2 {
			t.Errorf("nas-a knows %s", applianceList(a))
		}
	})
}

func TestInvite_RedeemIsAtomic(t *testing.T) {
	const many = 100
	meshtest.WithCluster(t, 1, func(f *meshtest.Cluster) {
		t := f.T
		a := f.Nodes[0]
		code, _ := a.NewInvite(control.CreateInvite{})
		inv, err := certs.ParseInvite(code)
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, many)
		for i := range many {
			go func() { ended <- redeemAs(a, inv, byte(i+1)) }()
		}
		admitted, told := 0, map[string]int{}
		for range many {
			err := <-ended
			no, ok := errors.AsType[*wire.Refusal](err)
			switch {
			case err == nil:
				admitted++
			case ok && no.Code == wire.InviteUsed:
				told[no.Args["by"]]++
			default:
				t.Errorf("refused with %v", err)
			}
		}
		if admitted != 1 || len(told) != 1 {
			t.Errorf("%d admitted; refusals name %v", admitted, told)
		}
		used, err := a.InviteNumber(1)
		if err != nil || !strings.Contains(used.UsedBy.ID, slices.Collect(maps.Keys(told))[0]) {
			t.Errorf("used by %+v, %v; refusals name %v", used.UsedBy, err, told)
		}
	})
}

// redeemAs redeems one of m's invites as a fake appliance.
func redeemAs(m *meshtest.Member, inv certs.Invite, who byte) error {
	key := ed25519.PublicKey(bytes.Repeat([]byte{who}, ed25519.PublicKeySize))
	peer, exporter := certs.IDOf(key), []byte("exporter")
	_, err := m.Daemon.Node.Redeem(m.Ctx(), wire.JoinRequest{
		Name: fmt.Sprintf("nas-%d", who), Peer: peer, Key: key,
		Remote:   netip.MustParseAddrPort("10.0.0.9:7945"),
		InviteID: inv.ID, Exporter: exporter, Proof: inv.Key().Joiner(exporter, peer, m.Identity.ID()),
	})
	return err
}

func TestInvite_GrantIsAppliedOnce(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		code, _ := b.NewInvite(control.CreateInvite{ReceiveInto: "tank"})
		if _, err := a.JoinVia(code, b); err != nil {
			t.Fatal(err)
		}
		meshtest.Deny(t, b)
		if _, err := a.JoinVia(code, b); err != nil {
			t.Fatal(err)
		}
		var grants []state.Grant
		b.View(func(tx *state.Tx) (err error) {
			grants, err = tx.Grants()
			return err
		})
		if len(grants) != 0 {
			t.Errorf("a grant that was withdrawn is back: %+v", grants)
		}
	})
}

// The clock is far ahead when the invite is created and is corrected afterwards.
func TestInvite_ClosesAfterClockCorrection(t *testing.T) {
	meshtest.WithCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.SetSkew(meshtest.TenYears)
		a.NewInvite(control.CreateInvite{})
		a.SetSkew(0)
		if a.Members.Pairing() {
			f.T.Error("pairing is still open after the clock was corrected")
		}
	})
}
