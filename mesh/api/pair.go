package api

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/step"
	"btrmesh/mesh/cluster/discover"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/roster"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// The default, minimum and maximum lifetimes of an invite.
const (
	InviteLife    = 15 * time.Minute
	minInviteLife = time.Minute
	maxInviteLife = 24 * time.Hour
)

// Invite creates an invite. Its code appears only in the result and is never stored.
func (a *API) Invite(ctx context.Context, req control.CreateInvite) (control.Invite, error) {
	life, err := inviteLife(req.TTLSeconds, InviteLife, maxInviteLife)
	if err != nil {
		return control.Invite{}, err
	}
	grant, err := a.pairingGrant(ctx, req.ReceiveInto, req.QuotaBytes)
	if err != nil {
		return control.Invite{}, err
	}
	var lost state.Peer
	if req.Replaces != "" {
		if lost, err = a.findLost(ctx, req.Replaces, certs.ID{}); err != nil {
			return control.Invite{}, err
		}
		if a.Members.Has(lost.ID) {
			return control.Invite{}, problem.Usage("%s is still a member.", lost.Name).
				Hint(step.InviteSuccessor(lost.Name))
		}
	}
	stored, err := a.Owner.Stored()
	if err != nil {
		return control.Invite{}, err
	}
	wasOwners := stored.Record.Endorses(lost.ID)
	var claimed control.Owner
	if req.Mine {
		if claimed, err = a.claimForInvite(ctx, req); err != nil {
			return control.Invite{}, err
		}
	}
	invite, code, err := a.svc.Roster.Invite(life, grant, lost.ID)
	if err != nil {
		return control.Invite{}, err
	}
	a.svc.Gateways.Refresh()
	shown := a.showInvite(invite)
	shown.Code = code
	shown.Mine = req.Mine || wasOwners
	shown.Passphrase = claimed.Passphrase
	return shown, nil
}

// claimForInvite claims this appliance unless it has an owner.
func (a *API) claimForInvite(ctx context.Context, req control.CreateInvite) (control.Owner, error) {
	present, err := a.OwnerStatus(ctx, control.None{})
	if err != nil || present.Owned {
		return present, err
	}
	return a.ClaimOwner(ctx, control.ClaimOwner{Passphrase: req.Passphrase, ReceiveInto: req.ReceiveInto, QuotaBytes: req.QuotaBytes})
}

var inviteStates = map[roster.InviteState]string{
	roster.InviteOpen: control.OpenInvite, roster.InviteUsed: control.UsedInvite,
	roster.InviteRevoked: control.RevokedInvite, roster.InviteExpired: control.ExpiredInvite,
}

func (a *API) showInvite(invite state.Invite) control.Invite {
	shown := control.Invite{
		Number: invite.Number, Appliance: a.Name(), ApplianceID: a.Me.String(), Address: a.svc.View.Address(),
		Gateway: cmp.Or(a.gatewayAddresses()...), CreatedAt: invite.Created, ExpiresAt: invite.Expires,
		State:       inviteStates[roster.StateOf(invite, a.Now())],
		ReceiveInto: invite.Grant.PoolName, QuotaBytes: apiview.UnlessZero(invite.Grant.QuotaBytes),
	}
	if !invite.UsedBy.IsZero() {
		shown.UsedBy = &control.Joiner{
			Name: a.Peers.NameOf(invite.UsedBy), ID: invite.UsedBy.String(), Address: invite.UsedFrom, At: invite.UsedAt,
		}
	}
	return shown
}

// pairingGrant returns the grant for a newly paired appliance. An empty pool name grants nothing.
func (a *API) pairingGrant(ctx context.Context, pool string, quota int64) (state.Grant, error) {
	if pool == "" {
		return state.Grant{}, nil
	}
	into, err := a.GrantPool(ctx, pool, false)
	if err != nil {
		return state.Grant{}, err
	}
	return state.Grant{Pool: into.UUID, PoolName: into.Name, QuotaBytes: uint64(max(quota, 0))}, nil
}

// Invites lists the open invites.
func (a *API) Invites(context.Context, control.None) ([]control.Invite, error) {
	open, err := a.svc.Roster.Invites()
	if err != nil {
		return nil, err
	}
	list := []control.Invite{}
	for _, invite := range open {
		list = append(list, a.showInvite(invite))
	}
	return list, nil
}

// FollowInvite sends an invite each time its state changes, until it is no longer open. A used invite counts as open
// until its joiner is a member, so that the caller's next request can name that appliance.
func (a *API) FollowInvite(ctx context.Context, req control.InviteRequest, send func(control.Invite) error) error {
	last := ""
	return operation.Poll(ctx, a.Runs.Turned, func() (bool, error) {
		invite, err := a.svc.Roster.InviteNumber(req.Number)
		if err != nil {
			return false, err
		}
		shown := a.showInvite(invite)
		if a.svc.Roster.AwaitsJoiner(invite) {
			shown.State = control.OpenInvite
		}
		if shown.State != last {
			last = shown.State
			if err := send(shown); err != nil {
				return false, err
			}
		}
		return shown.State != control.OpenInvite, nil
	})
}

// InviteNumber returns the invite with the given number, without its code.
func (a *API) InviteNumber(number uint64) (control.Invite, error) {
	invite, err := a.svc.Roster.InviteNumber(number)
	if err != nil {
		return control.Invite{}, err
	}
	return a.showInvite(invite), nil
}

// RevokeInvite closes an open invite.
func (a *API) RevokeInvite(_ context.Context, req control.InviteRequest) (control.Invite, error) {
	invite, err := a.svc.Roster.RevokeInvite(req.Number)
	if err != nil {
		return control.Invite{}, err
	}
	return a.showInvite(invite), nil
}

