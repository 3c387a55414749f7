package ownersim

import (
	"context"
	"errors"
	"slices"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// revert runs one attempt of a rollback, failover or failback. Unless it is interrupted, that ends the reversion.
func (s *sim) revert(n *node, r *reversion, do func() (control.ShareOperation, error)) error {
	if n.reversion == nil {
		r.before = s.disks
		n.reversion = r
	}
	result, err := do()
	err = outcome(result.Operation, err)
	_, isRefused := errors.AsType[*problem.Error](err)
	isHalfWay := slices.ContainsFunc(result.Shares, func(c control.ShareChange) bool { return c.Error != nil && isResumable(c.Error) })
	if err != nil && (!isRefused || isHalfWay || s.killing) {
		n.reversion.interrupted = true
		return err
	}
	s.endReversion(n, result)
	return err
}

func isResumable(e *problem.Error) bool {
	return slices.ContainsFunc(e.Hints.Strings(), func(hint string) bool { return strings.HasSuffix(hint, " --resume") })
}

// withoutPool returns the path of a share that may be named as POOL:SHARE.
func withoutPool(name string) string {
	return strings.TrimPrefix(strings.TrimPrefix(name, Pool+":"), USB+":")
}

func (s *sim) execRollback(ctx context.Context, c command) error {
	req := control.Rollback{
		Shares: c.shareNames(), To: c.to, BeforeAlarm: c.beforeAlarm, Undo: c.undo, Resume: c.resume, AllowMissing: c.allowMissing,
	}
	r := &reversion{check: s.expectRollback(c)}
	for _, name := range req.Shares {
		r.names = append(r.names, withoutPool(name))
	}
	if unfinished := c.on.reversion; unfinished != nil && c.undo && !unfinished.undoes {
		unfinished.check = s.checkUnchanged
	}
	r.undoes = c.undo
	return s.revert(c.on, r, func() (control.ShareOperation, error) { return call(ctx, c.on, control.RouteRollback, "", req) })
}

// expectRollback returns the check for the shares of a rollback command. It has to be called before the command runs.
func (s *sim) expectRollback(c command) func(*reversion, volume) error {
	if c.resume {
		return s.checkUnchanged // an unfinished rollback has its own check
	}
	if c.undo {
		return func(r *reversion, share volume) error {
			s.Tally.add("checked: undone rollback")
			defer delete(s.undoables, share.UUID)
			return s.checkUndone(r, share, s.undoables[share.UUID])
		}
	}
	snapshots := filter(s.disks, func(v volume) bool { return !v.isShare() && !v.torn })
	latest := map[string]volumes{} // by the name of the share
	for _, share := range s.disks.shares(c.on) {
		history := filter(snapshots, func(v volume) bool { return s.shareOf(v) == share.UUID })
		latest[share.Path] = s.candidates(history, share.UUID, "")
	}
	return func(r *reversion, share volume) error {
		old, existed := r.before.find(share.UUID)
		request := restoration{candidates: snapshots, allowMissing: c.allowMissing, newest: c.to == "latest" || c.beforeAlarm}
		switch {
		case c.beforeAlarm:
			request.candidates = filter(snapshots, func(v volume) bool { return !sameDocuments(v, old) || !r.isChanged(share) })
		case c.to != "latest":
			request.candidates = filter(snapshots, func(v volume) bool { return v.snapshotName() == c.to })
		case len(latest[share.Path]) > 0 && old.family == share.family:
			request.candidates = latest[share.Path]
		}
		s.Tally.add("checked: rollback")
		if existed {
			s.undoables[share.UUID] = undoable{s.wholeLayout(r.before, old), s.wholeLayout(s.disks, share)}
		}
		return s.equalsOneOf(r, share, request)
	}
}

// checkUnchanged returns an error unless a share is as it was before r, which leaves nothing to undo.
func (s *sim) checkUnchanged(r *reversion, share volume) error {
	delete(s.undoables, share.UUID)
	return s.checkUndone(r, share, undoable{})
}

func sameDocuments(a, b volume) bool {
	return a.Files[documentName(documents-1)] == b.Files[documentName(documents-1)]
}

// execAcknowledge ends the mass-change alarms of an appliance.
func (s *sim) execAcknowledge(ctx context.Context, c command) error {
	req := control.Acknowledge{Shares: c.shareNames(), From: c.from}
	for _, v := range filter(s.disks, func(v volume) bool { return v.on == c.on && !v.isShare() }) {
		source := c.on.Name()
		if v.Replica != "" {
			source = v.sender()
		}
		share, _ := s.disks.find(s.shareOf(v))
		isNamed := slices.ContainsFunc(req.Shares, func(name string) bool { return isWithin(share.Path, name) })
		if (c.from == "" || c.from == source) && (len(req.Shares) == 0 || isNamed) {
			delete(s.guarded, v.content)
		}
	}
	return errorOf(call(ctx, c.on, control.RouteAcknowledge, "", req))
}

// execSetGuard changes the guard of a replica, which may also end its alarms.
func (s *sim) execSetGuard(ctx context.Context, c command) error {
	done, err := call(ctx, c.on, control.RouteReplicaGuard, c.object, control.SetGuard{Guard: c.operand})
	for _, v := range s.disks.addressed(c.on, c.object) {
		if slices.Contains(done.Acknowledged, v.snapshotName()) {
			delete(s.guarded, v.content)
		}
	}
	return err
}
