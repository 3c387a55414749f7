package api

import (
	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
	"btrmesh/mesh/commands/policy"
	"btrmesh/state"
	"btrmesh/state/task"
)

// unmetWarnings describes c.Unmet.
func unmetWarnings(c policy.Change) (warnings []phrase.Text) {
	for _, other := range c.Unmet.OtherPolicies {
		warning := phrase.Sprintf("this applies to policy %s, and leaves policy %s as it is", c.Name, other.Name)
		if len(other.Shares) == 0 { // protect would extend any other to all shares
			warning += phrase.ForTerminal(". To change that one, use --policy " + shell.Operand(other.Name))
		}
		warnings = append(warnings, warning)
	}
	if len(c.Unmet.OwnTasks) > 0 {
		warnings = append(warnings, phrase.Sprintf("these tasks keep their own settings until you edit them: %s", btrfs.Some(c.Unmet.OwnTasks)))
	}
	if len(c.Unmet.OtherTasks) > 0 {
		warnings = append(warnings, otherTasksWarning(c.Unmet.OtherTasks))
	}
	if c.Unmet.ReplaceAfter {
		warnings = append(warnings,
			phrase.Option("--replace-after", "the time until a place is replaced")+" has no effect, because the policy names its places")
	}
	if c.Unmet.DeltaOff {
		warnings = append(warnings, noDeltaInVault)
	}
	return warnings
}

var noDeltaInVault = phrase.Option("--delta", "sending only changed blocks") +
	" has no effect on a vault, which always stores only the changed data"

// unmetByTask returns warnings about the requested settings that t cannot use.
func unmetByTask(t state.Task, requested task.Settings) []phrase.Text {
	if t.Phase == task.Archived {
		return []phrase.Text{phrase.Sprintf("%s is archived, so its settings have no effect", t.Name)}
	}
	if requested.Delta == task.DeltaOff && model.IsVault(t.TargetPool) {
		return []phrase.Text{noDeltaInVault}
	}
	return nil
}

// otherTasksWarning names the command that changes the first of some copies that a policy counts, but does not maintain.
func otherTasksWarning(others []state.Task) phrase.Text {
	var names []string
	for _, t := range others {
		names = append(names, t.Name)
	}
	command := hint.TaskEdit.For(others[0].Name)
	if others[0].Policy != "" {
		command = hint.PolicyEdit.For(others[0].Policy)
	}
	return phrase.Sprintf("the policy does not maintain %s; %s instead",
		btrfs.Some(names), phrase.Option(`give your options to "`+command.String()+`"`, "change their settings"))
}
