package api

import (
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/shell"
	"btrmesh/mesh/commands/policy"
	"btrmesh/state"
	"btrmesh/state/task"
)

// unmetWarnings describes c.Unmet.
func unmetWarnings(c policy.Change) (warnings []string) {
	for _, other := range c.Unmet.OtherPolicies {
		warning := fmt.Sprintf("this applies to policy %s, and leaves policy %s as it is", c.Name, other.Name)
		if len(other.Shares) == 0 { // protect would extend any other to all shares
			warning += shell.Command(". To change that one, use --policy %s", other.Name)
		}
		warnings = append(warnings, warning)
	}
	if len(c.Unmet.OwnTasks) > 0 {
		warnings = append(warnings, "these tasks keep their own settings until you edit them: "+btrfs.Some(c.Unmet.OwnTasks))
	}
	if len(c.Unmet.OtherTasks) > 0 {
		warnings = append(warnings, otherTasksWarning(c.Unmet.OtherTasks))
	}
	if c.Unmet.ReplaceAfter {
		warnings = append(warnings, "--replace-after has no effect, because the policy names its places")
	}
	if c.Unmet.DeltaOff {
		warnings = append(warnings, noDeltaInVault)
	}
	return warnings
}

const noDeltaInVault = "--delta has no effect on a vault, which always stores only the changed data"

// unmetByTask returns warnings about the requested settings that t cannot use.
func unmetByTask(t state.Task, requested task.Settings) []string {
	if t.Phase == task.Archived {
		return []string{t.Name + " is archived, so its settings have no effect"}
	}
	if requested.Delta == task.DeltaOff && model.IsVault(t.TargetPool) {
		return []string{noDeltaInVault}
	}
	return nil
}

// otherTasksWarning names the command that changes the first of some copies that a policy counts, but does not maintain.
func otherTasksWarning(others []state.Task) string {
	var names []string
	for _, t := range others {
		names = append(names, t.Name)
	}
	command := hint.TaskEdit.For(others[0].Name)
	if others[0].Policy != "" {
		command = hint.PolicyEdit.For(others[0].Policy)
	}
	return "the policy does not maintain " + btrfs.Some(names) + "; give your options to \"" + command.String() + "\" instead"
}
