package browse

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
)

// baseName returns the last element of the requested path, which may be the share itself.
func (h *history) baseName() string {
	return path.Base(path.Join(cmp.Or(h.share.Nickname, h.share.Dir, h.share.Name), h.path))
}

// Download is a fileapi.Downloader.
func (b *Browser) Download(ctx context.Context, req fileapi.DownloadFile, start func(fileapi.Attachment) io.Writer) error {
	return b.download(ctx, req, nil, tarFormat, start)
}

// DownloadZip is like Download.
func (b *Browser) DownloadZip(ctx context.Context, req fileapi.DownloadZip, start func(fileapi.Attachment) io.Writer) error {
	return b.download(ctx, req.DownloadFile, req.Only, zipFormat, start)
}

func (b *Browser) download(
	ctx context.Context, req fileapi.DownloadFile, only []fileapi.SelectedFile, format archiveFormat, start func(fileapi.Attachment) io.Writer,
) error {
	_, err := withHistory(ctx, b, req.Path, "", func(h *history) (_ struct{}, err error) {
		d := &bundle{history: h, accept: tolerance{missing: req.AllowMissing}}
		if len(only) > 0 {
			err = d.addSelection(ctx, only)
		} else {
			err = d.addTree(ctx, h, h.path, req.At)
		}
		if err != nil {
			return struct{}{}, err
		}
		if err := d.complete(ctx); err != nil {
			return struct{}{}, err
		}
		first := d.first.root
		a := fileapi.Attachment{Name: shell.EscapePath(h.baseName()), SizeBytes: first.Entry.Size, Snapshot: first.snapshot.name}
		for _, warning := range d.knownWarnings(ctx) {
			a.WarningLines += shell.Plain(warning.String()) + "\n"
		}
		if e := first.Entry; e.IsRegular() && len(only) == 0 {
			a.Version = fmt.Sprintf("%s-%d-%d.%d", first.snapshot.origin, e.Size, e.Modified.Sec, e.Modified.Nsec)
			return struct{}{}, d.first.copyContent(ctx, start(a))
		}
		a.Name += string(format)
		a.SizeBytes = -1
		return struct{}{}, d.archive(ctx, format, start(a))
	})
	return err
}

// bundle is everything that a download reads.
type bundle struct {
	history *history // of the requested path
	accept  tolerance

	first    selection // the first that was chosen
	trees    []bundledTree
	files    []bundledFiles
	warnings []phrase.Text // apart from those of the trees
}

// bundledTree is a path that its own history has chosen.
type bundledTree struct {
	tree
	shift     shift // here is in the requested share
	isAnyTime bool
}

// bundledFiles is the plan for the selected files of one subvolume.
type bundledFiles struct {
	plan
	shift shift // as in bundledTree
}

// addTree adds the path of own, which has the given name in the requested share.
func (d *bundle) addTree(ctx context.Context, own *history, name, at string) error {
	t, err := own.selectTree(ctx, at, d.accept)
	if err != nil {
		return err
	}
	d.noteChosen(t.selection)
	d.trees = append(d.trees, bundledTree{t, shiftBetween(name, own.path), at == ""})
	return nil
}

func (d *bundle) noteChosen(s selection) {
	if d.first.history == nil {
		d.first = s
	}
}

// complete adds the earlier files of deleted folders. It fails if a place that was not searched may have newer versions, because
// a download has no way to deliver both the data and an error.
func (d *bundle) complete(ctx context.Context) error {
	h := d.history
	mayBeOutdated := h.isIncomplete()
	for i := range d.trees {
		t := &d.trees[i]
		if err := t.addEarlier(ctx); err != nil {
			return err
		}
	}
	for i := range d.trees {
		t := &d.trees[i]
		if err := t.settle(ctx, false); err != nil {
			return err
		}
		t.warnings = append(t.warnings, phrase.Each(t.earlier.failures)...)
		for _, s := range t.earlier.moved[:min(len(t.earlier.moved), maxNamedPaths)] {
			t.warnings = append(t.warnings, phrase.Sprintf("%s is left out, because it has only moved to %s",
				shell.EscapePath(s.Entry.Path), shell.EscapePath(s.movedTo)))
		}
	}
	if err := h.settle(ctx); err != nil {
		return err
	}
	if mayBeOutdated {
		return tree{selection: d.first}.refuseUncertain()
	}
	if h.isIncomplete() {
		d.warnings = append(d.warnings, "not every place could be searched for files that were deleted earlier")
	}
	h.noteGaps(ctx)
	return nil
}

// addEarlier gives a deleted folder the files that a restore would bring. One that was only renamed stays whole.
func (t *bundledTree) addEarlier(ctx context.Context) error {
	if !t.isAnyTime {
		return nil
	}
	completed, err := t.withEarlier(ctx, earlierQuery{skipsMoved: t.history.share.Dir != ""})
	if err != nil {
		return err
	}
	if hasLostFiles := completed.checkNotMoved() == nil; hasLostFiles {
		t.tree = completed
	}
	return nil
}

func (s selection) copyContent(ctx context.Context, w io.Writer) error {
	content := filetree.NewContent(w)
	if resumed, canResume := w.(fileapi.Resumer); canResume {
		content.SkipTo(resumed.Have())
	}
	if _, err := s.fetch(ctx, content, ctx.Err, nil); err != nil {
		return err
	}
	return content.Finish()
}
