package browse

import (
	"context"
	"errors"
	"os"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/internal/fail"
)

// Directory is a directory of one snapshot.
type Directory struct {
	Share     string // names the share in errors
	Locations []Location
	Snapshot  btrfs.UUID // its origin
	Path      string     // "." for the whole snapshot
}

func (d Directory) find(ctx context.Context) (*history, []sighting) {
	share := Share{Name: d.Share, Addresses: []string{d.Share}, Locations: func(context.Context) []Location { return d.Locations }}
	h := newHistory(newLibrary(ctx, &Browser{}), share, d.Path)
	h.order(h.include(h.library.shelfOf(share), d.Path))
	return h, h.stat(ctx, StatQuery{Path: d.Path}, copiesOf(h.byOrigin[d.Snapshot]))
}

// Exists reports whether a location that can be read has the directory.
func (d Directory) Exists(ctx context.Context) bool {
	_, copies := d.find(ctx)
	return len(copies) > 0 && copies[0].Entry.IsDir()
}

// Salvage copies the readable files of d into an empty directory, each from the first location
// that has it intact. Nested subvolumes become empty directories. If into is nil, Salvage only reads.
func (d Directory) Salvage(ctx context.Context, into *os.File) (_ Skipped, err error) {
	h, copies := d.find(ctx)
	if len(copies) == 0 {
		return Skipped{}, fail.NoReadableCopy(h.subject(), h.gaps())
	}
	content := h.selectFrom(copies[0], copies, ".")
	if into == nil {
		result, err := content.fetch(ctx, discardingSink{}, ctx.Err, ctx.Err)
		return result.Skipped, err
	}

	dest, err := filetree.OpenDestination(into, ".")
	if err != nil {
		return Skipped{}, err
	}
	defer dest.Close()
	w, err := filetree.NewWriter(dest)
	if err != nil {
		return Skipped{}, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	result, err := content.fetch(ctx, w, ctx.Err, w.DiscardFile)
	if err != nil {
		return Skipped{}, err
	}
	if err := w.Finish(); err != nil {
		return Skipped{}, err
	}
	if err := w.Commit(); err != nil {
		return Skipped{}, err
	}
	for stub := range result.stubs {
		if err := makeDirBelow(into, strings.TrimPrefix(stub, d.Path+"/")); err != nil {
			return Skipped{}, err
		}
	}
	var flagger filetree.Flagger
	if err := flagger.Add(w); err != nil {
		return Skipped{}, err
	}
	_, err = flagger.Finish() // a pool stores all flags
	return result.Skipped, err
}

func makeDirBelow(base *os.File, name string) error {
	dest, err := filetree.OpenDestination(base, name)
	if err != nil {
		return err
	}
	defer dest.Close()
	return dest.MakeDir()
}

type discardingSink struct{}

func (discardingSink) Entry(filetree.Entry) error { return nil }
func (discardingSink) Data(filetree.Chunk) error  { return nil }
