package browse

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"

	"btrmesh/internal/fail"
	"btrmesh/internal/filetree"
	"btrmesh/mesh/control"
)

// sourcesOf returns the copies from which chosen can be read, best first. A file may also come
// from another snapshot in which it is identical, which can make a transfer unnecessary.
func sourcesOf(chosen sighting, all []sighting) []sighting {
	sources := slices.DeleteFunc(slices.Clone(all), func(s sighting) bool { return s.snapshot != chosen.snapshot })
	if !chosen.Entry.IsDir() {
		for _, v := range groupIdentical(all) {
			if slices.ContainsFunc(v, func(s sighting) bool { return s.snapshot == chosen.snapshot && s.holder == chosen.holder }) {
				sources = v
			}
		}
	}
	slices.SortStableFunc(sources, func(a, b sighting) int { return a.holder.rank - b.holder.rank })
	var trusted, suspect []sighting
	for _, s := range slices.CompactFunc(sources, func(a, b sighting) bool { return a.inode() == b.inode() }) {
		if s.holder.copies[s.Snapshot].Suspect {
			suspect = append(suspect, s)
		} else {
			trusted = append(trusted, s)
		}
	}
	return append(trusted, suspect...)
}

// fetched says where the data of a fetch came from.
type fetched struct {
	holders  []*holder
	failures []string
}

// fetch sends a file or tree to sink and calls progress after each step. When a copy fails, the
// next continues at the same position, so the fetch fails only if all copies fail at one place.
func (h *history) fetch(ctx context.Context, sources []sighting, sink filetree.Sink, progress func() error) (fetched, error) {
	var result fetched
	output := &watchedSink{sink: sink, progress: progress}
	validator := filetree.NewValidator(sources[0].Entry, output)
	for turn, failedHere := 0, 0; failedHere < len(sources); turn++ {
		source, from := sources[turn%len(sources)], validator.Position()
		err := source.holder.Store.Read(ctx, ReadQuery{Snapshot: source.Snapshot, Path: h.path, From: from}, validator)
		err = cmp.Or(err, validator.End())
		reached := validator.Position()
		if reached != from {
			failedHere = 0
		}
		if suppliedData := reached != from && reached != (filetree.Position{Path: h.path}); suppliedData || err == nil {
			result.holders = append(result.holders, source.holder)
		}
		if fatal := cmp.Or(ctx.Err(), output.err); fatal != nil || err == nil {
			return result, fatal
		}
		failedHere++
		result.failures = append(result.failures, control.EscapePath(fmt.Sprintf("the copy on %s failed: %v", source.holder, err)))
	}
	return result, fail.NoReadableCopy(h.subject(), result.failures[len(result.failures)-len(sources):])
}

// watchedSink remembers the error of a sink, which another copy of the data would not fix.
type watchedSink struct {
	sink     filetree.Sink
	progress func() error
	err      error
}

func (w *watchedSink) Entry(e filetree.Entry) error { return w.step(w.sink.Entry(e)) }
func (w *watchedSink) Data(c filetree.Chunk) error  { return w.step(w.sink.Data(c)) }

func (w *watchedSink) step(err error) error {
	if err == nil {
		err = w.progress()
	}
	w.err = err
	return err
}

// baseName returns the last element of the requested path, which may be the share itself.
func (h *history) baseName() string {
	return path.Base(path.Join(cmp.Or(h.share.Nickname, h.share.Dir, h.share.Name), h.path))
}

// Download is a control.Downloader.
func (b *Browser) Download(ctx context.Context, req control.DownloadFile, start func(control.Attachment) io.Writer) error {
	_, err := withHistory(ctx, b, req.Path, "", func(h *history) (fetched, error) {
		chosen, all, err := h.locate(ctx, req.At)
		if err != nil {
			return fetched{}, err
		}
		h.noteGaps(ctx)
		var sink interface {
			filetree.Sink
			Finish() error
		}
		a := control.Attachment{Name: control.EscapePath(h.baseName()), SizeBytes: chosen.Entry.Size, Snapshot: chosen.snapshot.name}
		if chosen.Entry.IsRegular() {
			sink = filetree.NewContent(start(a))
		} else {
			a.Name, a.SizeBytes = a.Name+".tar", -1
			sink = filetree.NewArchive(start(a), h.path, h.baseName())
		}
		result, err := h.fetch(ctx, sourcesOf(chosen, all), sink, ctx.Err)
		if err == nil && chosen.Entry.IsDir() {
			err = h.archiveParts(ctx, chosen.snapshot, sink)
		}
		if err != nil {
			return result, err
		}
		return result, sink.Finish()
	})
	return err
}
