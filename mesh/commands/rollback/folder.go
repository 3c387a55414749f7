package rollback

import (
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/facts/sharetree"
)

// The rollback of a folder is a reversion of the innermost share around it. It pins all of that share, but changes
// only the folder and the subvolumes in it.

// checkFolders fails if a request cannot be applied to the folders among its distinct targets.
func (req Request) checkFolders(targets []revert.Target) error {
	outline := sharetree.Arrange(targets, func(t revert.Target) (pool, name string) { return t.Pool.String(), t.Share })
	for _, folder := range seq.Filter(targets, func(t revert.Target) bool { return t.Folder != "" }) {
		if req.BeforeAlarm {
			return problem.Usage("%s returns whole shares. For the folder %s, choose a time%s.",
				phrase.Option("--before-alarm", "the state before an alarm"), folder.Name(), phrase.ForTerminal(" with --to")).
				Hint(hint.SnapshotList.For(folder.Share))
		}
		share := outline.At(folder.Pool.String(), folder.Share)
		for _, other := range slices.Concat(share.Around(), share.All()) {
			if other != folder {
				return problem.Usage("%s and %s belong to the same share. Roll them back one after the other.", folder.Name(), other.Name())
			}
		}
	}
	return nil
}

// errFolderWithoutShare refuses a folder whose share has been deleted, or replaced by an unrelated subvolume.
func errFolderWithoutShare(t revert.Target) error {
	return problem.Errorf(problem.CodeShareNotFound, "%s is no longer the subvolume that its snapshots were taken of.", t.Share).
		Fact("roll back the whole share, or restore the folder")
}
