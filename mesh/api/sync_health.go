package api

import (
	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
)

// judgeSynced gives the copies of a sync their states. It fails those that protect nothing although their run has succeeded,
// unless another place has taken the share. copies starts with the entries of ended.
func (a *API) judgeSynced(ended []tasks.Syncing, copies []control.SyncCopy, assessed []health.Protection) {
	byRoute := map[inventory.Route]health.Copy{}
	for _, p := range assessed {
		for _, c := range p.AllCopies() {
			byRoute[c.Route()] = c
		}
	}
	isTaken := map[btrfs.UUID]bool{}
	for i, one := range ended {
		c, isAssessed := byRoute[a.svc.Inventory.Task(one.Task).Route()]
		if !isAssessed {
			continue
		}
		copies[i].Health = a.svc.View.CopyHealth(c)
		if one.State == tasks.SyncCopied && !protectsNothing(copies[i].Health) {
			isTaken[one.Task.ShareUUID] = true
		}
		if room := a.svc.View.RoomHints(c.Writer); len(room) > 0 && failsSync(copies[i]) {
			copies[i].Error = copyOfError(copies[i].Error)
			copies[i].Error.Hints = copies[i].Error.Hints.Append(room...)
		}
	}
	for i, one := range ended {
		if h := copies[i].Health; one.State == tasks.SyncCopied && protectsNothing(h) && !isTaken[one.Task.ShareUUID] {
			copies[i].Error = problem.Errorf(problem.CodeSyncIncomplete, "the copy does not count, because %s.", h.Text).Hint(hint.Status)
		}
	}
}

// protectsNothing reports whether the share cannot be restored from a copy once its disk is lost.
func protectsNothing(h control.CopyHealth) bool {
	return h.State == copystate.Damaged || h.Reason == copystate.ReasonSameDisk || h.Reason == copystate.ReasonInMemory
}
