package browse

import (
	"context"
	"errors"
	"path"

	"btrmesh/btrfs/filetree"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
)

// adding writes one batch of a plan into a directory.
type adding struct {
	*filetree.Batch
	plan plan
	top  string // the path in the outer share for which the directory stands
}

// newAdding begins a batch, which the caller must close. keepsTime gets paths of the outer share; see filetree.Batch.
func newAdding(p plan, dir *filetree.Destination, top string, keepsTime func(dir string) bool) adding {
	batch := filetree.NewBatch(dir, func(rel string) bool { return keepsTime(path.Join(top, rel)) })
	return adding{batch, p, top}
}

func (a adding) relative(name string) string {
	rel, _ := filetree.Rel(a.top, name)
	return rel
}

// stage reads one stream. If that fails, the batch has none of its entries.
func (a adding) stage(ctx context.Context, r *restoring, s stream, kept *filetree.Kept) error {
	content, err := s.open(ctx)
	if err != nil {
		return err
	}
	isPlanned := map[string]bool{}
	for _, e := range s.entries {
		isPlanned[e.path] = true
	}
	w, err := a.NewWriter(a.relative(path.Join(s.at, s.root)), func(dir string) bool { return !isPlanned[path.Join(s.root, dir)] })
	if err != nil {
		return err
	}
	if _, err := r.stage(ctx, content, w, kept); err != nil {
		return errors.Join(err, w.Close())
	}
	r.finished.Entries -= int64(len(content.each) - len(s.entries)) // those only lead to the entries
	return nil
}

// commit moves the staged entries into place, and makes the links. It returns the entries that it has left out.
func (a adding) commit(r *restoring) (plan, error) {
	for _, e := range a.plan {
		if e.link != nil {
			a.Link(a.relative(e.name()), a.relative(path.Join(e.at, e.link.path)), e.link.expected)
			r.finished.Entries++
		}
	}
	names, err := a.Commit(&r.flagger)
	var spots []filetree.Spot
	for _, name := range names {
		spots = append(spots, filetree.Spot{Path: name, Below: true})
	}
	leftOut := filetree.NewScope(spots)
	omitted := seq.Filter(a.plan, func(e addition) bool { return leftOut.Contains(a.relative(e.name())) })
	r.finished.Entries -= int64(len(omitted))
	return omitted, err
}

// restoreEarlier adds the earlier entries of a part or, for nil, of the outer share.
func (r *restoring) restoreEarlier(ctx context.Context, p *part, open opener) error {
	for _, batch := range r.earlier.entries[p].batches() {
		omitted, err := r.addEarlier(ctx, batch, open)
		if err != nil {
			return err
		}
		for i := range omitted {
			if omitted[i].link != nil {
				omitted[i].link = nil
				r.lost.HardLinks++
			}
		}
		if omitted, err = r.addEarlier(ctx, omitted, open); err != nil {
			return err
		}
		for _, e := range omitted {
			r.earlier.failures = append(r.earlier.failures, shell.EscapePath(e.name())+" was left out, because its name is taken")
		}
		if err := r.report(filetree.Totals{}); err != nil {
			return err
		}
	}
	return nil
}

// addEarlier writes a batch of one subvolume, and returns the entries that it has left out.
func (r *restoring) addEarlier(ctx context.Context, batch plan, open opener) (omitted plan, err error) {
	if len(batch) == 0 {
		return nil, nil
	}
	top := path.Join(batch[0].at, batch[0].root)
	dir, err := open(top)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	kept := r.kept
	if r.dest.Exists { // it goes straight into the live tree
		kept = filetree.NewKept(dir, ctx.Err)
		defer func() { err = r.settleKept(ctx, kept, err) }()
	}
	a := newAdding(batch, dir, top, func(string) bool { return true })
	defer func() { err = errors.Join(err, a.Close()) }()
	for _, s := range batch.streams() {
		if err := a.stage(ctx, r, s, kept); err != nil {
			return nil, err
		}
	}
	if r.dest.Exists {
		if err := kept.Remove(); err != nil {
			return nil, err
		}
	}
	return a.commit(r)
}

// archive adds the entries of p to an archive.
func (p plan) archive(ctx context.Context, archive filetree.Sink) error {
	for _, s := range p.streams() {
		content, err := s.open(ctx)
		if err != nil {
			return err
		}
		sink := &plannedSink{Sink: shiftedSink{archive, shift{here: s.at, there: "."}}, rest: s.entries}
		if _, err := content.fetch(ctx, sink, ctx.Err, nil); err != nil {
			return err
		}
	}
	for _, e := range p {
		if e.link == nil {
			continue
		}
		entry := filetree.Entry{Path: e.name(), Metadata: e.link.expected, HardLink: path.Join(e.at, e.link.path)}
		if err := archive.Entry(entry); err != nil {
			return err
		}
	}
	return nil
}

// plannedSink drops the directories of a stream that only lead to its entries.
type plannedSink struct {
	filetree.Sink
	rest plan
}

func (s *plannedSink) Entry(e filetree.Entry) error {
	if e.IsDir() && (len(s.rest) == 0 || e.Path != s.rest[0].path) {
		return nil
	}
	s.rest = s.rest[min(1, len(s.rest)):]
	return s.Sink.Entry(e)
}
