package digest

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// Entries rereads the directory at the given path and returns up to maxEntries digests in name
// order, starting at from. The directory itself is listed as ".". Use [After] to request the next
// page.
//
// A missing directory results in fs.ErrNotExist. If a disk fault makes the directory unreadable,
// the only entry is ".", marked Damaged.
func (t *Tree) Entries(ctx context.Context, at, from string, maxEntries int) ([]Entry, error) {
	dir, err := t.openDir(at)
	names := page{from: from, maxEntries: maxEntries}
	if err == nil {
		defer dir.Close() //nolint:errcheck // opened for reading
		err = list(dir, func(name string, _ bool) error { names.add(name); return ctx.Err() })
	}
	if isDamage(err) {
		return []Entry{{Name: ".", Damaged: true}}, nil
	}
	if err != nil {
		return nil, err
	}
	var entries []Entry
	err = t.read(ctx, func(ctx context.Context, r *reading) error {
		for _, name := range names.names() {
			if err := r.plan(ctx, dir, at, name, func(e Entry) { entries = append(entries, e) }); err != nil {
				return err
			}
		}
		return nil
	})
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries, err
}

func (t *Tree) openDir(at string) (*os.File, error) {
	return btrfs.OpenBeneath(t.root, at, unix.O_RDONLY|unix.O_DIRECTORY)
}

// list calls each for "." and then for every entry of dir.
func list(dir *os.File, each func(name string, isDir bool) error) error {
	if err := each(".", true); err != nil {
		return err
	}
	const batch = 1 << 10
	for {
		entries, err := dir.ReadDir(batch)
		for _, e := range entries {
			if err := each(e.Name(), e.IsDir()); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// page collects the first maxEntries names, in byte order, that are not less than from.
type page struct {
	from       string
	maxEntries int
	added      []string
	end        string // if set, a name known to lie beyond the page
}

func (p *page) add(name string) {
	if name < p.from || p.end != "" && name >= p.end {
		return
	}
	p.added = append(p.added, name)
	if len(p.added) >= 2*p.maxEntries {
		p.cut()
	}
}

func (p *page) cut() {
	slices.Sort(p.added)
	if len(p.added) > p.maxEntries {
		p.end = p.added[p.maxEntries]
		clear(p.added[p.maxEntries:])
		p.added = p.added[:p.maxEntries]
	}
}

// names returns the collected names, sorted.
func (p *page) names() []string {
	p.cut()
	return p.added
}

// After returns the smallest string that sorts after name.
func After(name string) string { return name + "\x00" }
