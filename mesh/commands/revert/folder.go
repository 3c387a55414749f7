package revert

import (
	"cmp"
	"context"
	"errors"
	"path"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
)

// noteSavedFolder starts the note of that pin. It does not satisfy model.Pin.SavesState, because the rest of the pinned
// state stays live, and the guard must judge it.
const noteSavedFolder = "state before rolling back the folder "

// folderOf returns the directory to which a step is limited, or "".
func (p *Plan) folderOf(step *Step) string {
	if step != p.Root() {
		return ""
	}
	return p.Folder
}

// CheckIdle fails if a subvolume is in use. Given a folder, it tests only that.
func CheckIdle(ctx context.Context, pool *pools.Pool, share btrfs.Share, folder string) error {
	if operation.IsQuickPreview(ctx) {
		return pool.PreviewIdle(ctx, share, folder)
	}
	if folder == "" {
		return pool.CheckIdle(ctx, share)
	}
	return pool.CheckFolderIdle(ctx, share, folder)
}

// explainFolder turns the refusal of a folder into an error for users. It returns other errors as they are.
func (p *Plan) explainFolder(err error) error {
	root := p.Root()
	name := path.Join(root.Live.Name, p.Folder)
	pattern := root.Snapshot.Provenance.Ignored.PatternFor(cmp.Or(p.Folder, root.dir))
	switch {
	case errors.Is(err, inplace.ErrNoFolder) && pattern != "":
		return problem.Errorf(problem.CodeFileNotFound, "snapshot %s leaves out %s, which matches the pattern %s. Nothing was changed.",
			phrase.Snapshot(root.Snapshot.Name), name, pattern).Hint(hint.FileVersions.For(name))
	case errors.Is(err, inplace.ErrNoFolder):
		return problem.Errorf(problem.CodeFileNotFound, "snapshot %s has no folder %s. Nothing was changed.",
			phrase.Snapshot(root.Snapshot.Name), name).
			Fact("restore a single file instead of rolling it back").Hint(hint.FileVersions.For(name))
	case errors.Is(err, inplace.ErrFolderBlocked):
		return fail.BadDestination(name, inplace.ErrFolderBlocked.Error())
	}
	return err
}
