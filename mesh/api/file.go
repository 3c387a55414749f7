package api

import (
	"cmp"
	"context"
	"io"
	"slices"

	"btrmesh/files/browse"
	"btrmesh/files/fileapi"
	"btrmesh/files/receipt"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/operation"
)

// FileSnapshots lists the snapshots of a share in all locations, newest first.
func (a *API) FileSnapshots(ctx context.Context, req fileapi.FileRequest) ([]fileapi.FileSnapshot, error) {
	return askBrowser(ctx, a, (*browse.Browser).Snapshots, req)
}

// FileVersions lists each distinct version of a path, newest first.
func (a *API) FileVersions(ctx context.Context, req fileapi.FileRequest) ([]fileapi.FileVersion, error) {
	return askBrowser(ctx, a, (*browse.Browser).Versions, req)
}

// ListFiles returns one page of a directory in a snapshot, or of its deleted entries.
func (a *API) ListFiles(ctx context.Context, req fileapi.ListFiles) (fileapi.FileList, error) {
	return askBrowser(ctx, a, (*browse.Browser).List, req)
}

// FindFiles returns one page of the paths that match a pattern in any snapshot.
func (a *API) FindFiles(ctx context.Context, req fileapi.FindFiles) (fileapi.FileList, error) {
	return askBrowser(ctx, a, (*browse.Browser).Find, req)
}

// SearchFiles finds words in all snapshots of all shares, and sends the matches of each share as they are found.
func (a *API) SearchFiles(ctx context.Context, req fileapi.SearchFiles, send func(fileapi.FoundFiles) error) error {
	return a.svc.Files.Browse(ctx, func(b *browse.Browser) error { return b.Search(ctx, req, send) })
}

// RecentDeletions is like SearchFiles for the paths that were recently deleted or moved.
func (a *API) RecentDeletions(ctx context.Context, req fileapi.ListDeletions, send func(fileapi.FoundFiles) error) error {
	return a.svc.Files.Browse(ctx, func(b *browse.Browser) error { return b.RecentDeletions(ctx, req, send) })
}

// RecentDeletionsIn returns all recent deletions of one share and its parts.
func (a *API) RecentDeletionsIn(ctx context.Context, share string) (found fileapi.FoundFiles, err error) {
	err = a.svc.Files.Browse(ctx, func(b *browse.Browser) (err error) {
		found, err = b.RecentDeletionsIn(ctx, share)
		return err
	})
	return found, err
}

// DiffSnapshots returns one page of the changes between two snapshots.
func (a *API) DiffSnapshots(ctx context.Context, req fileapi.DiffSnapshots) (fileapi.SnapshotDiff, error) {
	return askBrowser(ctx, a, (*browse.Browser).Diff, req)
}

// RestoreFile restores a file or directory and sends the plan, the progress and the result.
// Cancelling ctx abandons the restore and leaves the destination unchanged.
func (a *API) RestoreFile(ctx context.Context, req fileapi.RestoreFile, send func(fileapi.FileRestore) error) error {
	return a.svc.Files.WithReceipt(func(w *receipt.Writer) error { return a.restoreFile(ctx, req, restoreJob{receipt: w}, send) })
}

// UndoRestore removes the unchanged entries that the last restore has created at or below a path.
func (a *API) UndoRestore(ctx context.Context, req fileapi.UndoRestore) (result fileapi.UndoneRestore, err error) {
	err = a.svc.Files.Browse(ctx, func(b *browse.Browser) (err error) {
		result, err = b.Undo(ctx, req)
		return err
	})
	if result.RemovedFiles > 0 && !req.DryRun {
		a.Log.Info("restore undone", "path", result.Path, "files", result.RemovedFiles)
	}
	return result, err
}

// restoreJob is what the restores of one job have in common.
type restoreJob struct {
	batch   []fileapi.RestoreFile // see browse.Browser
	receipt *receipt.Writer
}

