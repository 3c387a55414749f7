package btrfs

import (
	"bytes"
	"context"
	"math"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Ancestry holds the subvolumes of a file system by UUID, to tell which descend from one another.
type Ancestry map[UUID]Subvolume

// Ancestry reads all subvolumes of the pool's file system.
func (p *Pool) Ancestry(ctx context.Context) (_ Ancestry, err error) {
	defer sys.WrapError("list subvolumes of", p.path, &err)
	f, err := readForest(ctx, p.dir)
	if err != nil {
		return nil, err
	}
	a := make(Ancestry, len(f))
	for _, t := range f {
		a[t.UUID] = t.Subvolume
	}
	return a, nil
}

// Kinship says how two subvolumes are related through snapshots.
type Kinship struct {
	Forked uint64 // the last transaction of their common history
	Steps  int    // snapshots on the way from one to the other
}

// Kinship reports whether two different subvolumes have a common ancestor, which may be one of them. That
// ancestor may have been deleted, but not the subvolumes in between.
func (a Ancestry) Kinship(x, y UUID) (Kinship, bool) {
	ofX, ofY := a.line(x), a.line(y)
	for i, ancestor := range ofX {
		j := slices.Index(ofY, ancestor)
		if j < 0 {
			continue
		}
		k := Kinship{Forked: math.MaxUint64, Steps: i + j}
		for _, descendant := range slices.Concat(ofX[:i], ofY[:j]) {
			k.Forked = min(k.Forked, a[descendant].OTransID)
		}
		return k, k.Steps > 0
	}
	return Kinship{}, false
}

// IsAncestor reports whether x descends from ancestor.
func (a Ancestry) IsAncestor(ancestor, x UUID) bool {
	return ancestor != x && slices.Contains(a.line(x), ancestor)
}

// line returns u and its known ancestors. The walk is bounded because a corrupt file system could contain a cycle.
func (a Ancestry) line(u UUID) (line []UUID) {
	for ; !u.IsZero() && len(line) <= len(a); u = a[u].ParentUUID {
		line = append(line, u)
	}
	return line
}

// CanBeParent reports whether the kernel's stream of a snapshot is correct with a relative as its parent. Both
// are local UUIDs, and forked is their [Kinship.Forked].
//
// SEND assumes one history. It takes inodes with the same number and creation transaction for one inode, whose
// type, link target and device number cannot have changed. It also ignores the content of an inode whose item is
// unchanged. Two subvolumes that are written at the same time can break either assumption by chance,
// and the replica would then differ without any error.
func (p *Pool) CanBeParent(ctx context.Context, snapshot, relative UUID, forked uint64) (_ bool, err error) {
	defer sys.WrapError("compare the inodes of", snapshot.String(), &err)
	ours, _, err := p.OpenReadOnly(snapshot)
	if err != nil {
		return false, err
	}
	defer ours.Close() //nolint:errcheck // opened for reading
	dir, _, err := p.OpenReadOnly(relative)
	if err != nil {
		return false, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	theirs := fstree.Cursor{Subvolume: dir}
	lowest := fstree.Key{ID: fstree.RootInode}
	highest := fstree.Key{ID: fstree.LastFreeID}
	for it, err := range fstree.SearchSince(ours, fstree.OwnTree, forked+1, lowest, highest) {
		if err != nil {
			return false, err
		}
		if ctx.Err() != nil {
			return false, context.Cause(ctx)
		}
		inode, isInode := fstree.InodeItemOf(it)
		if !isInode || max(inode.Created, inode.Changed) <= forked {
			continue
		}
		counterpart, err := theirs.Find(it.Key)
		if err != nil {
			return false, err
		}
		other, exists := fstree.InodeItemOf(counterpart)
		createdTogether := exists && inode.Created > forked && other.Created == inode.Created
		kind := inode.Mode & unix.S_IFMT
		canBecome := kind == other.Mode&unix.S_IFMT && (kind == unix.S_IFREG || kind == unix.S_IFDIR)
		if createdTogether && !canBecome || bytes.Equal(it.Data, counterpart.Data) {
			return false, nil
		}
	}
	return true, nil
}
