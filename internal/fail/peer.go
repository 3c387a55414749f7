package fail

import "btrmesh/internal/problem"

// AddressNotFound reports that an address is not among those added to an appliance.
func AddressNotFound(appliance, address string, added []string) *problem.Error {
	return problem.Fail(problem.CodeAddressNotFound, "appliance", appliance, "address", address, "added", added)
}

// ConnectionLost reports that the connection to a peer broke.
func ConnectionLost(from string, cause error) *problem.Error {
	return problem.Fail(problem.CodeConnectionLost, "from", from, "why", cause)
}

// DiscoverFailed reports that discovery on the local network failed.
func DiscoverFailed(cause error) *problem.Error {
	return problem.Fail(problem.CodeDiscoverFailed, "why", cause)
}

// InviteExpired reports that a local invite expired unused.
func InviteExpired(invite uint64) *problem.Error {
	return problem.Fail(problem.CodeInviteExpired, "invite", invite)
}

// InviterIsSelf reports that the address of an inviter leads to this appliance.
func InviterIsSelf(address, self string) *problem.Error {
	return problem.Fail(problem.CodeInviteMismatch, "address", address, "here", self)
}

// WrongInviter reports that the key at an address is not the one in the invite.
func WrongInviter(address, shown, want string) *problem.Error {
	return problem.Fail(problem.CodeInviteMismatch, "address", address, "shown", shown, "want", want)
}

// InviteNotFound reports that no open invite has this number.
func InviteNotFound(invite uint64) *problem.Error {
	return problem.Fail(problem.CodeInviteNotFound, "invite", invite)
}

// InviteClosed reports that a local invite can no longer be used.
func InviteClosed(invite uint64, state string) *problem.Error {
	return problem.Fail(problem.CodeInviteRefused, "invite", invite, "state", state)
}

// NoOpenInvite reports that the appliance at an address is not pairing.
func NoOpenInvite(address string) *problem.Error {
	return problem.Fail(problem.CodeInviteRefused, "silent", address)
}

// JoinUnconfirmed reports that pairing was interrupted before its last step.
func JoinUnconfirmed(inviter string, cause error) *problem.Error {
	return problem.Fail(problem.CodeInviteRefused, "unconfirmed", inviter, "why", cause)
}

// NameTaken reports that another member has this name.
func NameTaken(name string) *problem.Error {
	return problem.Fail(problem.CodeNameTaken, "name", name)
}

// NotAdmitted reports that an appliance is not among those that another one admitted.
func NotAdmitted(appliance, by string, admitted []string) *problem.Error {
	return problem.Fail(problem.CodeNotAdmitted, "appliance", appliance, "by", by, "admitted", admitted)
}

// PeerRemoved reports that a peer is no longer a member.
func PeerRemoved(appliance string) *problem.Error {
	return problem.Fail(problem.CodePeerRemoved, "appliance", appliance)
}

// TargetRemoved reports that the target of a task is no longer a member.
func TargetRemoved(appliance, how, task string) *problem.Error {
	return problem.Fail(problem.CodePeerRemoved, "appliance", appliance, "gone", how, "task", task)
}

// AddressUnreachable reports that nothing answered at an address.
func AddressUnreachable(address, tried string) *problem.Error {
	return problem.Fail(problem.CodePeerUnreachable, "address", address, "tried", tried)
}

// PeerUnreachable reports that a member answered at none of its addresses.
func PeerUnreachable(appliance, tried string) *problem.Error {
	return problem.Fail(problem.CodePeerUnreachable, "appliance", appliance, "tried", tried)
}

// UDPBlocked reports that QUIC is required but only another transport works.
func UDPBlocked(appliance, working string) *problem.Error {
	return problem.Fail(problem.CodePeerUnreachable, "appliance", appliance, "only", working)
}

// TCPBlocked reports that TCP is required but does not connect.
func TCPBlocked(appliance, address, reason string) *problem.Error {
	return problem.Fail(problem.CodePeerUnreachable, "appliance", appliance, "tcp", address, "why", reason)
}

// PeerReplaced reports that a different key answers at the address of a member.
func PeerReplaced(appliance, other string) *problem.Error {
	return problem.Fail(problem.CodePeerUnreachable, "replaced", appliance, "other", other)
}

// UnknownProtocol reports that a peer rejected this protocol without naming its own.
func UnknownProtocol(appliance string, ours uint8) *problem.Error {
	return problem.Fail(problem.CodeProtocolMismatch, "appliance", appliance, "ours", ours)
}

// PeerTooOld reports that the version of an appliance cannot be a member.
func PeerTooOld(appliance, version string) *problem.Error {
	return problem.Fail(problem.CodeProtocolMismatch, "appliance", appliance, "version", version)
}

// ProtocolMismatch reports that two appliances share no protocol, and which one to upgrade.
func ProtocolMismatch(appliance string, theirs, ours uint8, outdated string) *problem.Error {
	return problem.Fail(problem.CodeProtocolMismatch,
		"appliance", appliance, "theirs", theirs, "ours", ours, "outdated", outdated)
}

// SelfTarget reports that a command needs an appliance other than this one.
func SelfTarget(appliance string) *problem.Error {
	return problem.Fail(problem.CodeSelfTarget, "appliance", appliance)
}
