package problem

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/step"
)

// Codes of the errors about pairing and other appliances.
var (
	CodeInviteExpired = declare("invite_expired", ExitNotAllowed, "the invite has expired",
		says("this invite expired {ago} ago.", hint.PairInvite.On("{inviter}")),
		says("invite {invite} expired without being used.", hint.PairInvite))

	CodeInviteUsed = declare("invite_used", ExitNotAllowed, "the invite was already used",
		says("this invite was used by {by} at {at} from {place}.", hint.ApplianceRemove.For("{by}").Intro("if that was not you")))

	CodeInviteMismatch = declare("invite_mismatch", ExitNotAllowed, "the appliance at that address did not create the invite",
		says("{address} is not the appliance that made this invite: its ID is {shown}, but the code expects {want}. Nothing "+
			"was stored."),
		says("{address} is {here} itself, not the appliance that made this invite. Nothing was stored.\n"+
			"give "+phrase.ForTerminal("--at ")+"an address of the other appliance",
			hint.PairDiscover))

	CodeInviteRefused = declare("invite_refused", ExitNotAllowed, "the inviter rejected the invite or did not confirm it",
		says("{unconfirmed} did not confirm: {why}.\nrun the same command again; the invite is still valid for this appliance"),
		says("{silent} has no open invite.", hint.PairInvite.On("{silent}")),
		says("{address} does not accept this invite.\nit may have been revoked or used; each invite works once"),
		says("invite {invite} is {state}.", hint.PairInvite))

	CodeOtherMesh = declare("other_mesh", ExitConflict, "the joining appliance belongs to another mesh",
		says("{joiner} already belongs to a mesh of {members} appliances, {inviter} to another.\n"+
			"only an unpaired appliance can join; to add one, create the invite on {joiner}"))

	CodeNameTaken = declare("name_taken", ExitConflict, "another member has that name",
		says("the mesh already has an appliance called {name}.",
			hint.ApplianceRename.For("{name}2"),
			step.InviteSuccessor("{name}").ForOthers().Intro("or, to take its place, on a member that exchanged copies with it"),
			hint.ApplianceRemove.For("{name}").Switch("--lost").ForOthers().Intro("if it will not return, on a member")))

	CodePeerUnreachable = declare("peer_unreachable", ExitUnreachable, "another appliance does not answer",
		says("{appliance} does not answer over TCP at {tcp} ({why}), and its lanes are set to tcp.\n"+
			"open that TCP port on {appliance}",
			hint.ApplianceLanes.For("{appliance}", "auto")),
		says("{appliance} does not answer over UDP, only over {only}, and its lanes are set to quic.",
			hint.ApplianceLanes.For("{appliance}", "auto")),
		says("{replaced} does not answer: its address is used by another appliance, {other}.",
			step.InviteSuccessor("{replaced}").Intro("if {replaced} was reinstalled"),
			hint.MovedAddress("{replaced}"),
			hint.ApplianceRemove.For("{replaced}").Switch("--lost").AsLastResort()),
		says("{appliance} did not answer at {tried}.", hint.Status.For("{appliance}"), hint.MovedAddress("{appliance}")),
		says("{address} did not answer at {tried}.\nis the daemon running there, and is its port open?",
			hint.Gateway.Help().Intro("if it is behind NAT in another home, it needs a gateway")),
		says("{appliance} has no known address."))

	CodeConnectionLost = declare("connection_lost", ExitFailure, "the connection to another appliance broke")

	CodePeerRemoved = declare("peer_removed", ExitNotAllowed, "the appliance was removed from the mesh",
		says("{from} no longer accepts {source} as a member.\n{from} says: {why}", hint.ApplianceKeep.For("{source}").On("{from}")),
		says("{appliance} was removed from the mesh by {by} on {since}.", hint.ApplianceKeep.For("{appliance}")),
		says("{appliance} was {gone}.",
			hint.ApplianceKeep.For("{appliance}").Intro("if that was a mistake"),
			step.InviteSuccessor("{appliance}").Intro("if it has a successor"),
			hint.TaskDisable.For("{task}").Switch("--release").Intro("to stop only this task"),
			hint.ApplianceRemove.For("{appliance}").Switch("--lost").AsLastResort()),
		says("{appliance} was removed from the mesh.", hint.ApplianceList.Switch("--all")),
		says("{joiner} was {gone}.\n"+
			"to rejoin, it needs a new identity: stop btrmesh, remove its state directory, start it, and use a new invite",
			hint.PairInvite.On("{inviter}")))

	CodeClonedIdentity = declare("cloned_identity", ExitConflict, "two machines use the same key",
		says("this key is also used by another machine ({addresses}); incoming runs are refused until this is resolved.\n"+
			"stop btrmesh on the clone, remove its state directory and pair it again",
			hint.ApplianceKeep.For("{here}").Remark("on the original machine")),
		says("this key is also used by another machine; incoming runs are refused until this is resolved.\n"+
			"stop btrmesh on the clone, remove its state directory and pair it again",
			hint.ApplianceKeep.For("{here}").Remark("on the original machine")))

	CodeRemovalHeld = declare("removal_held", ExitConflict, "reserved; held removals are reported in Status.Held")

	CodeNotAdmitted = declare("not_admitted", ExitConflict, "the removed appliance did not invite that member",
		says("{appliance} was not admitted by {by}.\nadmitted by it: {admitted}", hint.ApplianceRemove.For("{appliance}")))

	CodeAddressNotFound = declare("address_not_found", ExitNotFound, "the address was not added manually",
		says("{address} is not a manually added address of {appliance}.\nadded: {added}", hint.ApplianceShow.For("{appliance}")))

	CodeDiscoverFailed = declare("discover_failed", ExitFailure, "the local network cannot be searched",
		says("cannot look for appliances on this network: {why}.",
			hint.PairJoin.ForBlank("CODE").WithBlank("--at", "HOST").Intro("you can still pair by address")))
)
