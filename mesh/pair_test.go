package mesh

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	membership "btrmesh/mesh/member"
)

// newInvite creates an invite on m and returns its code and number.
func (m *member) newInvite(req control.CreateInvite) (string, uint64) {
	m.t.Helper()
	inv, err := m.Invite(m.ctx(), req)
	if err != nil {
		m.t.Fatal(err)
	}
	return inv.Code, inv.Number
}

// joinVia makes m join the mesh through the given node.
func (m *member) joinVia(code string, at *member) (control.Joined, error) {
	return m.API.Join(m.ctx(), control.JoinMesh{Code: code, Address: at.address()})
}

// applianceList returns the name and state of every appliance that m lists, separated by commas.
func (m *member) applianceList() string {
	m.t.Helper()
	list, err := m.Appliances(m.ctx(), control.AppliancesRequest{})
	if err != nil {
		m.t.Fatal(err)
	}
	var names []string
	for _, p := range list {
		names = append(names, p.Name+" "+p.State)
	}
	return strings.Join(names, ", ")
}

// wantPaired checks that nas-a and nas-b know each other and are online.
func wantPaired(a, b *member) {
	a.t.Helper()
	if a.applianceList() != "nas-a online, nas-b online" || b.applianceList() != "nas-b online, nas-a online" {
		a.t.Errorf("nas-a knows %s; nas-b knows %s", a.applianceList(), b.applianceList())
	}
}

func TestPair_AppliancesListEachOther(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		code, number := a.newInvite(control.CreateInvite{ReceiveInto: "tank", QuotaBytes: 1 << 30})
		joined, err := b.joinVia(code, a)
		if err != nil {
			t.Fatal(err)
		}
		if joined.Inviter != "nas-a" || joined.InviterID != a.id() || joined.MayWriteInto != "tank" ||
			!slices.Equal(joined.Appliances, []string{"nas-a", "nas-b"}) {
			t.Errorf("joined: %+v", joined)
		}
		time.Sleep(10 * time.Second)
		wantPaired(a, b)
		used, err := a.InviteNumber(number)
		if err != nil || used.State != control.UsedInvite || used.UsedBy.Name != "nas-b" || used.UsedBy.ID != b.id() {
			t.Errorf("invite: %+v, %v", used, err)
		}
		a.restart()
		b.restart()
		time.Sleep(10 * time.Second)
		wantPaired(a, b)
	})
}

func TestInvite_WrongSecretUsesUpAttempts(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		code, number := a.newInvite(control.CreateInvite{})
		right, err := certs.ParseInvite(code)
		if err != nil {
			t.Fatal(err)
		}
		guess, err := certs.NewInvite(a.identity.ID())
		if err != nil {
			t.Fatal(err)
		}
		guess.ID = right.ID
		for range membership.InviteTries {
			_, err := b.joinVia(guess.Code(), a)
			wantCode(t, err, control.CodeInviteRefused)
			time.Sleep(2 * time.Second)
		}
		_, err = b.joinVia(code, a)
		wantCode(t, err, control.CodeInviteRefused) // no attempts remain for the correct code
		shown, err := a.InviteNumber(number)
		if err != nil || shown.State == control.OpenInvite {
			t.Errorf("invite: %+v, %v", shown, err)
		}
		if a.applianceList() != "nas-a online" || b.applianceList() != "nas-b online" {
			t.Errorf("nas-a knows %s; nas-b knows %s", a.applianceList(), b.applianceList())
		}
	})
}

func TestInvite_RejectedByOtherAppliance(t *testing.T) {
	withCluster(t, 3, func(f *cluster) {
		t := f.t
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		code, _ := a.newInvite(control.CreateInvite{})
		_, err := b.joinVia(code, c)
		wantCode(t, err, control.CodeInviteRefused) // no invite is open there
		c.newInvite(control.CreateInvite{})
		_, err = b.joinVia(code, c)
		wantCode(t, err, control.CodeInviteMismatch)
		if b.applianceList() != "nas-b online" || c.applianceList() != "nas-c online" {
			t.Errorf("nas-b knows %s; nas-c knows %s", b.applianceList(), c.applianceList())
		}
	})
}