// codeCommands names the command that takes each kind of code.
var codeCommands = map[certs.Purpose]string{
	certs.ForMesh: "pair join CODE", certs.ForGateway: "gateway use CODE", certs.ForVault: "vault add NAME CODE",
}

// parseCode parses the code of an invite. Its errors never quote the code.
func parseCode(purpose certs.Purpose, code string) (certs.Invite, error) {
	if actual, isCode := certs.PurposeOf(code); isCode && actual != purpose {
		return certs.Invite{}, problem.Usage("this code is for %s.",
			phrase.Option("another command: btrmesh "+codeCommands[actual]+" --at HOST", "another form"))
	}
	invite, err := certs.ParseInviteFor(purpose, code)
	if err != nil {
		return certs.Invite{}, problem.Usage("%v.", err)
	}
	return invite, nil
}

// inviteLife returns the lifetime that a request asks for, or usual if it names none.
func inviteLife(seconds int64, usual, longest time.Duration) (time.Duration, error) {
	if seconds == 0 {
		return usual, nil
	}
	if seconds < int64(minInviteLife.Seconds()) || seconds > int64(longest.Seconds()) {
		return 0, problem.Usage("the invite lifetime must be between %s and %s.", quantity.Duration(minInviteLife), quantity.Duration(longest))
	}
	return time.Duration(seconds) * time.Second, nil
}

// Join joins the mesh of the appliance that made an invite.
func (a *API) Join(ctx context.Context, req control.JoinMesh) (control.Joined, error) {
	inv, err := parseCode(certs.ForMesh, req.Code)
	if err != nil {
		return control.Joined{}, err
	}
	if inv.Matches(a.Me) {
		return control.Joined{}, problem.Usage("%s created this invite. Use it on the other appliance.", a.Name())
	}
	grant, err := a.pairingGrant(ctx, req.ReceiveInto, req.QuotaBytes)
	if err != nil {
		return control.Joined{}, err
	}
	address, err := peers.FullAddress(req.Address)
	if err != nil {
		return control.Joined{}, err
	}
	if req.Mine {
		if err := a.checkClaim(ctx, req); err != nil {
			return control.Joined{}, err
		}
	}
	joined, err := a.svc.Roster.Join(ctx, inv, address, grant)
	if err != nil {
		return control.Joined{}, a.explainJoin(err, address)
	}
	done := control.Joined{
		Inviter: joined.Inviter.Name, InviterID: joined.Inviter.ID.String(), Address: address, Self: a.Name(),
		ClockOffsetSeconds: new(joined.ClockOffset.Seconds()), MayWriteInto: cmp.Or(joined.Granted...), MayReceiveInto: grant.PoolName,
		Appliances: roster.NamesOf(slices.Collect(maps.Values(a.Members.Snapshot().Members))),
	}
	done.ThroughGateway = !joined.Via.IsZero()
	for _, v := range a.Engine.Pools.List() {
		done.Pools = append(done.Pools, v.Name)
	}
	if !req.Mine {
		return done, nil
	}
	claimed, err := a.ClaimOwner(ctx, control.ClaimOwner{Passphrase: req.Passphrase, ReceiveInto: req.ReceiveInto, QuotaBytes: req.QuotaBytes})
	if err != nil {
		cause := problem.AsError(err)
		e := problem.Errorf(cause.Code, "%s is paired, but has no owner yet: %s", a.Name(), cause.Msg)
		e.Facts = cause.Facts // such as the members that did not answer
		return control.Joined{}, e.Hint(hint.OwnerClaim.With("--receive-into", req.ReceiveInto))
	}
	done.Owner = &claimed
	return done, nil
}

// checkClaim returns the errors of the claim after a join that are known before it.
func (a *API) checkClaim(ctx context.Context, req control.JoinMesh) error {
	if _, err := a.ownerForAdministrator(ctx); err != nil {
		return err
	}
	if req.Passphrase == "" {
		return problem.Fail(problem.CodePassphraseNeeded)
	}
	_, err := a.ownersGrant(ctx, req.ReceiveInto, req.QuotaBytes)
	return err
}

// The time to listen for announcements, in seconds.
const (
	defaultDiscoverSeconds = 3
	maxDiscoverSeconds     = 30
)

// Discover lists the appliances that announce themselves on the local network.
func (a *API) Discover(ctx context.Context, req control.DiscoverRequest) ([]control.Discovered, error) {
	if req.TimeoutSeconds < 0 || req.TimeoutSeconds > maxDiscoverSeconds {
		return nil, problem.BadFlags("--timeout must be at most %ds.", maxDiscoverSeconds)
	}
	if req.TimeoutSeconds == 0 {
		req.TimeoutSeconds = defaultDiscoverSeconds
	}
	found, err := discover.Find(ctx, a.Me, time.Duration(req.TimeoutSeconds)*time.Second, a.Log)
	if err != nil {
		return nil, fail.DiscoverFailed(err)
	}
	own := a.Members.Snapshot().Mesh
	list := []control.Discovered{}
	for _, f := range found {
		one := control.Discovered{
			Name: f.Name, ID: f.ID.String(), Address: apiview.WithoutPort(f.Addr.String()), Mesh: control.AnotherMesh,
		}
		if f.Mesh == "" {
			one.Mesh = control.NoMesh
		} else if !own.IsZero() && f.Mesh == own.Short() {
			one.Mesh = control.ThisMesh
		}
		list = append(list, one)
	}
	return list, nil
}
