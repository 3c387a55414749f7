package api

import (
	"strings"

	"btrmesh/internal/shell"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// singleSnapshotNotes returns a note for each policy or task whose rules keep no history.
func (a *API) singleSnapshotNotes(tasks []control.Task) (notes []control.Condition, err error) {
	policies, err := state.Read(a.Store, (*state.Tx).Policies)
	if err != nil {
		return nil, err
	}
	note := func(kind, name, rules, edit string) bool {
		duration, keepsOne := input.HistoryInsteadOf(rules)
		if keepsOne {
			notes = append(notes, apiview.Condition("retention.single", name, control.Note, []string{edit + " " + duration},
				"%s %s keeps only the newest snapshot (%s), so it has no earlier version of any file.", kind, name, rules))
		}
		return keepsOne
	}
	isNoted := map[string]bool{} // by policy
	for _, p := range policies {
		if !p.Disabled {
			isNoted[p.Name] = note("policy", p.Name, p.Settings.KeepTarget, shell.Command("sudo btrmesh policy edit %s --keep-target", p.Name))
		}
	}
	for _, t := range tasks {
		switch {
		case !t.Enabled || isNoted[t.Policy] || strings.HasPrefix(t.Name, contact.RestoreTaskPrefix):
		case t.LocalOnly:
			note("task", t.Name, t.SourceRetention(), shell.Command("sudo btrmesh task edit %s --keep-source", t.Name))
		default:
			note("task", t.Name, t.KeepTarget, shell.Command("sudo btrmesh task edit %s --keep-target", t.Name))
		}
	}
	return notes, nil
}
