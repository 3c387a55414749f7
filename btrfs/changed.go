package btrfs

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// ChangedFile is a file that was added to a share or modified after a snapshot was taken.
type ChangedFile struct {
	Path     string // relative to the share, see [FirstName]; empty if the file was just deleted
	New      bool   // the snapshot has no such file
	Size     int64  // bytes
	Modified time.Time
}

// Changed lists the files of a share that were created, written, renamed or had attributes changed
// after the snapshot since. It returns the first limit files in inode order, and the total count.
// Directories and deleted files are ignored. It reads only tree blocks newer than the snapshot, and
// no file data.
func (p *Pool) Changed(
	ctx context.Context, share Share, since Snapshot, limit int,
) (files []ChangedFile, count int, err error) {
	defer sys.WrapError("look for changes in", share.Name, &err)
	dir, err := p.OpenKnown(share.ID, share.UUID)
	if err != nil {
		return nil, 0, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := SyncFS(dir); err != nil {
		return nil, 0, err
	}
	around, err := readEnclosing(p.dir, since.ID)
	if err != nil {
		return nil, 0, err
	}
	taken := around.at(since.ID).Subvolume
	private := p.privateInodesOf(share)
	for it, err := range fstree.SearchSince(p.dir, share.ID, since.OTransID+1, fstree.Key{}, fstree.LastKey()) {
		if err == nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if err != nil {
			return files, count, err
		}
		now, ok := fstree.InodeItemOf(it)
		if !ok || now.Changed <= since.OTransID || now.Links == 0 || now.Mode&unix.S_IFMT == unix.S_IFDIR {
			continue
		}
		isPrivate, err := private.has(it.ID)
		if err != nil {
			return files, count, err
		}
		if isPrivate {
			continue
		}
		before, err := fstree.ReadInode(p.dir, since.ID, it.ID)
		if err != nil && !errors.Is(err, unix.ENOENT) {
			return files, count, err
		}
		isNew := err != nil || before.Created != now.Created
		if !isNew && before.Ctime.Equal(now.Ctime) && before.Size == now.Size {
			isWritten, err := p.wasWrittenDuring(taken, fstree.InodeID{Tree: share.ID, Number: it.ID}, now.Ctime)
			if err != nil {
				return files, count, err
			}
			if !isWritten {
				continue // only read or deduplicated
			}
		}
		count++
		if len(files) == limit {
			continue
		}
		at, err := FirstName(dir, it.ID)
		if err != nil && !errors.Is(err, unix.ENOENT) { // ENOENT: deleted concurrently
			return files, count, err
		}
		files = append(files, ChangedFile{Path: at, New: isNew, Size: int64(now.Size), Modified: now.Mtime})
	}
	return files, count, nil
}

// maxWriteDelay is a bound on the time from a write that a snapshot fails to flush to that snapshot.
const maxWriteDelay = time.Minute

// wasWrittenDuring reports whether a file has data that a snapshot lacks, although both have the same ctime. That happens to a write
// between the flush and the commit of the snapshot. An older file gets new extents only from deduplication or defragmentation.
func (p *Pool) wasWrittenDuring(snapshot Subvolume, file fstree.InodeID, ctime time.Time) (bool, error) {
	if ctime.Before(snapshot.OTime.Add(-maxWriteDelay)) {
		return false, nil
	}
	for it, err := range fstree.Items(p.dir, file.Tree, file.Number, fstree.TypeExtentData) {
		if err != nil {
			return false, err
		}
		if extent, ok := fstree.FileExtentOf(it); ok && extent.Generation > snapshot.OTransID {
			return true, nil
		}
	}
	return false, nil
}

// Generation flushes dirty data and returns the transaction that last changed the share's data,
// names, attributes or times. A snapshot with OTransID >= Generation is up to date. Access times that
// reads have updated since a source snapshot do not count; telling them apart costs one pass over the
// tree leaves written since the last call. A balance or defragmentation may count as a change.
//
// The kernel's ctransid misses changes replayed from the log after a power failure. Its generation
// field includes them, but also advances with every snapshot. That field is therefore used only up
// to the transaction in which the pool was opened.
func (p *Pool) Generation(ctx context.Context, share Share) (transID uint64, err error) {
	defer sys.WrapError("read generation", share.Name, &err)
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	// The kernel reports a write error once per descriptor, so do not consume that of p.dir.
	top, err := sys.OpenBeneath(p.dir, ".", unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return 0, err
	}
	if err := errors.Join(SyncFS(top), top.Close()); err != nil {
		return 0, err
	}
	version, err := p.Version()
	if err != nil {
		return 0, err
	}
	return p.index.generations.get(version, share.UUID, func() (uint64, error) { return p.readGeneration(ctx, share, version) })
}

func (p *Pool) readGeneration(ctx context.Context, share Share, version Version) (uint64, error) {
	dir, err := p.OpenKnown(share.ID, share.UUID)
	if err != nil {
		return 0, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	info, err := Info(dir)
	if err != nil {
		return 0, err
	}
	return p.discountReads(ctx, share, version, max(info.CTransID, min(info.Generation, p.opened)))
}

// LastChange returns the transaction that last changed the contents of a source snapshot. Unlike
// CTransID, it includes changes replayed from the log after a power failure, so two snapshots of
// a share with the same result have the same contents. It reads only tree leaves newer than CTransID.
func (p *Pool) LastChange(ctx context.Context, s Snapshot) (transID uint64, err error) {
	defer sys.WrapError("find the last change in", s.Name, &err)
	transID = s.Sequence()
	for it, err := range fstree.SearchSince(p.dir, s.ID, s.CTransID+1, fstree.Key{}, fstree.LastKey()) {
		if err != nil {
			return 0, err
		}
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		if inode, ok := fstree.InodeItemOf(it); ok && inode.Changed <= s.OTransID {
			transID = max(transID, inode.Changed)
		}
	}
	return transID, nil
}

// IsAsTaken is [IsAsMade] for a source snapshot.
func (p *Pool) IsAsTaken(ctx context.Context, s Snapshot) (same bool, err error) {
	if s.CTransID <= s.OTransID {
		return true, nil
	}
	defer sys.WrapError("inspect snapshot", s.Name, &err)
	dir, err := p.OpenKnown(s.ID, s.UUID)
	if err != nil {
		return false, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	info, err := Info(dir)
	if err == nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		return false, err
	}
	return IsAsMade(dir, info)
}

// IsAsMade reports whether a subvolume is unmodified since it was taken or received. Deduplication
// is not a modification: it advances the subvolume's ctransid but changes no file's ctime. Only
// newer tree leaves are read. fs is any open file on the file system. IsAsMade needs CAP_SYS_ADMIN.
func IsAsMade(fs *os.File, s Subvolume) (bool, error) {
	transID, at := s.OTransID, s.OTime
	wasWritten := !s.ReceivedUUID.IsZero() || s.isTrimmed()
	if wasWritten && s.RTransID >= transID {
		transID, at = s.RTransID, s.RTime
	}
	if s.CTransID <= transID {
		return true, nil
	}
	if s.CTime.Before(at) { // the clock was behind, so ctimes cannot tell an edit from deduplication
		return false, nil
	}
	for it, err := range fstree.SearchSince(fs, s.ID, transID+1, fstree.Key{}, fstree.LastKey()) {
		if err != nil {
			return false, err
		}
		if i, ok := fstree.InodeItemOf(it); ok && (i.Created > transID || i.Ctime.After(at)) {
			return false, nil
		}
	}
	return true, nil
}

// Foreign lists, newest first, the read-only subvolumes that users or other tools took or received
// anywhere on the pool's file system. It returns only unmodified ones for which want returns true.
// Name is relative to the pool's path or, for a subvolume outside it, to the top level. The caller
// may send these snapshots and use them as parents, but must not hold or delete them. The argument
// of want has no Name, which is costly to find.
func (p *Pool) Foreign(ctx context.Context, want func(Snapshot) bool) (_ []Snapshot, err error) {
	defer sys.WrapError("list foreign snapshots", p.path, &err)
	f, err := readForest(ctx, p.dir)
	if err != nil {
		return nil, err
	}
	return p.foreignIn(f, want)
}

// foreignIn is like Foreign for the subvolumes in f, which must include those that enclose them.
func (p *Pool) foreignIn(f forest, want func(Snapshot) bool) ([]Snapshot, error) {
	base, err := fstree.LocationOf(p.dir)
	if err != nil {
		return nil, err
	}
	isWanted := func(t *tree) bool {
		return t.linked && t.ReadOnly && want(snapshotOf(t.Subvolume, "", t.OTime))
	}
	paths, unread := f.selectBelow(base, fstree.FindDir(p.dir), isWanted)
	var errs []error
	var found []Snapshot
	for id, t := range f {
		if !isWanted(t) || isPrivate(paths[id]) {
			continue
		}
		s := snapshotOf(t.Subvolume, paths[id], t.OTime)
		s.Foreign = true
		if s.Name == "" {
			name, _, err := f.nameOf(fstree.Location{Tree: fstree.TreeTop}, id, fstree.FindDir(p.dir))
			s.Name, errs = name, append(errs, err)
		}
		same, err := IsAsMade(p.dir, t.Subvolume)
		errs = append(errs, err)
		if same {
			found = append(found, s)
		}
	}
	slices.SortFunc(found, func(a, b Snapshot) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(b.ID, a.ID)) })
	return found, errors.Join(unread, errors.Join(errs...))
}
