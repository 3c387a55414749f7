package browse

import (
	"context"
	"io"
	"maps"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
)

// archiveFormat is the extension of an archive.
type archiveFormat string

const (
	tarFormat archiveFormat = ".tar"
	zipFormat archiveFormat = ".zip"
)

// warningsSuffix ends the name of the file that lists the warnings about an archive. A browser shows no headers.
const warningsSuffix = ".WARNINGS.txt"

// knownWarnings returns the shortfalls of d that are known before it is read.
func (d *bundle) knownWarnings(ctx context.Context) (warnings []phrase.Text) {
	for _, t := range d.trees {
		warnings = append(warnings, t.warnings...)
		for _, p := range t.parts {
			if p.State != nesting.Found && !p.Tentative {
				warnings = append(warnings, phrase.Of(leftEmpty(p.Path)))
			}
		}
		warnings = append(warnings, phrase.Each(t.journalWarnings(ctx))...)
	}
	return slices.Concat(warnings, d.warnings, d.history.library.excusedWarnings())
}

// archiveWriter writes one of the formats.
type archiveWriter interface {
	filetree.Sink
	AddNote(suffix, text string, modified time.Time) error
	Finish() error
}

// archive writes d to w. After an error, the archive has no end.
func (d *bundle) archive(ctx context.Context, format archiveFormat, w io.Writer) error {
	h := d.history
	if format == tarFormat {
		archive := filetree.NewArchive(w, h.path, h.baseName())
		warnings, err := d.writeTo(ctx, archiving{Sink: archive, hasLinks: true})
		if err != nil {
			return err
		}
		return d.finish(archive, warnings)
	}
	archive := filetree.NewZip(w, h.path, h.baseName(), h.browser.Now.Location())
	warnings, err := d.writeTo(ctx, archiving{Sink: archive})
	if err != nil {
		return err
	}
	if omitted := archive.Omitted; omitted.Count > 0 {
		warnings = append(warnings, phrase.Sprintf("left out %s that ZIP cannot hold: %s",
			quantity.Count(omitted.Count, "special file"), examples(omitted)))
	}
	return d.finish(archive, warnings)
}

// writeTo sends all entries, and returns the warnings about them.
func (d *bundle) writeTo(ctx context.Context, a archiving) (warnings []phrase.Text, _ error) {
	for _, files := range d.files {
		if err := a.shifted(files.shift).addPlan(ctx, files.plan); err != nil {
			return nil, err
		}
	}
	for _, t := range d.trees {
		more, err := a.shifted(t.shift).addTree(ctx, t.tree)
		if err != nil {
			return nil, err
		}
		warnings = append(warnings, more...)
	}
	return append(warnings, d.warnings...), nil
}

func (d *bundle) finish(archive archiveWriter, warnings []phrase.Text) error {
	if len(warnings) == 0 {
		return archive.Finish()
	}
	subject := phrase.Of(d.history.subject())
	if len(d.trees) == 1 && len(d.files) == 0 {
		subject += " from snapshot " + phrase.Snapshot(d.first.root.snapshot.name)
	}
	text := phrase.Sprintf("Warnings about %s:\n- %s\n", subject, phrase.Join(warnings, "\n- "))
	if err := archive.AddNote(warningsSuffix, text.String(), d.history.browser.Now); err != nil {
		return err
	}
	return archive.Finish()
}

// archiving adds entries to an archive.
type archiving struct {
	filetree.Sink
	hasLinks bool // the format has hard links; otherwise each name of a file gets the data
}

func (a archiving) shifted(s shift) archiving { return archiving{shiftedSink{a.Sink, s}, a.hasLinks} }

func (a archiving) addPlan(ctx context.Context, p plan) error {
	if !a.hasLinks {
		p = slices.Clone(p)
		for i := range p {
			p[i].link = nil
		}
	}
	return p.archive(ctx, a.Sink)
}

// addContent adds one subvolume, and returns its placeholders.
func (a archiving) addContent(ctx context.Context, s selection) (stubs map[string]bool, _ error) {
	sink := a.shifted(shift{here: s.at, there: "."}).Sink
	from := &origin{history: s.history, at: s.at, root: s.history.path, snapshot: s.root.snapshot, filter: s.root.filter()}
	links := &linkCollector{Sink: sink, origin: from}
	if !a.hasLinks {
		sink = links
	}
	result, err := s.fetch(ctx, sink, ctx.Err, nil)
	if err != nil {
		return nil, err
	}
	return result.stubs, a.addPlan(ctx, links.plan)
}

// linkCollector holds back the further names of files, and plans to read them as files of their own.
type linkCollector struct {
	filetree.Sink
	origin *origin
	plan   plan
}

func (c *linkCollector) Entry(e filetree.Entry) error {
	if e.HardLink == "" {
		return c.Sink.Entry(e)
	}
	c.plan = append(c.plan, addition{origin: c.origin, path: e.Path, size: e.Size})
	return nil
}

// addTree adds a tree with its nested subvolumes, and returns the warnings about it.
func (a archiving) addTree(ctx context.Context, t tree) ([]phrase.Text, error) {
	empty, err := a.addContent(ctx, t.selection)
	if err != nil {
		return nil, err
	}
	if err := a.addPlan(ctx, t.earlier.entries[nil]); err != nil {
		return nil, err
	}
	warnings := slices.Clone(t.warnings)
	for _, p := range t.parts {
		content, found := t.contents[p]
		switch {
		case p.Tentative && !empty[p.Path]: // it did not exist at the time
		case found:
			stubs, err := a.addContent(ctx, content)
			if err != nil {
				return nil, err
			}
			delete(empty, p.Path)
			for stub := range stubs {
				empty[path.Join(p.Path, stub)] = true
			}
			if err := a.addPlan(ctx, t.earlier.entries[p]); err != nil {
				return nil, err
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
		if err := a.Entry(filetree.Entry{Path: name, Metadata: placeholder}); err != nil {
			return nil, err
		}
		warnings = append(warnings, phrase.Of(leftEmpty(name)))
	}
	return warnings, nil
}
