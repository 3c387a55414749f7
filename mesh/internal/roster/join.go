package roster

import (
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
	membership "btrmesh/mesh/member"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// Join redeems an invite at the given address and gives the inviter the grant, if there is one.
func (svc *Service) Join(ctx context.Context, inv certs.Invite, address string, grant state.Grant) (control.Joined, error) {
	asked := svc.Now()
	answer, err := svc.Members.Join(ctx, svc.Net, inv, address, grant)
	if err != nil {
		return control.Joined{}, svc.explainJoin(err, address)
	}
	svc.Peers.Gossip.Wake() // gossip may be backing off after an unconfirmed attempt
	offset := answer.Time.Sub(asked.Add(svc.Now().Sub(asked) / 2))
	done := control.Joined{
		Inviter: answer.Name, InviterID: answer.Peer.String(), Address: address, ClockOffsetSeconds: new(offset.Seconds()),
		Self: svc.Name(), Appliances: NamesOf(slices.Collect(maps.Values(svc.Members.Snapshot().Members))),
		MayReceiveInto: grant.PoolName,
	}
	if len(answer.Granted) > 0 {
		done.MayWriteInto = answer.Granted[0]
	}
	for _, v := range svc.Pools.List() {
		done.Pools = append(done.Pools, v.Name)
	}
	return done, nil
}

func (svc *Service) explainJoin(err error, address string) *control.Error {
	host, _, noPort := net.SplitHostPort(address)
	if noPort != nil {
		host = address
	}
	wrong, other := errors.AsType[*certs.MismatchError](err)
	if other && wrong.Shown == svc.Me || svc.Peers.ListensAt(address) {
		return fail.InviterIsSelf(host, svc.Name())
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
		return svc.explainRefusedJoin(refusal, host)
	}
	if half, ok := errors.AsType[*membership.UnconfirmedError](err); ok {
		return fail.JoinUnconfirmed(half.Inviter, half.Err)
	}
	failure := runs.Explainer{Here: svc.Name(), There: host}.Explain(err)
	if errors.Is(err, stream.ErrLost) { // a protocol 1 inviter hangs up without giving a reason
		return failure.Fact("if \"btrmesh version\" on %s shows protocol 1, upgrade btrmesh there first", host)
	}
	return failure
}

// explainRefusedJoin converts the inviter's refusal into a user-facing error. Like runs.Explainer,
// it copies only the arguments that the messages need from the untrusted peer.
func (svc *Service) explainRefusedJoin(refusal *wire.Refusal, host string) *control.Error {
	args := []any{"from", host, "why", refusal.Text, "address", host, "inviter", host, "joiner", svc.Name(), "name", svc.Name()}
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
