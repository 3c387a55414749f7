package browse

import (
	"context"
	"errors"
	"os"

	"btrmesh/btrfs"
	"btrmesh/internal/files/filetree"
	"btrmesh/internal/text/fail"
)

// Salvage copies the readable files of a snapshot into an empty directory, each from the first location
// that has it intact. Nested subvolumes become empty directories. If into is nil, Salvage only reads.
func Salvage(ctx context.Context, name string, locations []Location, origin btrfs.UUID, into *os.File) (_ Skipped, err error) {
	share := Share{Name: name, Addresses: []string{name}, Locations: func(context.Context) []Location { return locations }}
	h := newHistory(newLibrary(ctx, &Browser{}), share, ".")
	h.order(h.include(h.library.shelfOf(share), "."))
	copies := h.stat(ctx, StatQuery{Path: "."}, copiesOf(h.byOrigin[origin]))
	if len(copies) == 0 {
		return Skipped{}, fail.NoReadableCopy(h.subject(), h.gaps())
	}
	content := selection{h, ".", copies[0], sourcesOf(copies[0], copies)}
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
		if err := makeDirBelow(into, stub); err != nil {
			return Skipped{}, err
		}
	}
	return result.Skipped, nil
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
