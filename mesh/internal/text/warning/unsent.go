package warning

import (
	"slices"

	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/sharetree"
	"btrmesh/mesh/internal/text/apiview"
)

// uniqueWorkNotes reports the pinned states with work that the other appliance lacked when a failback or failover replaced them.
func (svc *Service) uniqueWorkNotes(tree *sharetree.Tree) (notes []control.Condition) {
	for _, t := range tree.TasksOf(svc.Me) {
		for _, snapshot := range t.UniqueWork {
			hints := []string{
				svc.sourceAlarms(tree, t).restore(snapshot),
				shell.Command("sudo btrmesh snapshot unpin %s %s  # once you have restored it", t.Name, snapshot),
			}
			note := apiview.Condition("snapshot.unsent_work", t.PoolName+":"+t.ShareName+" "+snapshot, control.Note, hints,
				"snapshot %s of %s may have work that a failback or failover left out. It is kept until you unpin it.", snapshot, t.ShareName)
			note.Scope = noteScope(note.Code, t.ShareName, "pinned snapshots may have work that a failback or failover left out")
			if !slices.ContainsFunc(notes, func(c control.Condition) bool { return c.Subject == note.Subject }) { // tasks share snapshots
				notes = append(notes, note)
			}
		}
	}
	return notes
}
