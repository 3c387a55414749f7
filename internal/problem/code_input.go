package problem

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Codes of the errors about invalid input.
var (
	CodeUsage = declare("usage", ExitUsage, "the command line or request is invalid")

	CodeUnknownCommand = declare("unknown_command", ExitUsage, "the command does not exist",
		says("there is no command \"{command}\". Did you mean {near}?"),
		says("there is no command \"{command}\"."))

	CodeUnknownFlag = declare("unknown_flag", ExitUsage, "the command has no such flag",
		says("{command} has no flag {flag}. Did you mean {near}?"),
		says("{command} has no flag {flag}."))

	CodeAmbiguous = declare("ambiguous", ExitUsage, "a name matches several objects",
		says("\"{name}\" has several tasks: {tasks}."),
		says("\"{name}\" matches several {kind}s.\n{found}"),
		says("\"{share}\" matches several shares.\n{found}"))

	CodeBadName = declare("bad_name", ExitUsage, "a name is too long or has invalid characters",
		says("\"{name}\" cannot be the name of {kind}.\nletters, digits, and . _ - are allowed, at most 63 of them\n{why}"),
		says("{kind} needs a name."))

	CodeBadFrequency = declare("bad_frequency", ExitUsage, "the interval cannot be parsed",
		says("cannot read "+phrase.Option("--every", "the interval")+" \"{text}\".\ngive seconds (300) or a duration (300s, 5m, 1h)"))

	CodeFrequencyTooSmall = declare("frequency_too_small", ExitUsage, "the interval is below 60 seconds",
		says("the interval is {every} s; the minimum is 60 s.", hint.Again("--every", "1m")))

	CodeNoTaskDelete = declare("no_task_delete", ExitUsage, "tasks can be disabled but not deleted",
		says("tasks cannot be deleted, because their history is kept. Disable the task instead.",
			hint.TaskDisable.For("{task}"),
			hint.TaskArchive.For("{task}").Intro("or hide it as well")))

	CodeSelfTarget = declare("self_target", ExitUsage, "the target is the share's own pool or appliance",
		says("{share} is already in pool {pool}; choose a different target pool.\n{pools}"),
		says("{appliance} cannot be its own target."))

	CodeBadAddress = declare("bad_address", ExitUsage, "the address cannot be parsed",
		says("cannot read the address \"{address}\".\n"+
			"give a host name or IP address, with the port if it is not 7945: 192.168.1.11, nas-b.example:7946, [fd00::11]:7945"))

	CodeNeedsYes = declare("needs_yes", ExitUsage, "confirmation requires a terminal or --yes",
		says("{command} requires confirmation; run it in a terminal"+phrase.ForTerminal(" or add --yes")+"."))

	CodeNotConfirmed = declare("not_confirmed", ExitUsage, "the typed confirmation did not match",
		says("the input does not match {want}; nothing was changed."))
)
