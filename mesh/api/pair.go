package api

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/discover"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/operation"
	"btrmesh/mesh/internal/view"
	membership "btrmesh/mesh/member"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// The default, minimum and maximum lifetimes of an invite.
const (
	InviteLife    = 15 * time.Minute
	minInviteLife = time.Minute
	maxInviteLife = 24 * time.Hour
)

// Invite creates an invite. Its code appears only in the result and is never stored.
func (a *API) Invite(ctx context.Context, req control.CreateInvite) (control.Invite, error) {
	life := time.Duration(req.TTLSeconds) * time.Second
	if req.TTLSeconds == 0 {
		life = InviteLife
	}
	if life < minInviteLife || life > maxInviteLife {
		return control.Invite{}, control.Usage("the invite lifetime must be between %s and %s.",
			control.Duration(minInviteLife), control.Duration(maxInviteLife))
	}
	grant, err := a.pairingGrant(ctx, req.ReceiveInto, req.QuotaBytes)
	if err != nil {
		return control.Invite{}, err
	}
	rec, inv, err := a.Members.NewInvite(life, grant)
	if err != nil {
		return control.Invite{}, err
	}
	event.InviteOpened(rec.Number, rec.Expires).Publish(a.Log)
	shown := a.shownInvite(rec)
	shown.Code = inv.Code()
	return shown, nil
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

func (a *API) shownInvite(rec state.Invite) control.Invite {
	shown := control.Invite{
		Number: rec.Number, Appliance: a.Name(), ApplianceID: a.Me.String(), Address: a.Address(),
		CreatedAt: rec.Created, ExpiresAt: rec.Expires,
		ReceiveInto: rec.Grant.PoolName, QuotaBytes: view.UnlessZero(rec.Grant.QuotaBytes),
		State: inviteState(rec, a.Now()),
	}
	if !rec.UsedBy.IsZero() {
		shown.UsedBy = &control.Joiner{
			Name: a.Peers.NameOf(rec.UsedBy), ID: rec.UsedBy.String(), Address: rec.UsedFrom, At: rec.UsedAt,
		}
	}
	return shown
}

func inviteState(rec state.Invite, now time.Time) string {
	switch {
	case !rec.UsedBy.IsZero():
		return control.UsedInvite
	case rec.TriesLeft == 0:
		return control.RevokedInvite
	case rec.Expired(now):
		return control.ExpiredInvite
	}
	return control.OpenInvite
}

// Invites lists the open invites.
func (a *API) Invites(context.Context, control.None) ([]control.Invite, error) {
	all, err := state.Read(a.Store, (*state.Tx).Invites)
	slices.SortFunc(all, func(a, b state.Invite) int { return cmp.Compare(a.Number, b.Number) })
	list := []control.Invite{}
	for _, rec := range all {
		if inviteState(rec, a.Now()) == control.OpenInvite {
			list = append(list, a.shownInvite(rec))
		}
	}
	return list, err
}

// FollowInvite sends an invite each time its state changes, until it is no longer open.
func (a *API) FollowInvite(ctx context.Context, req control.InviteRequest, send func(control.Invite) error) error {
	last := ""
	return operation.Poll(ctx, a.Runs.Turned, func() (bool, error) {
		shown, err := a.InviteNumber(req.Number)
		if err != nil {
			return false, err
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
	rec, err := state.Read(a.Store, func(tx *state.Tx) (state.Invite, error) { return numberedInvite(tx, number) })
	return a.shownInvite(rec), err
}

func numberedInvite(tx *state.Tx, number uint64) (state.Invite, error) {
	all, err := tx.Invites()
	if i := slices.IndexFunc(all, func(rec state.Invite) bool { return rec.Number == number }); i >= 0 {
		return all[i], nil
	}
	return state.Invite{}, cmp.Or(err, error(fail.InviteNotFound(number)))
}

// RevokeInvite closes an open invite.
func (a *API) RevokeInvite(_ context.Context, req control.InviteRequest) (control.Invite, error) {
	var shown control.Invite
	err := a.Store.Update(func(tx *state.Tx) error {
		rec, err := numberedInvite(tx, req.Number)
		if err != nil {
			return err
		}
		if inviteState(rec, a.Now()) != control.OpenInvite {
			return fail.InviteNotFound(req.Number)
		}
		rec.TriesLeft = 0
		shown = a.shownInvite(rec)
		return tx.PutInvite(rec)
	})
	return shown, err
}

// Join joins the mesh of the appliance that made an invite.
func (a *API) Join(ctx context.Context, req control.JoinMesh) (control.Joined, error) {
	inv, err := certs.ParseInvite(req.Code)
	if err != nil {
		return control.Joined{}, control.Usage("%v.", err)
	}
	if inv.Matches(a.Me) {
		return control.Joined{}, control.Usage("%s created this invite. Use it on the other appliance.", a.Name())
	}
	grant, err := a.pairingGrant(ctx, req.ReceiveInto, req.QuotaBytes)
	if err != nil {
		return control.Joined{}, err
	}
	address, err := peers.FullAddress(req.Address)
	if err != nil {
		return control.Joined{}, err
	}
	asked := a.Now()
	answer, err := a.Members.Join(ctx, a.Net, inv, address, grant)
	if err != nil {
		return control.Joined{}, a.explainJoin(err, address)
	}
	a.Peers.Gossip.Wake() // gossip may be backing off after an unconfirmed attempt
	offset := answer.Time.Sub(asked.Add(a.Now().Sub(asked) / 2))
	done := control.Joined{
		Inviter: answer.Name, InviterID: answer.Peer.String(), Address: address, ClockOffsetSeconds: new(offset.Seconds()),
		Self: a.Name(), Appliances: NamesOf(slices.Collect(maps.Values(a.Members.Snapshot().Members))),
		MayReceiveInto: grant.PoolName,
	}
	if len(answer.Granted) > 0 {
		done.MayWriteInto = answer.Granted[0]
	}
	for _, v := range a.Engine.Pools.List() {
		done.Pools = append(done.Pools, v.Name)
	}
	return done, nil
}

func (a *API) explainJoin(err error, address string) *control.Error {
	host, _, noPort := net.SplitHostPort(address)
	if noPort != nil {
		host = address
	}
	wrong, other := errors.AsType[*certs.MismatchError](err)
	if other && wrong.Shown == a.Me || a.Peers.ListensAt(address) {
		return fail.InviterIsSelf(host, a.Name())
	}
	if other {
		return fail.WrongInviter(host, wrong.Shown.Short(), wrong.Want)
	}
	if gone, ok := errors.AsType[*stream.UnreachableError](err); ok {
		if slices.ContainsFunc(gone.Tried, func(a stream.Attempt) bool { return strings.Contains(a.Why, "not open") }) {
			return fail.NoOpenInvite(host) // reachable, but it rejects non-members unless an invite is open
		}
		return fail.AddressUnreachable(host, runs.TriedOf(gone))
	}
	if refusal, ok := errors.AsType[*wire.Refusal](err); ok {
		return a.explainRefusedJoin(refusal, host)
	}
	if half, ok := errors.AsType[*membership.UnconfirmedError](err); ok {
		return fail.JoinUnconfirmed(half.Inviter, half.Err)
	}
	failure := runs.Explainer{Here: a.Name(), There: host}.Explain(err)
	if errors.Is(err, stream.ErrLost) { // a protocol 1 inviter hangs up without giving a reason
		return failure.Fact("if \"btrmesh version\" on %s shows protocol 1, upgrade btrmesh there first", host)
	}
	return failure
}

// explainRefusedJoin converts the inviter's refusal into a user-facing error. Like runs.Explainer,
// it copies only the arguments that the messages need from the untrusted peer.
func (a *API) explainRefusedJoin(refusal *wire.Refusal, host string) *control.Error {
	args := []any{"from", host, "why", refusal.Text, "address", host, "inviter", host, "joiner", a.Name(), "name", a.Name()}
	if ended, err := time.Parse(time.RFC3339, refusal.Args["ended"]); err == nil {
		args = append(args, "ago", control.InWords(time.Since(ended)))
	}
	for _, arg := range []string{"by", "at", "place", "inviter", "members"} {
		args = append(args, arg, refusal.Args[arg])
	}
	switch refusal.Code {
	case wire.NotMember:
		return control.Fail(control.CodePeerRemoved, append(args, "gone", refusal.Text)...)
	case wire.InviteUnknown, wire.BadProof:
		return control.Fail(control.CodeInviteRefused, args...)
	default:
		return control.Fail(refusal.Code.String(), args...)
	}
}

// The time to listen for announcements, in seconds.
const (
	defaultDiscoverSeconds = 3
	maxDiscoverSeconds     = 30
)

// Discover lists the appliances that announce themselves on the local network.
func (a *API) Discover(ctx context.Context, req control.DiscoverRequest) ([]control.Discovered, error) {
	if req.TimeoutSeconds < 0 || req.TimeoutSeconds > maxDiscoverSeconds {
		return nil, control.Usage("--timeout must be at most %ds.", maxDiscoverSeconds)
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
			Name: f.Name, ID: f.ID.String(), Address: view.WithoutPort(f.Addr.String()), Mesh: control.AnotherMesh,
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
