package recovery

import (
	"context"
	"errors"
	"path"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/fail"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
)

// The rollback of a folder is a reversion of the innermost share around it. It pins all of that share, but changes
// only the folder and the subvolumes in it.

// noteSavedFolder starts the note of that pin. It does not satisfy model.Pin.SavesState, because the rest of the pinned
// state stays live, and the guard must judge it.
const noteSavedFolder = "state before rolling back the folder "

// isInFolder reports whether a path of a share lies in a folder. "" stands for the whole share.
func isInFolder(folder, name string) bool { return folder == "" || nesting.Contains(folder, name) }

// checkFolders fails if a request cannot be applied to the folders among its distinct targets.
func (req RollbackRequest) checkFolders(targets []Target) error {
	for _, folder := range seq.Filter(targets, func(t Target) bool { return t.Folder != "" }) {
		if req.BeforeAlarm {
			return control.Usage("--before-alarm returns whole shares. For the folder %s, choose a time with --to.", folder.name()).
				Hint(shell.Command("btrmesh snapshot list %s", folder.Share))
		}
		for _, other := range targets {
			isSameTree := nesting.Contains(other.Share, folder.Share) || nesting.Contains(folder.Share, other.Share)
			if other != folder && other.Pool == folder.Pool && isSameTree {
				return control.Usage("%s and %s belong to the same share. Roll them back one after the other.", folder.name(), other.name())
			}
		}
	}
	return nil
}

// errFolderWithoutShare refuses a folder whose share has been deleted, or replaced by an unrelated subvolume.
func errFolderWithoutShare(t Target) error {
	return control.Errorf(control.CodeShareNotFound, "%s is no longer the subvolume that its snapshots were taken of.", t.Share).
		Fact("roll back the whole share, or get the folder with btrmesh restore")
}

// limitToFolder removes the parts outside the folder of o from a choice, so that they need no copy.
func (o *order) limitToFolder(c choice) (choice, error) {
	for _, part := range c.parts {
		if part.Tentative || !nesting.Contains(part.Path, o.folder) {
			continue
		}
		name := path.Join(o.As, part.Path)
		e := control.Usage("%s was a subvolume at the time of snapshot %s, so it can only return as a whole.", name, c.root.Name)
		if part.State == nesting.Found {
			e = e.Hint(shell.Command("sudo btrmesh rollback %s --to %s", name, part.Snapshot.Name))
		}
		return choice{}, e
	}
	c.parts = seq.Filter(c.parts, func(part nesting.Part) bool { return isInFolder(o.folder, part.Path) })
	return c, nil
}

// folderOf returns the directory to which a step is limited, or "".
func (p *revertPlan) folderOf(step *revertStep) string {
	if step != p.root() {
		return ""
	}
	return p.folder
}

// checkIdleIn fails if a subvolume is in use. Given a folder, it tests only that.
func checkIdleIn(ctx context.Context, pool *pools.Pool, share btrfs.Share, folder string) error {
	if folder == "" {
		return pool.CheckIdle(ctx, share)
	}
	return pool.CheckFolderIdle(ctx, share, folder)
}

// explainFolder turns the refusal of a folder into an error for users. It returns other errors as they are.
func (p *revertPlan) explainFolder(err error) error {
	root := p.root()
	name := path.Join(root.live.Name, p.folder)
	switch {
	case errors.Is(err, btrfs.ErrNoFolder):
		return control.Errorf(control.CodeFileNotFound, "snapshot %s has no folder %s. Nothing was changed.", root.snapshot.Name, name).
			Fact("for a single file, use btrmesh restore").Hint(shell.Command("sudo btrmesh file versions %s", name))
	case errors.Is(err, btrfs.ErrFolderBlocked):
		return fail.BadDestination(name, btrfs.ErrFolderBlocked.Error())
	}
	return err
}

// toUndo returns the last reversion of a folder or, for "", the last one anywhere in the share.
func (in rollbackPool) toUndo(live boundShare, folder string) (model.Reversion, bool) {
	if folder == "" {
		return in.reversions.Of(live.UUID)
	}
	return in.reversions.OfFolder(live.UUID, folder)
}
