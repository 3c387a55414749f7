package browse

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	stored "btrmesh/vault/tree"
)

// VaultSnapshot is a snapshot with its place in a repository.
type VaultSnapshot struct {
	Snapshot
	Root format.ID // the tree of its snapshot file
	Path string    // of the share within Root, such as "/photos/raw"

	dir *stored.Node // replaces Root and Path in a batch
}

// Vault is a Store on a repository. Each query takes one read session.
type Vault struct {
	Listings *stored.Listings // may be nil

	snapshots []Snapshot
	readable  map[btrfs.UUID]VaultSnapshot // by origin
	read      func(context.Context, func(context.Context, *repo.Reader) error) error
}

// NewVault returns a store for the snapshots of one share, given oldest first. read runs a session, as
// [repo.Repository.Read] does.
func NewVault(snapshots []VaultSnapshot, read func(context.Context, func(context.Context, *repo.Reader) error) error) *Vault {
	v := &Vault{readable: map[btrfs.UUID]VaultSnapshot{}, read: read}
	for _, s := range snapshots {
		v.snapshots = append(v.snapshots, s.Snapshot)
		if s.Problem == "" {
			v.readable[s.Origin] = s
		}
	}
	return v
}

// Snapshots implements Store.
func (v *Vault) Snapshots(context.Context) ([]Snapshot, error) { return v.snapshots, nil }

func (v *Vault) open(ctx context.Context, r *repo.Reader, origin btrfs.UUID) (*stored.Tree, error) {
	s, found := v.readable[origin]
	if !found {
		return nil, fmt.Errorf("snapshot %s is no longer available", origin)
	}
	if s.dir != nil {
		return stored.At(v.Listings.Over(r), *s.dir), nil
	}
	return stored.Open(ctx, v.Listings.Over(r), s.Root, s.Path)
}

// Stat implements Store.
func (v *Vault) Stat(ctx context.Context, q StatQuery) ([]Match, error) {
	if !q.isValid() {
		return nil, errBadQuery
	}
	var matches []Match
	err := v.read(ctx, func(ctx context.Context, r *repo.Reader) error {
		for _, origin := range q.Snapshots {
			m, err := v.stat(ctx, r, origin, q)
			switch {
			case ctx.Err() != nil:
				return context.Cause(ctx)
			case err != nil:
				matches = append(matches, Match{Snapshot: origin, Problem: err.Error()})
			case m.Entry.Path != "":
				matches = append(matches, m)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return matches, nil
}

// stat returns the zero Match if the snapshot lacks the path.
func (v *Vault) stat(ctx context.Context, r *repo.Reader, origin btrfs.UUID, q StatQuery) (Match, error) {
	t, err := v.open(ctx, r, origin)
	if err != nil {
		return Match{}, err
	}
	e, err := t.Stat(ctx, q.Path)
	if errors.Is(err, stored.ErrNoEntry) {
		return Match{}, nil
	}
	if err != nil {
		return Match{}, err
	}
	if !q.Xattrs {
		e.Xattrs = nil
	}
	m := Match{Snapshot: origin, Entry: e}
	if q.Digest && e.IsRegular() {
		m.Digest, err = digest(ctx, t, q.Path)
	}
	return m, err
}

// Search implements Store. It walks the first snapshot. Of each later one it reads only the directories that
// differ from the previous one.
func (v *Vault) Search(ctx context.Context, q SearchQuery) ([]Match, error) {
	if !q.isValid() {
		return nil, errBadQuery
	}
	var found []Match
	err := v.read(ctx, func(ctx context.Context, r *repo.Reader) error {
		var previous *stored.Tree
		for _, origin := range q.Snapshots {
			current, err := v.open(ctx, r, origin)
			if err != nil {
				return err
			}
			page := vaultPage{origin: origin, limit: q.Limit, matches: q.matcher(), identifies: q.Identify, found: found}
			if err := current.WalkChanged(ctx, previous, q.Range, q.Only, page.visit); err != nil {
				return err
			}
			found = mergeMatches(found, page.added, q.Limit)
			previous = current
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}

// vaultPage gathers the matches of one snapshot that a search does not have yet.
type vaultPage struct {
	origin       btrfs.UUID
	limit        int
	matches      func(string) bool
	identifies   bool
	found, added []Match
}

func (p *vaultPage) visit(e filetree.Entry) error {
	preceding, isKnown := findMatch(p.found, e.Path)
	if preceding+len(p.added) >= p.limit {
		return fs.SkipAll
	}
	if !isKnown && p.matches(e.Path) {
		e.Xattrs = nil
		m := Match{Snapshot: p.origin, Entry: e}
		if p.identifies && !e.IsDir() {
			m.ID = e.Stamp.Inode // it covers the content; see stored.Node.Entry
		}
		p.added = append(p.added, m)
	}
	return nil
}

// Compare implements Store. It reads the directories in which each snapshot differs from the previous one.
func (v *Vault) Compare(ctx context.Context, q CompareQuery) ([]filetree.Spot, error) {
	if !q.isValid() {
		return nil, errBadQuery
	}
	var found differences
	visit := func(d stored.Difference) error {
		if q.Aspect == Missing && !d.IsAdded {
			return nil
		}
		return found.add(filetree.Spot{Path: d.Path, Below: d.IsAdded || d.IsRemoved})
	}
	err := v.read(ctx, func(ctx context.Context, r *repo.Reader) error {
		var previous *stored.Tree
		for _, origin := range q.Snapshots {
			current, err := v.open(ctx, r, origin)
			if err == nil && previous != nil {
				err = current.EachDifference(ctx, previous, q.Dir, visit)
			}
			if err != nil {
				return err
			}
			previous = current
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return found.spots, nil
}

// Read implements Store.
func (v *Vault) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	return v.read(ctx, func(ctx context.Context, r *repo.Reader) error {
		t, err := v.open(ctx, r, q.Snapshot)
		if err != nil {
			return err
		}
		return q.answer(ctx, t, sink)
	})
}
