package browse

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/filetree"
	"btrmesh/mesh/control"
)

const progressInterval = 500 * time.Millisecond

// Restore restores a file or tree. It calls send with the plan, with progress, and with the
// result. A dry run sends only the plan.
func (b *Browser) Restore(ctx context.Context, req control.RestoreFile, send func(control.FileRestore) error) error {
	_, err := withHistory(ctx, b, req.Path, req.Cwd, func(h *history) (control.None, error) {
		r, err := b.restoreOne(ctx, h, req, send)
		if err != nil || req.DryRun {
			return control.None{}, err
		}
		if err := r.restoreParts(ctx); err != nil {
			return control.None{}, err
		}
		r.status.Done = true
		return control.None{}, send(r.status)
	})
	return err
}

// restoreOne restores the requested path without its nested subvolumes.
func (b *Browser) restoreOne(
	ctx context.Context, h *history, req control.RestoreFile, send func(control.FileRestore) error,
) (r restoring, err error) {
	chosen, all, err := h.locate(ctx, req.At)
	if err != nil {
		return r, err
	}
	if to := control.UnescapePath(req.To); b.Subvolumes && h.path == "." && !req.DryRun && createSubvolume(to) {
		req.Overwrite = true
		defer func() {
			if err != nil {
				_ = os.Remove(to) // removes it only if it is still empty
			}
		}()
	}
	dest, err := b.destinationFor(h, chosen.Entry, req)
	if err != nil {
		return r, err
	}
	defer dest.Close()
	h.noteGaps(ctx)
	r = restoring{history: h, snapshot: chosen.snapshot, sources: sourcesOf(chosen, all), dest: dest, send: send}
	r.status = control.FileRestore{
		File: describeFile(chosen.Entry), FileSnapshot: chosen.snapshot.describe(), To: dest.name, Overwrites: dest.Exists,
	}
	r.status.Locations = []string{r.sources[0].holder.String()}
	if before := h.share.BeforeMassChange; before != "" && req.At == "" {
		r.status.Warnings = append(r.status.Warnings,
			"many files of this share were deleted or rewritten; for the version from before that, use --at "+before)
	}
	if err := r.report(filetree.Totals{}); err != nil || req.DryRun {
		return r, err
	}
	err = dest.explain(r.run(ctx))
	return r, err
}

// createSubvolume reports whether it made a subvolume at name. If not, the restore makes a directory or reports the obstacle.
func createSubvolume(name string) bool {
	dir, err := filetree.OpenDir("/", cmp.Or(strings.TrimPrefix(path.Dir(name), "/"), ".")) // follows no links
	if err != nil {
		return false
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return btrfs.CreateSubvolume(dir, path.Base(name)) == nil
}

// restoring is a restore in progress.
type restoring struct {
	history  *history
	snapshot *snapshot
	sources  []sighting
	dest     destination

	send     func(control.FileRestore) error
	status   control.FileRestore
	reported time.Time
}

func (r *restoring) run(ctx context.Context) (err error) {
	w, err := filetree.NewWriter(r.dest.Destination)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if err := r.createParents(ctx, w); err != nil {
		return err
	}
	result, err := r.history.fetch(ctx, r.sources, w, func() error {
		if time.Since(r.reported) < progressInterval {
			return nil
		}
		return r.report(w.Totals)
	})
	if err != nil {
		return err
	}
	if err := cmp.Or(w.Finish(), ctx.Err()); err != nil {
		return err
	}
	if err := w.Commit(); err != nil {
		return err
	}
	r.status.Locations = locationNames(result.holders)
	r.status.Warnings = append(r.status.Warnings, result.failures...)
	if lost := r.history.share.LostFlags; lost != "" {
		r.status.Warnings = append(r.status.Warnings, lost)
	}
	if n := w.UnsupportedXattrs; n > 0 {
		r.status.Warnings = append(r.status.Warnings, "the destination cannot store "+control.Count(n, "extended attribute"))
	}
	return r.report(w.Totals)
}

func (r *restoring) report(t filetree.Totals) error {
	r.status.Entries, r.status.DoneBytes, r.status.ClonedBytes = t.Entries, t.Bytes, t.ClonedBytes
	r.reported = time.Now()
	return r.send(r.status)
}

// createParents recreates the deleted directories above the path with their old attributes.
func (r *restoring) createParents(ctx context.Context, w *filetree.Writer) error {
	var parents []string
	for dir := r.history.path; len(parents) < r.dest.MissingParents; {
		dir = path.Dir(dir)
		parents = append(parents, dir)
	}
	for _, dir := range slices.Backward(parents) {
		found := r.history.stat(ctx, StatQuery{Path: dir, Xattrs: true}, copiesOf(r.snapshot))
		if len(found) == 0 || !found[0].Entry.IsDir() {
			return fail.NoReadableCopy(control.EscapePath(dir), nil)
		}
		if err := w.Entry(found[0].Entry); err != nil {
			return err
		}
	}
	return nil
}