func TestInvite_SingleUse(t *testing.T) {
	withCluster(t, 3, func(f *cluster) {
		t := f.t
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		code, _ := a.newInvite(control.CreateInvite{})
		if _, err := b.joinVia(code, a); err != nil {
			t.Fatal(err)
		}
		_, err := c.joinVia(code, a)
		wantCode(t, err, control.CodeInviteUsed)
		if err != nil && !strings.Contains(err.Error(), b.identity.ID().Short()) {
			t.Errorf("the error does not say who used it: %v", err)
		}
		if _, err := b.joinVia(code, a); err != nil {
			t.Errorf("repeated join with the same key: %v", err)
		}
		if open, err := a.Invites(a.ctx(), control.None{}); len(open) != 0 || err != nil {
			t.Errorf("open invites: %+v, %v", open, err)
		}
	})
}

func TestInvite_Expired(t *testing.T) {
	skipIfRace(t)
	withCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		code, _ := a.newInvite(control.CreateInvite{TTLSeconds: 60})
		a.newInvite(control.CreateInvite{}) // a second invite keeps pairing open
		time.Sleep(3 * time.Minute)
		_, err := b.joinVia(code, a)
		wantCode(t, err, control.CodeInviteExpired)
		if err != nil && err.Error() != "this invite expired 2 minutes ago." {
			t.Errorf("error is %v", err)
		}
		time.Sleep(2 * time.Hour)
		_, err = b.joinVia(code, a)
		wantCode(t, err, control.CodeInviteRefused)
		if err != nil && err.Error() != "10.0.0.1 has no open invite." {
			t.Errorf("error is %v", err)
		}
	})
}

func TestInvite_Revoked(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		code, number := a.newInvite(control.CreateInvite{})
		if got, err := a.RevokeInvite(a.ctx(), control.InviteRequest{Number: number}); err != nil ||
			got.State != control.RevokedInvite {
			t.Fatalf("revoke: %+v, %v", got, err)
		}
		_, err := b.joinVia(code, a)
		wantCode(t, err, control.CodeInviteRefused)
		_, err = a.RevokeInvite(a.ctx(), control.InviteRequest{Number: number})
		wantCode(t, err, control.CodeInviteNotFound)
	})
}

func TestJoin_RejectsOwnInvite(t *testing.T) {
	withCluster(t, 1, func(f *cluster) {
		t := f.t
		code, _ := f.nodes[0].newInvite(control.CreateInvite{})
		_, err := f.nodes[0].joinVia(code, f.nodes[0])
		wantCode(t, err, control.CodeUsage)
		_, err = f.nodes[0].joinVia(code[:20], f.nodes[0])
		wantCode(t, err, control.CodeUsage)
	})
}

func TestJoin_RejectsNameInUse(t *testing.T) {
	withCluster(t, 3, func(f *cluster) {
		t := f.t
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		c.halt()
		c.name = "nas-b"
		c.start()
		code, _ := a.newInvite(control.CreateInvite{})
		_, err := c.joinVia(code, a)
		wantCode(t, err, control.CodeNameTaken)
		c.halt()
		c.name = "nas-c"
		c.start()
		if _, err := c.joinVia(code, a); err != nil {
			t.Errorf("under another name: %v", err)
		}
	})
}

func TestJoin_CanBeRetried(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		code, _ := a.newInvite(control.CreateInvite{})
		f.muteWhen(a, func() bool { return strings.Contains(a.applianceList(), "nas-b") })
		_, err := b.joinVia(code, a)
		if err == nil {
			t.Error("joined without an answer")
		}
		f.dropPackets(nil)
		if _, err := b.joinVia(code, a); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		wantPaired(a, b)
	})
}

func TestFollowInvite_ReportsUse(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		code, number := a.newInvite(control.CreateInvite{})
		var told []string
		ended := make(chan error, 1)
		go func() {
			ended <- a.FollowInvite(a.ctx(), control.InviteRequest{Number: number}, func(i control.Invite) error {
				told = append(told, i.State)
				return nil
			})
		}()
		time.Sleep(5 * time.Second)
		if _, err := b.joinVia(code, a); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; err != nil || !slices.Equal(told, []string{control.OpenInvite, control.UsedInvite}) {
			t.Errorf("states = %q, %v", told, err)
		}
	})
}

func TestJoin_ReportsOwnAddress(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		code, _ := a.newInvite(control.CreateInvite{})
		for _, open := range []bool{false, true} {
			if open {
				b.newInvite(control.CreateInvite{}) // b now accepts connections from non-members
			}
			_, err := b.joinVia(code, b)
			wantCode(f.t, err, control.CodeInviteMismatch)
			if err == nil || !strings.Contains(err.Error(), "10.0.0.2 is nas-b itself") {
				f.t.Errorf("with an invite open %v: %v", open, err)
			}
		}
	})
}
