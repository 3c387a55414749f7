package problem

import "btrmesh/internal/hint"

// Codes of the errors about the owner's key.
var (
	CodeNotOwned = declare("not_owned", ExitNotAllowed, "the appliance does not accept the owner's key",
		says("{unowned} has no owner, so it can be run only from its own terminal or web UI.", hint.OwnerClaim.On("{unowned}")),
		says("{foreign} has another owner, or another passphrase.", hint.OwnerClaim.On("{foreign}").Intro("if it is yours,")),
		says("{outdated} runs a version of btrmesh that knows no owner.\nupgrade it first"),
		says("{here} has no owner.", hint.OwnerClaim))

	CodePassphraseNeeded = declare("passphrase_needed", ExitNotAllowed, "the request needs the owner's passphrase",
		says("{owned} has an owner already. Enter that passphrase to add {here}.", hint.OwnerReset.Intro("to get one of your own instead")),
		says("{silent} did not answer, and may have an owner already. If so, enter that passphrase.",
			hint.OwnerReset.Intro("to get a new one instead")),
		says("changing {appliance} from here needs the owner's passphrase."),
		says("this needs the owner's passphrase."))

	CodeWrongPassphrase = declare("wrong_passphrase", ExitNotAllowed, "the passphrase is not the owner's current one",
		says("this is not the passphrase of the owner of {here}.\nif it was off during a change, it has the former one until it meets another",
			hint.OwnerReset.Intro("if you have lost it")),
		says("no appliance that answered has this passphrase.\n{silent} did not answer", hint.OwnerReset.Intro("to get a new one")))

	CodeLocalOnly = declare("local_only", ExitNotAllowed, "the request is not accepted from another appliance",
		says("only a local administrator of {appliance} can do this."))
)
