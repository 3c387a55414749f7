package fail

import "btrmesh/mesh/core/control"

// AddressNotFound reports that an address is not among those added to an appliance.
func AddressNotFound(appliance, address string, added []string) *control.Error {
	return control.Fail(control.CodeAddressNotFound, "appliance", appliance, "address", address, "added", added)
}

// ConnectionLost reports that the connection to a peer broke.
func ConnectionLost(from string, cause error) *control.Error {
	return control.Fail(control.CodeConnectionLost, "from", from, "why", cause)
}

// DiscoverFailed reports that discovery on the local network failed.
func DiscoverFailed(cause error) *control.Error {
	return control.Fail(control.CodeDiscoverFailed, "why", cause)
}

// InviteExpired reports that a local invite expired unused.
func InviteExpired(invite uint64) *control.Error {
	return control.Fail(control.CodeInviteExpired, "invite", invite)
}

// InviterIsSelf reports that the address of an inviter leads to this appliance.
func InviterIsSelf(address, self string) *control.Error {
	return control.Fail(control.CodeInviteMismatch, "address", address, "here", self)
}

// WrongInviter reports that the key at an address is not the one in the invite.
func WrongInviter(address, shown, want string) *control.Error {
	return control.Fail(control.CodeInviteMismatch, "address", address, "shown", shown, "want", want)
}

// InviteNotFound reports that no open invite has this number.
func InviteNotFound(invite uint64) *control.Error {
	return control.Fail(control.CodeInviteNotFound, "invite", invite)
}

// InviteClosed reports that a local invite can no longer be used.
func InviteClosed(invite uint64, state string) *control.Error {
	return control.Fail(control.CodeInviteRefused, "invite", invite, "state", state)
}

// NoOpenInvite reports that the appliance at an address is not pairing.
func NoOpenInvite(address string) *control.Error {
	return control.Fail(control.CodeInviteRefused, "silent", address)
}

// JoinUnconfirmed reports that pairing was interrupted before its last step.
func JoinUnconfirmed(inviter string, cause error) *control.Error {
	return control.Fail(control.CodeInviteRefused, "unconfirmed", inviter, "why", cause)
}

// NameTaken reports that another member has this name.
func NameTaken(name string) *control.Error {
	return control.Fail(control.CodeNameTaken, "name", name)
}

// NotAdmitted reports that an appliance is not among those that another one admitted.
func NotAdmitted(appliance, by string, admitted []string) *control.Error {
	return control.Fail(control.CodeNotAdmitted, "appliance", appliance, "by", by, "admitted", admitted)
}

// PeerRemoved reports that a peer is no longer a member.
func PeerRemoved(appliance string) *control.Error {
	return control.Fail(control.CodePeerRemoved, "appliance", appliance)
}

// TargetRemoved reports that the target of a task is no longer a member.
func TargetRemoved(appliance, how, task string) *control.Error {
	return control.Fail(control.CodePeerRemoved, "appliance", appliance, "gone", how, "task", task)
}

// AddressUnreachable reports that nothing answered at an address.
func AddressUnreachable(address, tried string) *control.Error {
	return control.Fail(control.CodePeerUnreachable, "address", address, "tried", tried)
}

// PeerUnreachable reports that a member answered at none of its addresses.
func PeerUnreachable(appliance, tried string) *control.Error {
	return control.Fail(control.CodePeerUnreachable, "appliance", appliance, "tried", tried)
}

// UDPBlocked reports that QUIC is required but only another transport works.
func UDPBlocked(appliance, working string) *control.Error {
	return control.Fail(control.CodePeerUnreachable, "appliance", appliance, "only", working)
}

// TCPBlocked reports that TCP is required but does not connect.
func TCPBlocked(appliance, address, reason string) *control.Error {
	return control.Fail(control.CodePeerUnreachable, "appliance", appliance, "tcp", address, "why", reason)
}

// PeerReplaced reports that a different key answers at the address of a member.
func PeerReplaced(appliance, other string) *control.Error {
	return control.Fail(control.CodePeerUnreachable, "replaced", appliance, "other", other)
}

// UnknownProtocol reports that a peer rejected this protocol without naming its own.
func UnknownProtocol(appliance string, ours uint8) *control.Error {
	return control.Fail(control.CodeProtocolMismatch, "appliance", appliance, "ours", ours)
}

// ProtocolMismatch reports that two appliances share no protocol, and which one to upgrade.
func ProtocolMismatch(appliance string, theirs, ours uint8, outdated string) *control.Error {
	return control.Fail(control.CodeProtocolMismatch,
		"appliance", appliance, "theirs", theirs, "ours", ours, "outdated", outdated)
}

// SelfTarget reports that a command needs an appliance other than this one.
func SelfTarget(appliance string) *control.Error {
	return control.Fail(control.CodeSelfTarget, "appliance", appliance)
}
