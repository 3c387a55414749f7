package ownersim

import (
	"context"
	"path/filepath"
	"time"

	"btrmesh/mesh/core/control"
)

// This file has the histories in which a daemon outside the mesh is the gateway of all members, and hosts their vault.

const (
	guestQuota = 1 << 30
	// registrationTime is how long an appliance may take to find its gateway again.
	registrationTime = 20 * time.Second
)

var (
	restartOutsider = operation{"restart the gateway and host", harmless, (*sim).restartOutsider}
	switchGateway   = operation{"gateway off, on", harmless, (*sim).switchGateway}
	readmit         = operation{"gateway revoke, leave, use", harmless, (*sim).readmit}
	endGuest        = operation{"guest end, vault host", harmless, (*sim).endGuest}
	limitGuest      = operation{"guest limit", harmless, (*sim).limitGuest}
)

var outsiderRoutines = [][]operation{
	{update, restartOutsider, update},
	{switchGateway, update, restoreFile},
	{readmit, update, inspectRestore},
	{endGuest, update, checkVault},
	{limitGuest, shorten, update, pruneVault},
}

// useOutsider makes the outsider the gateway of every appliance.
func (s *sim) useOutsider() {
	s.outsider = &node{Appliance: s.Outsider}
	s.setGateway(true)
	for _, n := range s.nodes {
		s.useGateway(n)
	}
}

func (s *sim) setGateway(on bool) {
	s.note(s.outsider, "gateway on: %t", on)
	s.must(errorOf(call(s.t.Context(), s.outsider, control.RouteGatewaySwitch, "", control.SwitchGateway{On: on})))
}

func (s *sim) useGateway(n *node) {
	s.note(n, "use the gateway")
	invite, err := call(s.t.Context(), s.outsider, control.RouteGatewayInvite, "", control.InviteToGateway{Name: n.Name()})
	s.must(err)
	s.must(errorOf(call(s.t.Context(), n, control.RouteGatewayUse, "", control.UseGateway{Code: invite.Code, Address: s.outsider.Address()})))
}

// addressOf returns the address at which other appliances reach n.
func (s *sim) addressOf(n *node) string {
	if s.outsider != nil {
		return s.outsider.Address()
	}
	return n.Address()
}

// awaitReconnection lets the members find each other again after their gateway was away.
func (s *sim) awaitReconnection() bool {
	s.sleep(registrationTime + reconnectTime)
	s.poweredAt = time.Now()
	return true
}

func (s *sim) restartOutsider() bool {
	s.note(s.outsider, "power off and on")
	s.outsider.Kill()
	s.sleep(s.moment() * 100)
	s.outsider.Start()
	return s.awaitReconnection()
}

func (s *sim) switchGateway() bool {
	s.setGateway(false)
	s.sleep(time.Minute)
	s.setGateway(true)
	return s.awaitReconnection()
}

// readmit ends the admission of an appliance from both sides, and admits it again.
func (s *sim) readmit() bool {
	ctx := s.t.Context()
	s.note(s.at, "leave the gateway")
	s.must(errorOf(call(ctx, s.outsider, control.RouteGatewayRevoke, "", control.RevokeGatewayClient{Client: s.at.Name()})))
	s.must(errorOf(call(ctx, s.at, control.RouteGatewayLeave, "", control.LeaveGateway{Gateway: s.outsider.Address()})))
	s.useGateway(s.at)
	return s.awaitReconnection()
}

// hostVault returns the code with which a vault can be kept in dir.
func (s *sim) hostVault(ctx context.Context, dir string) string {
	s.note(s.outsider, "host a vault")
	req := control.HostVault{Directory: dir, QuotaBytes: new(int64(guestQuota)), MinKeepSeconds: new(int64(time.Hour.Seconds()))}
	hosted, err := call(ctx, s.outsider, control.RouteGuestHost, "", req)
	s.must(err)
	return hosted.Code
}

// newVaultDirectory returns a directory whose last element is unique, since that names a guest.
func (s *sim) newVaultDirectory() string {
	return filepath.Join(s.t.TempDir(), s.uniqueName("vault-"))
}

func (s *sim) hostedVault() (*vault, bool) { return s.at.vault, s.at.vault != nil && s.outsider != nil }

// endGuest ends the guest and lets it back in with a new code. The vault must be as it was.
func (s *sim) endGuest() bool {
	v, ok := s.hostedVault()
	if !ok {
		return false
	}
	s.settle()
	s.must(errorOf(call(s.t.Context(), s.outsider, control.RouteGuestEnd, filepath.Base(v.mountPoint), control.EndGuest{})))
	again := control.AddVault{Name: v.name, Location: s.hostVault(s.t.Context(), v.mountPoint), At: s.outsider.Address()}
	s.must(errorOf(call(s.t.Context(), s.at, control.RouteVaultAdd, "", again)))
	return true
}

// limitGuest stops keeping deleted files. Their expiry must take nothing that the vault still needs.
func (s *sim) limitGuest() bool {
	v, ok := s.hostedVault()
	if !ok {
		return false
	}
	s.note(s.outsider, "keep no deleted files")
	limit := control.LimitGuest{MinKeepSeconds: new(int64(0))}
	s.must(errorOf(call(s.t.Context(), s.outsider, control.RouteGuestLimit, filepath.Base(v.mountPoint), limit)))
	return true
}
