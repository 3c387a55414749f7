package browse

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// ErrNotSaved is the answer of Browser.Save for a path that no task takes snapshots of.
var ErrNotSaved = errors.New("btrmesh takes no snapshots there")

// saveDestination keeps the state that the restore is about to change. If that is impossible, it fails
// rather than overwrite files, unless it is forced.
func (r *restoring) saveDestination(ctx context.Context) error {
	save := r.browser.Save
	err := ErrNotSaved
	if save != nil {
		err = r.checkSaved()
	}
	if err == nil {
		r.status.SavedSnapshot, err = save(ctx, shell.UnescapePath(r.dest.name))
	}
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	reason := strings.TrimSuffix(err.Error(), ".")
	if r.force {
		r.warn(phrase.Sprintf("this cannot be undone, because the previous state was not saved: %s", reason))
		return nil
	}
	return problem.Errorf(problem.CodeBadDestination, "cannot save %s before overwriting it: %s. Nothing was changed.", r.dest.name, reason).
		Fact("restore it to a new place, or overwrite it for good").Hint(hint.Again("--force", ""))
}

// checkSaved proves that a snapshot will have the destination, and each directory that a part overwrites.
// A restore enters no other subvolume or mount.
func (r *restoring) checkSaved() error {
	if r.browser.CheckSaved == nil {
		return nil
	}
	root := shell.UnescapePath(r.dest.name)
	if err := r.browser.CheckSaved(root); err != nil {
		return err
	}
	for _, p := range r.parts {
		if p.State != nesting.Found {
			continue
		}
		rel, _ := filetree.Rel(r.history.path, p.Path)
		if err := r.browser.CheckSaved(path.Join(root, rel)); err != nil {
			return fmt.Errorf("%s: %w", shell.EscapePath(rel), err)
		}
	}
	return nil
}

// saveBeforeOverwrite keeps the state of the destination. Unless it is forced, the restore then replaces no file with later writes.
func (r *restoring) saveBeforeOverwrite(ctx context.Context) error {
	if r.force {
		return r.saveDestination(ctx)
	}
	if err := r.dest.CheckClosed(); err != nil { // before a large image is fetched
		return err
	}
	if err := r.saveDestination(ctx); err != nil {
		return err
	}
	now, err := filetree.FileTime() // afterwards, because the hooks of a snapshot may write to the share
	r.savedAt = now
	return err
}

// snapshotsAt returns the snapshots that supply the missing entries for a user's text, which has selected chosen. Those
// that an overwrite took lack the same entries as the share, so a time also reaches the ordinary one before them.
func (h *history) snapshotsAt(text string, chosen *snapshot) []*snapshot {
	list := []*snapshot{chosen}
	if h.isName(text) {
		return list
	}
	for _, s := range wholeSnapshots(h.finishedSnapshots()) {
		if s.age > chosen.age && h.isSaved(list[len(list)-1]) && !h.isRejected(s) {
			list = append(list, s)
		}
	}
	return list
}

// saveResult keeps the rejected state from being the newest one, which a failover would use.
func (r *restoring) saveResult(ctx context.Context) {
	if r.status.SavedSnapshot == "" || ctx.Err() != nil {
		return
	}
	if err := r.browser.SaveResult(ctx, shell.UnescapePath(r.dest.name)); err != nil {
		r.warn(phrase.Sprintf("the newest snapshot lacks the restored files until the next run: %s", err))
	}
}

// newestUnsaved returns the index of the sighting to restore by default. It passes over the snapshots that were
// taken only around a restore, until an ordinary one follows them: they hold files that the user rejects.
// That does not apply to a path that has been deleted since.
func (h *history) newestUnsaved(all []sighting) int {
	firstOrdinary := slices.IndexFunc(h.snapshots, func(s *snapshot) bool { return !h.isSaved(s) })
	if firstOrdinary <= 0 || !h.isLive() {
		return 0
	}
	return max(0, slices.IndexFunc(all, func(s sighting) bool { return s.snapshot.age >= h.snapshots[firstOrdinary].age }))
}

func (h *history) isSaved(s *snapshot) bool {
	return h.browser.Saved != nil && h.browser.Saved(s.origin)
}

// withUndo adds the way back to the error of a restore that may have overwritten something.
func (r *restoring) withUndo(err error) error {
	if r.status.SavedSnapshot == "" {
		return err
	}
	return problem.AsError(err).Fact("the previous state of %s is in snapshot %s", r.dest.name, phrase.Snapshot(r.status.SavedSnapshot))
}

// isLive reports whether the live share has the requested path.
func (h *history) isLive() bool {
	if h.share.Dir == "" {
		return false
	}
	_, err := os.Lstat(path.Join(h.share.Dir, h.path))
	return err == nil
}
