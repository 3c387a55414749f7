package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"btrmesh/btrfs/digest"
	"btrmesh/stream/wire"
)

const (
	// maxEntries is the page size for the entries of a directory that differs. Each page
	// lists the whole directory again and takes about 10 MiB of memory.
	maxEntries = 1 << 16

	maxDifferences = 100     // limit on reported differences
	maxSkipped     = 1 << 20 // limit on directories that only the source has, against an endless answer
)

// comparison compares a local tree with the source's digests of the same snapshot.
type comparison struct {
	tree  *digest.Tree
	ask   func(ctx context.Context, q wire.DigestQuery, hear func(wire.Digests) error) error
	of    wire.DigestQuery // share and snapshot
	limit int              // of differences; 0 means maxDifferences

	next  string              // directory to resume from
	gone  string              // last directory that the source lacks or cannot read; its contents are skipped
	found []digest.Difference // the comparison stops at the limit
}

// run compares the remaining directories. After an error, calling it again resumes.
func (c *comparison) run(ctx context.Context) error {
	theirs := make(chan wire.Digest, wire.MaxDigests)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		q := c.of
		q.From = []byte(c.next)
		err := c.ask(ctx, q, func(d wire.Digests) error {
			for _, one := range d.All {
				select {
				case theirs <- one:
				case <-ctx.Done():
					return context.Cause(ctx)
				}
			}
			return nil
		})
		if err == nil { // only a complete answer may close the channel
			close(theirs)
		}
		return err
	})
	g.Go(func() error { return c.merge(ctx, theirs) })
	if err := g.Wait(); !errors.Is(err, errEnough) {
		return err
	}
	return nil
}

// errEnough ends a comparison that needs no more digests from the source.
var errEnough = errors.New("comparison complete")

// merge walks the directories of both sides, which arrive in the same order. A directory that
// only the source has is found through the entries of its parent.
func (c *comparison) merge(ctx context.Context, theirs <-chan wire.Digest) error {
	other, err := next(ctx, theirs)
	passed := 0
	for mine, failed := range c.tree.Directories(ctx, c.next) {
		for err == nil && failed == nil && len(other.Name) > 0 && digest.Order(string(other.Name), mine.Path) < 0 {
			if passed++; passed > maxSkipped {
				return fmt.Errorf("%d directories exist only on the source: %w", passed, wire.ErrBadStream)
			}
			other, err = next(ctx, theirs)
		}
		switch {
		case err != nil || failed != nil:
			return errors.Join(err, failed)
		case string(other.Name) != mine.Path:
			err = c.missing(mine.Path)
		case mine.Damaged || other.Damaged || !slices.Equal(other.Sums, []uint64{mine.Sum}):
			err = c.look(ctx, mine.Path)
		}
		if err != nil {
			return err
		}
		c.next = mine.Path
	}
	return errEnough
}

// next returns the next digest, or one without a name at the end.
func next(ctx context.Context, theirs <-chan wire.Digest) (wire.Digest, error) {
	select {
	case d := <-theirs:
		return d, nil
	case <-ctx.Done():
		return wire.Digest{}, context.Cause(ctx)
	}
}

// missing records a directory that the source lacks, unless an ancestor is already recorded.
func (c *comparison) missing(at string) error {
	if c.gone == "." || c.gone != "" && strings.HasPrefix(at, c.gone+"/") {
		return nil
	}
	c.gone = at
	return c.note(digest.Difference{Path: at, What: digest.MissingThere})
}

// note records a difference once. A missing directory is found twice: by itself and among its
// parent's entries.
func (c *comparison) note(d digest.Difference) error {
	if !slices.Contains(c.found, d) {
		c.found = append(c.found, d)
	}
	if len(c.found) >= cmp.Or(c.limit, maxDifferences) {
		return errEnough
	}
	return nil
}

// look compares the entries of one directory, page by page.
func (c *comparison) look(ctx context.Context, at string) error {
	for from, more := "", true; more; more = from != "" {
		theirs, err := c.entries(ctx, at, from, maxEntries)
		if err != nil {
			return err
		}
		ours, err := c.tree.Entries(ctx, at, from, maxEntries)
		if err != nil {
			return err
		}
		ours, theirs, from = digest.Common(ours, theirs, maxEntries)
		for _, d := range digest.Compare(at, ours, theirs) {
			if d.Path == at && (d.What == digest.DamagedHere || d.What == digest.DamagedThere) {
				c.gone = at // one side cannot list its contents
			}
			if err := c.note(d); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *comparison) entries(ctx context.Context, at, from string, most uint32) ([]digest.Entry, error) {
	q := c.of
	q.Dir, q.From, q.Most = []byte(at), []byte(from), most
	var all []digest.Entry
	err := c.ask(ctx, q, func(d wire.Digests) error {
		for _, one := range d.All {
			e := digest.Entry{Name: string(one.Name), Damaged: one.Damaged}
			if len(one.Sums) != len(e.Aspects) || len(all) == maxEntries {
				return fmt.Errorf("malformed entry with %d sums at position %d: %w", len(one.Sums), len(all), wire.ErrBadStream)
			}
			copy(e.Aspects[:], one.Sums)
			all = append(all, e)
		}
		return nil
	})
	return all, err
}
