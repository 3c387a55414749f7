package verify

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/pools"
)

// Limits on the reads from a disk that may be failing. Beyond them, snapshots are only suspected.
const (
	maxTracedFiles  = 100
	maxTracedPieces = 16 // per file
)

// badFile is a damaged file of the verified snapshot.
type badFile struct {
	path     string
	inode    uint64
	offsets  []int64 // of unreadable pieces
	complete bool    // offsets covers all of the damage
}

// trace marks the snapshots of a replica that share the differences found in its newest. It reads the
// unreadable ranges in each. Other differences make every snapshot suspect, except those of an unrelated earlier share.
func (svc *Service) trace(ctx context.Context, pool *pools.Pool, r receive.Replica, found []digest.Difference) error {
	verified := r.Snapshots[len(r.Snapshots)-1]
	root, err := pool.OpenUUID(verified.UUID)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	var files []badFile
	for _, d := range found[:min(len(found), maxTracedFiles)] {
		files = append(files, locate(ctx, root, d))
	}
	replica, _, err := pool.Find(ctx, r.Source, r.Share) // runs may have added snapshots
	if err != nil {
		return err
	}
	snapshots := svc.Catalog.In(pool)
	unrelated := countUnrelated(replica.Snapshots, verified)
	for i, snap := range replica.Snapshots {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		mark := snapshots.OwnMark(replica, snap)
		mark.Confirmed = mark.Confirmed || snap.UUID == verified.UUID
		if len(found) >= maxTracedFiles && i >= unrelated {
			mark.Suspected = true
			mark.More = true
		}
		for _, file := range files {
			switch path, failed := file.findIn(pool, snap); {
			case path != "":
				mark.Confirmed = true
				mark.Files = withFile(mark.Files, path)
			case failed != nil || (!file.complete && i >= unrelated):
				mark.Suspected = true
				mark.Files = withFile(mark.Files, file.path)
			}
		}
		if err := snapshots.Mark(replica, snap, mark); err != nil {
			return err
		}
	}
	return nil
}

// countUnrelated returns the number of leading snapshots that have no data in common with verified: they are of an
// earlier share, and the share of verified began with a full run.
func countUnrelated(snapshots []receive.Received, verified receive.Received) int {
	lineage := func(s receive.Received) btrfs.UUID { return cmp.Or(s.Lineage, s.ShareUUID) }
	first := slices.IndexFunc(snapshots, func(s receive.Received) bool {
		return s.ShareUUID == verified.ShareUUID || lineage(s) == lineage(verified)
	})
	if first < 0 || !snapshots[first].Parent.IsZero() {
		return 0
	}
	return first
}

// withFile adds a path to the files of a mark, unless they have it.
func withFile(files []string, path string) []string {
	name := shell.EscapePath(path)
	if slices.Contains(files, name) {
		return files
	}
	return append(slices.Clip(files), name)
}

// locate finds the unreadable pieces of a file. An error leaves the result incomplete.
func locate(ctx context.Context, root *os.File, d digest.Difference) badFile {
	bad := badFile{path: d.Path}
	if d.What != digest.DamagedHere {
		return bad
	}
	file, err := digest.OpenFile(root, d.Path)
	if err != nil {
		return bad
	}
	defer file.Close() //nolint:errcheck // opened for reading
	bad.inode = file.Inode()
	for piece, err := range file.Pieces(ctx) {
		if err != nil || len(bad.offsets) == maxTracedPieces {
			return bad
		}
		if piece.Damaged {
			bad.offsets = append(bad.offsets, piece.Offset)
		}
	}
	bad.complete = len(bad.offsets) > 0
	return bad
}

// findIn returns the path under which a snapshot has the same damage, or "". The file may have been
// renamed, or replaced with a clone.
func (b badFile) findIn(pool *pools.Pool, snap receive.Received) (string, error) {
	if len(b.offsets) == 0 {
		return "", nil
	}
	root, err := pool.OpenUUID(snap.UUID)
	if err != nil {
		return "", err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	renamed, err := btrfs.FirstName(root, b.inode)
	for _, path := range slices.Compact([]string{b.path, cmp.Or(renamed, b.path)}) {
		damaged, failed := b.isDamagedAt(root, path)
		if damaged {
			return path, nil
		}
		err = errors.Join(err, failed)
	}
	return "", err
}

func (b badFile) isDamagedAt(root *os.File, path string) (bool, error) {
	file, err := digest.OpenFile(root, path)
	if errors.Is(err, digest.ErrNotRegular) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	for _, offset := range b.offsets {
		if piece, err := file.Piece(offset); err != nil || piece.Damaged {
			return piece.Damaged, err
		}
	}
	return false, nil
}
