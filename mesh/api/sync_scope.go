package api

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// syncRoot is a share that was named, with everything in it.
type syncRoot struct {
	given, pool string
	names       []string                      // its tasks know its former name until they run
	outline     sharetree.PoolOutline[string] // of names
}

func (r syncRoot) contains(pool, share string) bool {
	return pool == r.pool && r.outline.At(share).IsCovered()
}

func (r syncRoot) is(pool, share string) bool {
	return pool == r.pool && slices.Contains(r.names, share)
}

// syncScope selects the shares to sync. The empty scope selects all.
type syncScope []syncRoot

func (s syncScope) has(pool, share string) bool {
	return len(s) == 0 || slices.ContainsFunc(s, func(r syncRoot) bool { return r.contains(pool, share) })
}

func (s syncScope) hasTask(t state.Task) bool {
	relay := t.RelayedWith + strings.TrimPrefix(t.Share, t.Received())
	return s.has(t.PoolName, t.Share) || (t.RelayedWith != "" && s.has(t.PoolName, relay))
}

// checkProtected fails if there is nothing to run, or if a named share has no enabled task and will get none.
func (s syncScope) checkProtected(selected []state.Task, planned []control.SyncCopy) error {
	isEnabled := func(t state.Task) bool { return t.Enabled }
	if len(s) == 0 && len(planned) == 0 && !slices.ContainsFunc(selected, isEnabled) {
		if len(selected) > 0 {
			return problem.Errorf(problem.CodeTaskDisabled, "all tasks are disabled.").Hint(hint.TaskList)
		}
		return problem.Errorf(problem.CodeTaskNotFound, "no share of this appliance is protected yet.").Hint(hint.Protect)
	}
	for _, root := range s {
		own := seq.Filter(selected, func(t state.Task) bool { return root.is(t.PoolName, t.Share) })
		isPlanned := slices.ContainsFunc(planned, func(c control.SyncCopy) bool { return root.is(root.pool, c.Share) })
		switch {
		case isPlanned || slices.ContainsFunc(own, isEnabled):
		case len(own) > 0:
			return fail.TaskDisabled(own[0].Name)
		default:
			return problem.Errorf(problem.CodeTaskNotFound, "%s is not protected yet.", root.given).
				Hint(hint.Protect.For(root.given))
		}
	}
	return nil
}

func (a *API) findSyncScope(ctx context.Context, given []string) (syncScope, error) {
	all, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, err
	}
	var scope syncScope
	for _, name := range given {
		root := syncRoot{given: name}
		pool, share, notFound := a.FindShare(ctx, name)
		own := seq.Filter(all, func(t state.Task) bool { return notFound == nil && t.Pool == pool.UUID && t.ShareUUID == share.UUID })
		if notFound == nil {
			root.pool = pool.Name
			root.names = []string{share.Name}
		} else if own = tasksOfShare(all, name); len(own) == 0 || problem.AsError(notFound).Code == problem.CodeAmbiguous {
			return nil, notFound
		}
		for _, t := range seq.Filter(own, func(t state.Task) bool { return t.Phase != task.Archived }) {
			root.pool = cmp.Or(root.pool, t.PoolName)
			root.names = append(root.names, t.Share)
		}
		root.outline = sharetree.OfNames(root.names)
		scope = append(scope, root)
	}
	return scope, nil
}
