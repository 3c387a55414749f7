package api

import (
	"context"
	"fmt"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/hosting"
	"btrmesh/mesh/core/control"
)

// Guests lists those who keep a vault on this appliance.
func (a *API) Guests(ctx context.Context, _ control.None) ([]control.Guest, error) {
	list := []control.Guest{}
	for _, g := range a.svc.Hosting.Guests(ctx) {
		list = append(list, a.showGuest(g))
	}
	return list, nil
}

func (a *API) showGuest(g hosting.Guest) control.Guest {
	shown := control.Guest{
		Name: g.Name, Directory: g.Directory, State: control.GuestOK, QuotaBytes: g.QuotaBytes, UsedBytes: g.Usage.Bytes,
		DeletedBytes: g.Usage.DeletedBytes, MinKeepSeconds: int64(g.MinKeep.Seconds()), InvitedAt: g.Invited, SeenAt: g.SeenAt, Address: g.Address,
	}
	switch {
	case g.Problem != nil:
		shown.State = control.GuestUnavailable
		shown.Problem = g.Problem.Error()
	case g.Usage.Bytes > g.QuotaBytes-g.QuotaBytes/20:
		shown.State = control.GuestFull
	case !g.Key.IsZero():
	case g.Ticket.IsOpen(a.Now()):
		shown.State = control.GuestInvited
		shown.ExpiresAt = g.Ticket.Expires
	default:
		shown.State = control.GuestExpired
	}
	return shown
}

func describeTerms(g hosting.Guest) string {
	return fmt.Sprintf("a quota of %s, and keep its deleted files for %s", quantity.IEC.Size(g.QuotaBytes), quantity.Duration(g.MinKeep))
}

func termsWarnings(g hosting.Guest) (warnings []string) {
	if g.MinKeep < 24*time.Hour {
		warnings = append(warnings, "deleted files are kept so briefly that an attacker on the guest's appliance can destroy the vault")
	}
	if g.Usage.Bytes > g.QuotaBytes {
		warnings = append(warnings, "the guest uses more than that, so it cannot add anything; nothing is deleted")
	}
	return warnings
}

// HostVault offers a directory to a guest. The code appears only in the result and is never stored.
func (a *API) HostVault(ctx context.Context, req control.HostVault) (control.GuestChange, error) {
	life, err := inviteLife(req.TTLSeconds, codeLife, maxCodeLife)
	if err != nil {
		return control.GuestChange{}, err
	}
	if err := a.needTCP("a guest"); err != nil {
		return control.GuestChange{}, err
	}
	g, code, err := a.svc.Hosting.Invite(ctx, hosting.Invitation{
		Directory: req.Directory, Name: req.Name, Life: life, ByRoot: control.IsRoot(ctx), DryRun: req.DryRun,
		QuotaBytes: req.QuotaBytes, MinKeepSeconds: req.MinKeepSeconds,
	})
	if err != nil {
		return control.GuestChange{}, err
	}
	shown := a.showGuest(g)
	shown.ExpiresAt = g.Ticket.Expires // also for a guest that is invited again
	return control.GuestChange{
		Guest: shown, Code: code, Address: a.svc.View.Address(), Gateways: a.gatewayAddresses(), Warnings: termsWarnings(g),
		Plan: req.Would("give guest %s the directory %s with %s", g.Name, g.Directory, describeTerms(g)),
	}, nil
}

// LimitGuest changes the terms of a guest.
func (a *API) LimitGuest(ctx context.Context, req control.LimitGuest) (control.GuestChange, error) {
	if req.QuotaBytes == nil && req.MinKeepSeconds == nil {
		return control.GuestChange{}, problem.BadFlags("give --quota, --min-keep or both.")
	}
	g, err := a.svc.Hosting.Limit(ctx, req.Guest, hosting.Terms{QuotaBytes: req.QuotaBytes, MinKeepSeconds: req.MinKeepSeconds}, req.DryRun)
	if err != nil {
		return control.GuestChange{}, err
	}
	return control.GuestChange{Guest: a.showGuest(g), Warnings: termsWarnings(g), Plan: req.Would("give guest %s %s", g.Name, describeTerms(g))}, nil
}

// EndGuest ends the access of a guest.
func (a *API) EndGuest(ctx context.Context, req control.EndGuest) (control.GuestChange, error) {
	g, err := a.svc.Hosting.End(ctx, req.Guest, req.DryRun)
	if err != nil {
		return control.GuestChange{}, err
	}
	return control.GuestChange{
		Guest: a.showGuest(g), Plan: req.Would("end the access of guest %s to its backup; its files stay in %s", g.Name, g.Directory),
	}, nil
}

// vaultDirectories returns the directories of the guests and of this appliance's own vaults.
func (a *API) vaultDirectories() []string {
	paths := a.svc.Hosting.Directories()
	for _, v := range a.svc.Vaults.All() {
		if at := v.State().Location; at.IsDirectory() {
			paths = append(paths, string(at))
		}
	}
	return paths
}
