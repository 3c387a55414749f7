package api

import (
	"context"
	"errors"
	"path"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/foldersize"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/commands/space"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/operation"
)

// MeasureFolders sends the progress of measuring a folder, and then its largest subfolders.
func (a *API) MeasureFolders(ctx context.Context, req control.MeasureFolders, send func(control.FolderSizes) error) error {
	folder := path.Clean(shell.UnescapePath(req.Folder))
	switch {
	case req.Share == "":
		return problem.Usage("name the share whose folders to measure.")
	case !filetree.ValidPath(folder):
		return problem.Usage("%q is not a path relative to the top of the share.", req.Folder)
	}
	pool, share, err := a.FindShare(ctx, req.Share)
	if err != nil {
		return err
	}
	folder = spelling.OnDisk(share.Path, folder)
	var progress foldersize.Progress
	measure := func(ctx context.Context) (space.Folders, error) {
		return a.svc.Space.MeasureFolders(ctx, a.Engine.Pools.Of(pool.UUID, pool.Name), share, folder, &progress)
	}
	found, err := operation.Watch(ctx, measure, func() error {
		return send(showFolders(space.Folders{Path: folder, Size: progress.Size()}))
	})
	if errors.Is(err, foldersize.ErrNoFolder) {
		return problem.Errorf(problem.CodeFileNotFound, "share %s has no folder %s.", share.Name, shell.EscapePath(folder)).
			Fact("symbolic links and mounts are not followed")
	}
	if err != nil {
		return err
	}
	return send(showFolders(found))
}

// KnownFolders returns the last measurement of a folder in the share at a path, or false. It reads no disk.
func (a *API) KnownFolders(sharePath, folder string) (control.FolderSizes, bool) {
	found, isKnown := a.svc.Space.KnownFolders(sharePath, shell.UnescapePath(folder))
	return showFolders(found), isKnown
}

func showFolders(f space.Folders) control.FolderSizes {
	shown := control.FolderSizes{
		Folder: shell.EscapePath(f.Path), Total: control.FileSum(f.Size), MeasuredAt: f.At, Largest: []control.FolderSize{},
		Smaller: control.FileSum(f.Smaller), SmallerFolders: f.SmallerFolders, Direct: control.FileSum(f.Direct),
	}
	for _, sub := range f.Largest {
		shown.Largest = append(shown.Largest, control.FolderSize{
			FileSum: control.FileSum(sub.Size), Path: shell.EscapePath(path.Join(f.Path, sub.Name)), HasSubfolders: sub.HasSubfolders,
		})
	}
	return shown
}
