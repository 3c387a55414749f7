package warning

import (
	"slices"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
)

// uniqueWorkNotes reports the pinned states with work that the other appliance lacked when a failback or failover replaced them.
func (svc *Service) uniqueWorkNotes(tree *sharetree.Tree) (notes []control.Condition) {
	for _, t := range tree.TasksOf(svc.Me) {
		for _, snapshot := range t.UniqueWork {
			hints := hint.List{
				svc.sourceAlarms(tree, t).restore(snapshot),
				hint.SnapshotUnpin.For(t.Name, snapshot).Remark("once you have restored it"),
			}
			note := apiview.Condition(warncode.SnapshotUnsentWork, phrase.Sprintf("%s:%s %s", t.PoolName, t.ShareName, snapshot), hints,
				"snapshot %s of %s may have work that a failback or failover left out. It is kept until you unpin it.",
				phrase.Snapshot(snapshot), t.ShareName)
			note.Scope = noteScope(note.Code, t.ShareName, "pinned snapshots may have work that a failback or failover left out")
			if !slices.ContainsFunc(notes, func(c control.Condition) bool { return c.Subject == note.Subject }) { // tasks share snapshots
				notes = append(notes, note)
			}
		}
	}
	return notes
}

// workLeftNotes reports the work that an undone failover has left on its stand-in, there and at its home.
func (svc *Service) workLeftNotes(tree *sharetree.Tree) (notes []control.Condition) {
	for _, l := range loss.WorkLeft(tree) {
		standIn := l.From.Appliance
		if standIn != svc.Me && l.From.Home != svc.Me {
			continue
		}
		subject := svc.Peers.NameOf(standIn) + ":" + l.From.Address()
		hints := hint.List{
			hint.NoticeDismiss.For(warncode.ShareWorkLeft, subject).Remark("to keep it there"),
			svc.View.On(standIn, hint.Tidy.For(l.From.Operand()).Remark("deletes it; first copy the files that you need")),
		}
		note := apiview.Condition(warncode.ShareWorkLeft, phrase.Of(subject), hints,
			"the read-only %s on %s may have files from an undone failover that the live share lacks.", l.From.Name, svc.Peers.NameOf(standIn))
		note.Scope = noteScope(warncode.ShareWorkLeft, l.From.Name, "read-only shares may have files from an undone failover that the live ones lack")
		note.Scope.Evidence = l.WorkLeftAt.UTC().Format(time.RFC3339) // a dismissal does not cover the next failover
		notes = append(notes, note)
	}
	return notes
}
