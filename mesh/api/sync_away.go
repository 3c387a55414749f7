package api

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// failUncopied fails each copy whose place is away, unless its files are in some place already. copies corresponds to all.
// It judges each part by itself, because a place may exclude one.
func (a *API) failUncopied(ctx context.Context, all []tasks.Syncing, copies []control.SyncCopy) {
	places := map[btrfs.UUID][]tasks.Syncing{}
	for _, one := range all {
		if !one.Task.LocalOnly {
			places[one.Task.ShareUUID] = append(places[one.Task.ShareUUID], one)
		}
	}
	for i, one := range all {
		if one.State == tasks.SyncAway {
			copies[i].Error = a.awayError(ctx, one, places[one.Task.ShareUUID])
		}
	}
}

// awayError returns nil if a sync can do without a place that is away. places are all those of its subvolume.
func (a *API) awayError(ctx context.Context, away tasks.Syncing, places []tasks.Syncing) *problem.Error {
	var present, absent []state.Task // a present place has taken the copy, or fails the sync by itself
	for _, one := range places {
		if one.State == tasks.SyncAway {
			absent = append(absent, one.Task)
		} else {
			present = append(present, one.Task)
		}
	}
	takesAsMuch := func(t state.Task) bool { return t.Ignore == "" || t.Ignore == away.Task.Ignore }
	if slices.ContainsFunc(present, takesAsMuch) {
		return nil
	}
	failure := a.errNotTaken(away, present)
	hasOnlyUnpluggedDisks := len(present) == 0 && !slices.ContainsFunc(places, func(one tasks.Syncing) bool { return one.Asleep })
	if hasOnlyUnpluggedDisks { // scripts rely on this failure to notice a missing disk, even if nothing has changed
		return failure
	}
	for _, t := range seq.Filter(absent, takesAsMuch) {
		isCopied, err := a.svc.Source.HasPresentState(ctx, t.Name, present)
		if err != nil {
			return problem.Errorf(problem.CodeSyncIncomplete, "it is away, and the share cannot be compared with its last copy: %s.", err).
				Hint(hint.Status)
		}
		if isCopied {
			return nil
		}
	}
	return failure
}

// errNotTaken explains that no place stands in for one that is away. filtered are the tasks whose places are there.
func (a *API) errNotTaken(away tasks.Syncing, filtered []state.Task) *problem.Error {
	others := "no other place took the copy"
	if len(filtered) > 0 {
		others = "the other places leave files out"
	}
	if !away.Asleep {
		return problem.Errorf(problem.CodePoolAbsent, "the disk is not mounted, and %s.", others).
			Hint(hint.Sync.Intro("plug in and mount a disk, then"))
	}
	name := a.Peers.NameOf(away.Task.Target)
	return problem.Errorf(problem.CodePeerUnreachable, "%s is off, and %s.", name, others).
		Hint(hint.Sync.Introf("switch %s on, then", name))
}
