package browse

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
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
	_, err := withHistory(ctx, b, req.Path, "", func(h *history) (struct{}, error) {
		t, err := h.selectTree(ctx, req.At, tolerance{missing: req.AllowMissing})
		if err != nil {
			return struct{}{}, err
		}
		mayBeOutdated := h.isIncomplete()
		if req.At == "" {
			if t, err = t.withEarlier(ctx, earlierQuery{}); err != nil {
				return struct{}{}, err
			}
		}
		if err := t.settle(ctx, false); err != nil {
			return struct{}{}, err
		}
		if mayBeOutdated { // a download has no way to deliver both the data and an error
			return struct{}{}, t.refuseUncertain()
		}
		t.warnings = append(t.warnings, phrase.Each(t.earlier.failures)...)
		if h.isIncomplete() {
			t.warnings = append(t.warnings, "not every place could be searched for files that were deleted earlier")
		}
		h.noteGaps(ctx)
		a := fileapi.Attachment{Name: shell.EscapePath(h.baseName()), SizeBytes: t.root.Entry.Size, Snapshot: t.root.snapshot.name}
		for _, warning := range append(t.knownWarnings(), phrase.Each(t.journalWarnings(ctx))...) {
			a.WarningLines += shell.Plain(warning.String()) + "\n"
		}
		if e := t.root.Entry; e.IsRegular() {
			a.Version = fmt.Sprintf("%s-%d-%d.%d", t.root.snapshot.origin, e.Size, e.Modified.Sec, e.Modified.Nsec)
			return struct{}{}, t.copyContent(ctx, start(a))
		}
		a.Name += ".tar"
		a.SizeBytes = -1
		return struct{}{}, t.archive(ctx, start(a))
	})
	return err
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

// warningsSuffix ends the name of the file that lists the warnings about an archive. A browser shows no headers.
const warningsSuffix = ".WARNINGS.txt"

// knownWarnings returns the shortfalls of t that are known before it is read.
func (t tree) knownWarnings() []phrase.Text {
	warnings := slices.Concat(t.warnings, phrase.Each(t.history.library.excusedWarnings()))
	for _, p := range t.parts {
		if p.State != nesting.Found && !p.Tentative {
			warnings = append(warnings, phrase.Of(leftEmpty(p.Path)))
		}
	}
	return warnings
}

func (t tree) archive(ctx context.Context, w io.Writer) error {
	archive := filetree.NewArchive(w, t.history.path, t.history.baseName())
	result, err := t.fetch(ctx, archive, ctx.Err, nil)
	if err != nil {
		return err
	}
	warnings := slices.Clone(t.warnings)
	empty := result.stubs
	if err := t.earlier.entries[nil].archive(ctx, archive); err != nil {
		return err
	}
	for _, p := range t.parts {
		content, found := t.contents[p]
		switch {
		case p.Tentative && !empty[p.Path]: // it did not exist at the time
		case found:
			inner, err := content.fetch(ctx, shiftedSink{archive, shift{here: p.Path, there: "."}}, ctx.Err, nil)
			if err != nil {
				return err
			}
			delete(empty, p.Path)
			for stub := range inner.stubs {
				empty[path.Join(p.Path, stub)] = true
			}
			if err := t.earlier.entries[p].archive(ctx, archive); err != nil {
				return err
			}
			warnings = append(warnings, p.warnings()...)
		case p.HasExactPath():
			empty[p.Path] = true
		default:
			warnings = append(warnings, phrase.Of(leftEmpty(p.Path)))
		}
	}
	top := t.root.Entry
	for _, name := range slices.Sorted(maps.Keys(empty)) {
		placeholder := filetree.Metadata{Mode: top.Mode &^ 0o077, UID: top.UID, GID: top.GID, Modified: top.Modified}
		if err := archive.Entry(filetree.Entry{Path: name, Metadata: placeholder}); err != nil {
			return err
		}
		warnings = append(warnings, phrase.Of(leftEmpty(name)))
	}
	if len(warnings) > 0 {
		text := phrase.Sprintf("Warnings about %s from snapshot %s:\n- %s\n", t.history.subject(),
			phrase.Snapshot(t.root.snapshot.name), phrase.Join(warnings, "\n- "))
		if err := archive.AddNote(warningsSuffix, text.String(), t.history.browser.Now); err != nil {
			return err
		}
	}
	return archive.Finish()
}
