package inventory

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// StrandedPart is a nested subvolume that a rollback by hand left in the old share, where its policy stopped copying it.
type StrandedPart struct {
	Path           string // relative to both shares
	Old, Successor btrfs.Share
}

// strandedParts returns the stranded parts of the share of t. listed are the shares of the pool by name.
func (svc *Service) strandedParts(
	pool *pools.Pool, table shares.Table, t state.Task, share btrfs.Share, listed map[string]btrfs.Share,
) (stranded []StrandedPart) {
	former := table.Of(t).Former
	if len(former) == 0 {
		return nil
	}
	// A restore brings the parts of the chosen state along. An unreadable record proves no restore.
	if _, isRestored, err := svc.Catalog.In(pool).Restoration(share); err == nil && isRestored {
		return nil
	}
	for _, old := range listed {
		if !slices.Contains(former, old.UUID) {
			continue
		}
		for _, part := range LeftBehind(old.Name, old.Nested, share.Nested) {
			tasks := shares.TasksOf(table.Tasks, listed[old.Name+"/"+part].UUID)
			if hasLeftPolicy(tasks) {
				stranded = append(stranded, StrandedPart{Path: part, Old: old, Successor: share})
			}
		}
	}
	return stranded
}

// LeftBehind returns the outermost subvolumes in the share old that its successor lacks. The paths are sorted, and relative
// to the shares. A snapshot has only an empty directory in the place of each, so a rollback by hand leaves them behind.
func LeftBehind(old string, inOld, inSuccessor []string) (parts []string) {
	for _, part := range inOld {
		movesWithOuter := slices.ContainsFunc(parts, func(outer string) bool { return nesting.Contains(outer, part) })
		if !movesWithOuter && !slices.Contains(inSuccessor, part) && !model.IsTransient(old+"/"+part) {
			parts = append(parts, part)
		}
	}
	return parts
}

// hasLeftPolicy reports whether a policy once copied the subvolume of tasks, and nothing copies it now.
func hasLeftPolicy(tasks []state.Task) bool {
	hadPolicy := slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Policy != "" })
	hasTask := slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Phase != task.Archived })
	return hadPolicy && !hasTask
}
