package connect

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestGateway_UnreachableMemberIsNamedUntilTheHintIsFollowed(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		h.IsStrict.Store(true)
		a, b := h.A, h.B
		h.Server.AutoPools = true
		h.Server.Volume.Unmount(syscall.ENOENT)
		h.Server.Restart()
		h.Server.Admit(a)
		h.Server.Admit(b)
		b.Grant(a)
		h.WantPath(30*time.Second, control.Unreachable)

		const remedy = "on nas-c: sudo btrmesh gateway on"
		_, err := a.Ping(a.Ctx(), control.ApplianceRequest{Appliance: b.Name})
		if err == nil || !slices.Contains(problem.AsError(err).Hints.Strings(), remedy) {
			t.Errorf("ping failed with %v, want the hint %q", err, remedy)
		}
		if found := a.ConditionsOf("appliance.unreachable"); len(found) != 1 || found[0].Hints[0].String() != remedy {
			t.Errorf("the warnings are %+v, want one with the hint %q", found, remedy)
		}
		a.SetTrust(b, true)
		a.NewShare("photos", map[string]string{"one": "good"})
		a.ProtectAll()
		time.Sleep(5 * time.Minute)
		a.WantTasks("")
		a.WantMention("nas-b is unreachable")

		h.Server.MustSwitchGateway(true)
		h.WantPath(30*time.Second, "via nas-c")
		time.Sleep(5 * time.Minute)
		b.WantReplicaOf(a, "photos")
		a.WantCondition("appliance.unreachable", false)

		h.Server.MustSwitchGateway(false)
		h.WantPath(time.Minute, control.Unreachable)
	})
}

func TestGateway_MembersLearnOfItWithoutWaitingForGossip(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		h.Server.Admit(h.A)
		h.Server.Admit(h.B)
		time.Sleep(time.Minute)
		for _, isOn := range []bool{true, false, true} {
			h.Server.MustSwitchGateway(isOn)
			time.Sleep(20 * time.Millisecond)
			for _, m := range []*meshtest.Member{h.A, h.B} {
				if isKnown := slices.Contains(m.Peers.MemberGateways(), h.Server.Me); isKnown != isOn {
					t.Errorf("%s takes nas-c for a gateway: %t, want %t", m.Name, isKnown, isOn)
				}
			}
		}
	})
}

//test:full
func TestGateway_RentedServerPairsAndIntroducesWithoutBecomingAMember(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		a, b := h.A, h.B
		h.PairThroughRentedServer()
		h.WantPath(10*time.Second, "direct")
		a.NewShare("photos", map[string]string{"video": meshtest.Blob(1, 6<<20)})
		a.Add("photos", b, 60)
		a.WantSynced()
		b.WantReplicaOf(a, "photos")
		if carried := h.Carried(); carried == 0 || carried > 200<<10 {
			t.Errorf("the gateway carried %d bytes, want only the pairing and the introductions", carried)
		}
		if names := h.Server.MemberNames(); len(names) != 0 {
			t.Errorf("the server knows the members %q", names)
		}
		if got := a.ApplianceDetails(b).Addresses; len(got) != 1 || got[0].From != control.AddressAnnounced {
			t.Errorf("nas-a would dial nas-b at %+v, which could spoil the next punch", got)
		}

		a.Restart()
		b.LoseDatabase()
		h.WantPath(20*time.Second, "direct")
	})
}

//test:full
func TestGateway_OnlyTheCalleeNeedsToBeRegistered(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		h.IsStrict.Store(true)
		a, b := h.A, h.B
		h.PairThroughRentedServer()
		_, err := b.LeaveGateway(b.Ctx(), control.LeaveGateway{Gateway: h.Server.Addr()})
		b.Check(err)
		h.WantPath(time.Minute, "via 10.0.0.3")
		a.Grant(b)
		for _, way := range [][2]*meshtest.Member{{a, b}, {b, a}} {
			share := "of-" + way[0].Name
			way[0].NewShare(share, map[string]string{"video": meshtest.Blob(1, 5<<20)})
			way[0].Add(share, way[1], 60)
			way[0].WantSynced()
			way[1].WantReplicaOf(way[0], share)
		}
	})
}

// startSlowCopy returns a task whose first run is in progress, and lasts about two minutes.
func startSlowCopy(h *meshtest.Homes) string {
	files := map[string]string{}
	for i := range 6 {
		files[fmt.Sprint("video", i)] = meshtest.Blob(byte(i), 1<<20)
	}
	h.A.NewShare("photos", files)
	_, err := h.A.SetLimit(h.A.Ctx(), control.SetLimit{Appliance: h.B.Name, LimitBytesPerSecond: 64 << 10})
	h.A.Check(err)
	task := h.A.Add("photos", h.B, 3600)
	h.A.UntilRunning(task)
	time.Sleep(40 * time.Second)
	return task
}

func wantOneGoodRun(h *meshtest.Homes, task string) {
	h.T.Helper()
	h.Eventually(5*time.Minute, "the run ends", func() bool { return h.A.Shown(task).Progress == nil })
	defer h.WantConsistent()
	h.A.WantHistory(task, "1 full ok")
	h.B.WantReceived("photos@nas-a", "1 full ok")
	h.B.WantReplicaOf(h.A, "photos")
}

