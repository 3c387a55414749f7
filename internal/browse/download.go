package browse

import (
	"cmp"
	"context"
	"io"
	"path"

	"btrmesh/internal/filetree"
	"btrmesh/mesh/control"
)

// baseName returns the last element of the requested path, which may be the share itself.
func (h *history) baseName() string {
	return path.Base(path.Join(cmp.Or(h.share.Nickname, h.share.Dir, h.share.Name), h.path))
}

// Download is a control.Downloader.
func (b *Browser) Download(ctx context.Context, req control.DownloadFile, start func(control.Attachment) io.Writer) error {
	_, err := withHistory(ctx, b, req.Path, "", func(h *history) (control.None, error) {
		t, err := h.selectTree(ctx, req.At, tolerance{missing: req.AllowMissing})
		if err != nil {
			return control.None{}, err
		}
		if h.isIncomplete() { // a download has no way to deliver both the data and an error
			return control.None{}, t.refuseUncertain()
		}
		h.noteGaps(ctx)
		a := control.Attachment{Name: control.EscapePath(h.baseName()), SizeBytes: t.root.Entry.Size, Snapshot: t.root.snapshot.name}
		if t.root.Entry.IsRegular() {
			return control.None{}, t.copyContent(ctx, start(a))
		}
		a.Name += ".tar"
		a.SizeBytes = -1
		return control.None{}, t.archive(ctx, start(a))
	})
	return err
}

func (t tree) copyContent(ctx context.Context, w io.Writer) error {
	content := filetree.NewContent(w)
	if _, err := t.fetch(ctx, content, ctx.Err, nil); err != nil {
		return err
	}
	return content.Finish()
}

func (t tree) archive(ctx context.Context, w io.Writer) error {
	archive := filetree.NewArchive(w, t.history.path, t.history.baseName())
	result, err := t.fetch(ctx, archive, ctx.Err, nil)
	if err != nil {
		return err
	}
	for _, p := range t.parts {
		content, found := t.contents[p]
		if !found || (p.Tentative && !result.stubs[p.Path]) {
			continue
		}
		inner, err := content.fetch(ctx, shiftedSink{archive, shift{here: p.Path, there: "."}}, ctx.Err, nil)
		if err != nil {
			return err
		}
		for stub := range inner.stubs {
			result.stubs[path.Join(p.Path, stub)] = true
		}
	}
	return archive.Finish()
}