func (a *API) restoreFile(ctx context.Context, req fileapi.RestoreFile, job restoreJob, send func(fileapi.FileRestore) error) error {
	ctx = operation.WithUnlimited(ctx, req.NoLimit)
	return a.svc.Files.BrowsePromptly(ctx, func(ctx context.Context, b *browse.Browser) error {
		b.Batch = job.batch
		b.Receipt = job.receipt
		return b.Restore(ctx, req, func(r fileapi.FileRestore) error {
			r.Warnings = slices.Concat(r.Warnings, phrase.Each(a.mountsBelow(shell.UnescapePath(r.To))))
			if r.Done {
				r.Warnings = append(r.Warnings, a.wrongMountsOf(ctx, shell.UnescapePath(r.To))...)
				a.Log.Info("file restored", "to", r.To, "snapshot", r.Snapshot, "from", r.Locations, "warnings", r.Warnings)
			}
			return send(r)
		})
	})
}

// RestoreFiles performs several restores in order, and passes over those that would overwrite a file without
// permission. It continues after one that is incomplete, and stops at any other error. With an error, it also
// returns what it has done. progress receives the total of restored bytes.
func (a *API) RestoreFiles(ctx context.Context, reqs []fileapi.RestoreFile, progress func(doneBytes int64)) (fileapi.FileRestores, error) {
	var result fileapi.FileRestores
	err := a.svc.Files.WithReceipt(func(w *receipt.Writer) (err error) {
		restore := func(ctx context.Context, req fileapi.RestoreFile, send func(fileapi.FileRestore) error) error {
			return a.restoreFile(ctx, req, restoreJob{batch: reqs, receipt: w}, send)
		}
		result, err = restoreInOrder(ctx, restore, reqs, progress)
		return err
	})
	return result, err
}

type restoreFunc func(context.Context, fileapi.RestoreFile, func(fileapi.FileRestore) error) error

func restoreInOrder(ctx context.Context, restore restoreFunc, reqs []fileapi.RestoreFile, progress func(int64)) (fileapi.FileRestores, error) {
	var result fileapi.FileRestores
	var doneBytes int64
	var shortfall error
	for _, req := range reqs {
		var last *fileapi.FileRestore
		err := restore(ctx, req, func(r fileapi.FileRestore) error {
			progress(doneBytes + r.DoneBytes)
			last = &r
			return nil
		})
		switch {
		case err == nil:
			doneBytes += last.DoneBytes
			result.Restored = append(result.Restored, *last)
		case problem.AsError(err).Code == problem.CodeRestoreIncomplete && last != nil:
			doneBytes += last.DoneBytes
			result.Restored = append(result.Restored, *last)
			shortfall = cmp.Or(shortfall, err)
		case problem.AsError(err).Code == problem.CodeFileExists:
			result.Existing = append(result.Existing, req.Path)
		default:
			result.Unfinished = last
			return result, err
		}
	}
	return result, shortfall
}

// DownloadFile streams a file or an archive. Pass it to control.ServeDownload.
func (a *API) DownloadFile(ctx context.Context, req fileapi.DownloadFile, start func(fileapi.Attachment) io.Writer) error {
	ctx = operation.WithUnlimited(ctx, req.NoLimit)
	return a.svc.Files.BrowsePromptly(ctx, func(ctx context.Context, b *browse.Browser) error { return b.Download(ctx, req, start) })
}

// DownloadZip is like DownloadFile.
func (a *API) DownloadZip(ctx context.Context, req fileapi.DownloadZip, start func(fileapi.Attachment) io.Writer) error {
	ctx = operation.WithUnlimited(ctx, req.NoLimit)
	return a.svc.Files.BrowsePromptly(ctx, func(ctx context.Context, b *browse.Browser) error { return b.DownloadZip(ctx, req, start) })
}

func askBrowser[Req, Resp any](
	ctx context.Context, a *API, method func(*browse.Browser, context.Context, Req) (Resp, error), req Req,
) (resp Resp, err error) {
	err = a.svc.Files.BrowsePromptly(ctx, func(ctx context.Context, b *browse.Browser) (err error) {
		resp, err = method(b, ctx, req)
		return err
	})
	return resp, err
}
