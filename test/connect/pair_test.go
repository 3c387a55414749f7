package connect

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// applianceList returns the name and state of every appliance that m lists, separated by commas.
func applianceList(m *meshtest.Member) string {
	m.T.Helper()
	list, err := m.Appliances(m.Ctx(), control.AppliancesRequest{})
	if err != nil {
		m.T.Fatal(err)
	}
	var names []string
	for _, p := range list {
		names = append(names, p.Name+" "+p.State)
	}
	return strings.Join(names, ", ")
}

// wantPaired checks that nas-a and nas-b know each other and are online.
func wantPaired(a, b *meshtest.Member) {
	a.T.Helper()
	if applianceList(a) != "nas-a online, nas-b online" || applianceList(b) != "nas-b online, nas-a online" {
		a.T.Errorf("nas-a knows %s; nas-b knows %s", applianceList(a), applianceList(b))
	}
}

func TestPair_AppliancesListEachOther(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		code, number := a.NewInvite(control.CreateInvite{ReceiveInto: "tank", QuotaBytes: 1 << 30})
		joined, err := b.JoinVia(code, a)
		if err != nil {
			t.Fatal(err)
		}
		if joined.Inviter != "nas-a" || joined.InviterID != a.ID() || joined.MayWriteInto != "tank" ||
			!slices.Equal(joined.Appliances, []string{"nas-a", "nas-b"}) {
			t.Errorf("joined: %+v", joined)
		}
		time.Sleep(10 * time.Second)
		wantPaired(a, b)
		used, err := a.InviteNumber(number)
		if err != nil || used.State != control.UsedInvite || used.UsedBy.Name != "nas-b" || used.UsedBy.ID != b.ID() {
			t.Errorf("invite: %+v, %v", used, err)
		}
		a.Restart()
		b.Restart()
		time.Sleep(10 * time.Second)
		wantPaired(a, b)
	})
}

func TestInvite_WrongSecretUsesUpAttempts(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		code, number := a.NewInvite(control.CreateInvite{})
		right, err := certs.ParseInvite(code)
		if err != nil {
			t.Fatal(err)
		}
		guess, err := certs.NewInvite(a.Identity.ID())
		if err != nil {
			t.Fatal(err)
		}
		guess.ID = right.ID
		for range membership.InviteTries {
			_, err := b.JoinVia(guess.Code(), a)
			meshtest.WantCode(t, err, problem.CodeInviteRefused)
			time.Sleep(2 * time.Second)
		}
		_, err = b.JoinVia(code, a)
		meshtest.WantCode(t, err, problem.CodeInviteRefused) // no attempts remain for the correct code
		shown, err := a.InviteNumber(number)
		if err != nil || shown.State == control.OpenInvite {
			t.Errorf("invite: %+v, %v", shown, err)
		}
		if applianceList(a) != "nas-a online" || applianceList(b) != "nas-b online" {
			t.Errorf("nas-a knows %s; nas-b knows %s", applianceList(a), applianceList(b))
		}
	})
}

func TestInvite_RejectedByOtherAppliance(t *testing.T) {
	meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
		t := f.T
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		code, _ := a.NewInvite(control.CreateInvite{})
		_, err := b.JoinVia(code, c)
		meshtest.WantCode(t, err, problem.CodeInviteRefused) // no invite is open there
		c.NewInvite(control.CreateInvite{})
		_, err = b.JoinVia(code, c)
		meshtest.WantCode(t, err, problem.CodeInviteMismatch)
		if applianceList(b) != "nas-b online" || applianceList(c) != "nas-c online" {
			t.Errorf("nas-b knows %s; nas-c knows %s", applianceList(b), applianceList(c))
		}
	})
}

func TestInvite_SingleUse(t *testing.T) {
	meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
		t := f.T
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		code, _ := a.NewInvite(control.CreateInvite{})
		if _, err := b.JoinVia(code, a); err != nil {
			t.Fatal(err)
		}
		_, err := c.JoinVia(code, a)
		meshtest.WantCode(t, err, problem.CodeInviteUsed)
		if err != nil && !strings.Contains(err.Error(), b.Identity.ID().Short()) {
			t.Errorf("the error does not say who used it: %v", err)
		}
		if _, err := b.JoinVia(code, a); err != nil {
			t.Errorf("repeated join with the same key: %v", err)
		}
		if open, err := a.Invites(a.Ctx(), control.None{}); len(open) != 0 || err != nil {
			t.Errorf("open invites: %+v, %v", open, err)
		}
	})
}

