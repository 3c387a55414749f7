package api

import (
	"errors"
	"net"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/core/runs"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// explainJoin converts the failure of a join into an error for users.
func (a *API) explainJoin(err error, address string) *problem.Error {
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
	if refusal, ok := errors.AsType[*stream.GatewayError](err); ok {
		return problem.Errorf(problem.CodeInviteRefused, "%s is a gateway, but did not connect to the inviter: %v.", host, refusal.Err).
			Fact("the invite may have expired").Hint(hint.GatewayStatus.ForOthers().Intro("on the inviting appliance"))
	}
	if gone, ok := errors.AsType[*stream.UnreachableError](err); ok {
		if gone.IsClosed() {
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
	return runs.Explainer{Here: a.Name(), There: host}.Explain(err)
}

// explainRefusedJoin converts the inviter's refusal into a user-facing error. Like runs.Explainer,
// it copies only the arguments that the messages need from the untrusted peer.
func (a *API) explainRefusedJoin(refusal *wire.Refusal, host string) *problem.Error {
	args := []any{"from", host, "why", refusal.Text, "address", host, "inviter", host, "joiner", a.Name(), "name", a.Name()}
	if ended, err := time.Parse(time.RFC3339, refusal.Args["ended"]); err == nil {
		args = append(args, "ago", quantity.InWords(a.Now().Sub(ended)))
	}
	for _, arg := range []string{"by", "at", "place", "inviter", "members"} {
		args = append(args, arg, refusal.Args[arg])
	}
	switch refusal.Code {
	case wire.NotMember:
		return problem.Fail(problem.CodePeerRemoved, append(args, "gone", refusal.Text)...)
	case wire.InviteUnknown, wire.BadProof:
		return problem.Fail(problem.CodeInviteRefused, args...)
	default:
		return problem.Fail(refusal.Code.String(), args...)
	}
}