//test:full
func TestGateway_RunSurvivesTheEndOfAPunchedPath(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		h.PairThroughRentedServer()
		h.WantPath(10*time.Second, "direct")
		task := startSlowCopy(h)
		h.IsStrict.Store(true)
		wantOneGoodRun(h, task)
		h.WantPath(time.Second, "via 10.0.0.3")

		h.IsStrict.Store(false)
		h.WantPath(3*time.Minute, "direct")
	})
}

//test:full
func TestGateway_RunSurvivesItsRestart(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		h.IsStrict.Store(true)
		h.PairThroughRentedServer()
		h.WantPath(20*time.Second, "via 10.0.0.3")
		task := startSlowCopy(h)
		h.Server.Crash()
		time.Sleep(30 * time.Second)
		h.Server.Start()
		wantOneGoodRun(h, task)
	})
}

//test:full
//test:race
func TestGateway_RunContinuesWhileTheConnectionBecomesDirect(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		h.IsStrict.Store(true)
		h.PairThroughRentedServer()
		h.WantPath(20*time.Second, "via 10.0.0.3")
		h.IsStrict.Store(false)
		wantOneGoodRun(h, startSlowCopy(h))
		h.WantPath(2*time.Minute, "direct")
	})
}

//test:race
func TestGateway_CodeAdmitsOneApplianceUntilItIsRevoked(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		a, b, server := h.A, h.B, h.Server
		_, err := server.InviteToGateway(server.Ctx(), control.InviteToGateway{})
		meshtest.WantCode(t, err, problem.CodeGatewayOff)
		server.MustSwitchGateway(true)
		invite, err := server.InviteToGateway(server.Ctx(), control.InviteToGateway{TTLSeconds: 3600})
		server.Check(err)
		use := control.UseGateway{Code: invite.Code, Address: server.Addr()}
		for range 2 {
			_, err = a.UseGateway(a.Ctx(), use)
			a.Check(err)
		}
		_, err = b.UseGateway(b.Ctx(), use)
		meshtest.WantCode(t, err, problem.CodeInviteRefused)
		_, err = b.JoinVia(invite.Code, server)
		if err == nil || !strings.Contains(err.Error(), "gateway use") || strings.Contains(err.Error(), invite.Code) {
			t.Errorf("pairing with a gateway's code: %v", err)
		}

		late, err := server.InviteToGateway(server.Ctx(), control.InviteToGateway{TTLSeconds: 60})
		server.Check(err)
		time.Sleep(2 * time.Minute)
		_, err = b.UseGateway(b.Ctx(), control.UseGateway{Code: late.Code, Address: server.Addr()})
		meshtest.WantCode(t, err, problem.CodeInviteRefused)

		a.WantCondition("gateway.lost", false)
		_, err = server.RevokeGatewayClient(server.Ctx(), control.RevokeGatewayClient{Client: invite.Name})
		server.Check(err)
		time.Sleep(3 * time.Minute)
		a.WantCondition("gateway.lost", true)
		_, err = a.UseGateway(a.Ctx(), use)
		meshtest.WantCode(t, err, problem.CodeInviteRefused)
		if strings.Contains(a.Log.String()+server.Log.String(), invite.Code[30:]) {
			t.Error("a log contains the code")
		}
	})
}

//test:full
func TestGateway_ConnectsNoJoinerWithoutAnInvite(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		h.Server.MustSwitchGateway(true)
		h.A.MustUseGateway(h.Server)
		code, _ := h.A.NewInvite(control.CreateInvite{})
		time.Sleep(2 * time.Hour)
		began := time.Now()
		_, err := h.B.JoinVia(code, h.Server)
		meshtest.WantCode(t, err, problem.CodeInviteRefused)
		if h.Carried() != 0 || time.Since(began) > time.Second {
			t.Errorf("the gateway carried %d bytes, and refused after %s", h.Carried(), time.Since(began))
		}
	})
}

func TestPair_WorksWithoutUDP(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		(&meshtest.Homes{Cluster: f}).Hide()
		a, b := f.Nodes[0], f.Nodes[1]
		f.Cut(a, b)
		a.Admit(b)
		f.WantSeen(30*time.Second, control.Online, f.Nodes, f.Nodes)
		if got := a.ApplianceDetails(b); got.Transport != control.TCP || got.Path != control.PathDirect {
			t.Errorf("nas-b is connected as %+v", got)
		}
	})
}

//test:race
func TestFailover_TreatsAnUnreachableSourceAsRunning(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		h.IsStrict.Store(true)
		a, b := h.A, h.B
		h.Server.Admit(a)
		h.Server.Admit(b)
		h.Server.MustSwitchGateway(true)
		b.Grant(a)
		h.WantPath(30*time.Second, "via nas-c")
		a.NewShare("photos", map[string]string{"one": "good"})
		a.Add("photos", b, 60)
		a.WantSynced()
		h.Server.MustSwitchGateway(false)
		h.WantPath(time.Minute, control.Unreachable)
		_, err := b.ReplaceAppliance(b.Ctx(), control.ReplaceAppliance{Appliance: a.Name, Successor: h.Server.Name})
		meshtest.WantCode(t, err, problem.CodeUsage)
		if done := b.Succeeds(b.TryFailover(a)); !strings.Contains(meshtest.WarningsOf(done), "nas-a") {
			t.Error("the failover does not warn that nas-a still runs")
		}
	})
}