//test:full
func TestInvite_Expired(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		code, _ := a.NewInvite(control.CreateInvite{TTLSeconds: 60})
		a.NewInvite(control.CreateInvite{}) // a second invite keeps pairing open
		time.Sleep(3 * time.Minute)
		_, err := b.JoinVia(code, a)
		meshtest.WantCode(t, err, problem.CodeInviteExpired)
		if err != nil && err.Error() != "this invite expired 2 minutes ago." {
			t.Errorf("error is %v", err)
		}
		time.Sleep(2 * time.Hour)
		_, err = b.JoinVia(code, a)
		meshtest.WantCode(t, err, problem.CodeInviteRefused)
		if err != nil && err.Error() != "10.0.0.1 has no open invite." {
			t.Errorf("error is %v", err)
		}
	})
}

func TestInvite_Revoked(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		code, number := a.NewInvite(control.CreateInvite{})
		if got, err := a.RevokeInvite(a.Ctx(), control.InviteRequest{Number: number}); err != nil ||
			got.State != control.RevokedInvite {
			t.Fatalf("revoke: %+v, %v", got, err)
		}
		_, err := b.JoinVia(code, a)
		meshtest.WantCode(t, err, problem.CodeInviteRefused)
		_, err = a.RevokeInvite(a.Ctx(), control.InviteRequest{Number: number})
		meshtest.WantCode(t, err, problem.CodeInviteNotFound)
	})
}

func TestJoin_RejectsOwnInvite(t *testing.T) {
	meshtest.WithCluster(t, 1, func(f *meshtest.Cluster) {
		t := f.T
		code, _ := f.Nodes[0].NewInvite(control.CreateInvite{})
		_, err := f.Nodes[0].JoinVia(code, f.Nodes[0])
		meshtest.WantCode(t, err, problem.CodeUsage)
		_, err = f.Nodes[0].JoinVia(code[:20], f.Nodes[0])
		meshtest.WantCode(t, err, problem.CodeUsage)
	})
}

func TestJoin_RejectsNameInUse(t *testing.T) {
	meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
		t := f.T
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		c.Halt()
		c.Name = "nas-b"
		c.Start()
		code, _ := a.NewInvite(control.CreateInvite{})
		_, err := c.JoinVia(code, a)
		meshtest.WantCode(t, err, problem.CodeNameTaken)
		c.Halt()
		c.Name = "nas-c"
		c.Start()
		if _, err := c.JoinVia(code, a); err != nil {
			t.Errorf("under another name: %v", err)
		}
	})
}

func TestJoin_CanBeRetried(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		code, _ := a.NewInvite(control.CreateInvite{})
		f.MuteWhen(a, func() bool { return strings.Contains(applianceList(a), "nas-b") })
		_, err := b.JoinVia(code, a)
		if err == nil {
			t.Error("joined without an answer")
		}
		f.DropPackets(nil)
		if _, err := b.JoinVia(code, a); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		wantPaired(a, b)
	})
}

func TestFollowInvite_ReportsUse(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		code, number := a.NewInvite(control.CreateInvite{})
		var told []string
		ended := make(chan error, 1)
		go func() {
			ended <- a.FollowInvite(a.Ctx(), control.InviteRequest{Number: number}, func(i control.Invite) error {
				told = append(told, i.State)
				return nil
			})
		}()
		time.Sleep(5 * time.Second)
		if _, err := b.JoinVia(code, a); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; err != nil || !slices.Equal(told, []string{control.OpenInvite, control.UsedInvite}) {
			t.Errorf("states = %q, %v", told, err)
		}
	})
}

func TestJoin_ReportsOwnAddress(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		code, _ := a.NewInvite(control.CreateInvite{})
		for _, open := range []bool{false, true} {
			if open {
				b.NewInvite(control.CreateInvite{}) // b now accepts connections from non-members
			}
			_, err := b.JoinVia(code, b)
			meshtest.WantCode(f.T, err, problem.CodeInviteMismatch)
			if err == nil || !strings.Contains(err.Error(), "10.0.0.2 is nas-b itself") {
				f.T.Errorf("with an invite open %v: %v", open, err)
			}
		}
	})
}
