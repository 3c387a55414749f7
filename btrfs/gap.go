package btrfs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/internal/shell"
)

// SEND cannot pass over a file. A share with an unreadable file therefore gets a snapshot from which that file is deleted before
// the snapshot has its name. Every copy of it is then exact, and needs no rule of its own to be sent, resumed or verified.

// Gap is one name of a file whose data cannot be read. It is stored as JSON, so its fields may only be added to.
type Gap struct {
	Path   string `json:"path"` // relative to the share, and escaped as by shell.EscapePath
	Inode  uint64 `json:"inode"`
	Offset int64  `json:"offset"` // at most probeBytes before a byte that cannot be read
}

// GapList is a list of gaps as a comparable value. The zero value is empty.
type GapList string

// ListGaps returns gaps as a GapList.
func ListGaps(gaps []Gap) GapList {
	if len(gaps) == 0 {
		return ""
	}
	text, _ := json.Marshal(gaps) // strings and integers are always encodable
	return GapList(text)
}

// Gaps returns the elements of l. A malformed list has none, and the next run finds the files again.
func (l GapList) Gaps() (gaps []Gap) {
	if l == "" || json.Unmarshal([]byte(l), &gaps) != nil {
		return nil
	}
	return gaps
}

// GapPaths returns the paths of gaps without escapes.
func GapPaths(gaps []Gap) (paths []string) {
	for _, gap := range gaps {
		paths = append(paths, shell.UnescapePath(gap.Path))
	}
	return paths
}

const (
	// probeBytes covers the largest folio, all of which fails with one of its blocks.
	probeBytes = 4 << 20
	// maxGapBytes limits the gaps of a snapshot to the room in its record, which is about 150 short paths.
	maxGapBytes = 16 << 10
	// gapSealID is the STransID of a snapshot with gaps, whose RTransID and RTime then say when it was finished.
	gapSealID = math.MaxUint64
)

// ErrTooManyGaps means that a record cannot name all unreadable files of a share.
var ErrTooManyGaps = errors.New("too many files are unreadable")

func checkGapsFit(gaps []Gap) error {
	const fieldBytes = 80 // of the rest of a Gap in JSON
	size := 0
	for _, gap := range gaps {
		size += fieldBytes + len(gap.Path)
	}
	if size > maxGapBytes {
		return ErrTooManyGaps
	}
	return nil
}

// GapSearch says where [Pool.FindGaps] looks.
type GapSearch struct {
	Known      []Gap
	WholeFiles bool             // a Known file that is readable at its offset is read in full
	Failed     *UnreadableError // of a snapshot of the share; may be nil
	Since      uint64           // unless it is zero, all data from this transaction on is read too
}

// FindGaps returns the files of a live share that are unreadable now, in the order of their inodes.
func (p *Pool) FindGaps(ctx context.Context, share Share, search GapSearch) (_ []Gap, err error) {
	defer sys.WrapError("find unreadable files in", share.Name, &err)
	root, err := p.OpenKnown(share.ID, share.UUID)
	if err != nil {
		return nil, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	return findGaps(ctx, fstree.Tree{Root: root, ID: share.ID}, search)
}

func findGaps(ctx context.Context, tree fstree.Tree, search GapSearch) ([]Gap, error) {
	f := gapFinder{tree: tree, buffer: make([]byte, probeBytes)}
	for _, gap := range search.Known {
		if err := f.probe(ctx, Extent{gap.Inode, gap.Offset, probeBytes}); err != nil {
			return nil, err
		}
		if !search.WholeFiles {
			continue
		}
		if err := f.probe(ctx, Extent{gap.Inode, 0, math.MaxInt64}); err != nil {
			return nil, err
		}
	}
	if search.Failed != nil {
		inode, err := tree.InodeAt(search.Failed.Path)
		if err != nil {
			return nil, err
		}
		if err := f.probe(ctx, Extent{inode.Number, search.Failed.Offset, probeBytes}); err != nil {
			return nil, err
		}
	}
	if search.Since != 0 {
		for extent, err := range Written(tree.Root, search.Since, fstree.RootInode, fstree.LastFreeID) {
			if err != nil {
				return nil, err
			}
			if err := f.probe(ctx, extent); err != nil {
				return nil, err
			}
		}
	}
	slices.SortFunc(f.gaps, func(a, b Gap) int { return cmp.Or(cmp.Compare(a.Inode, b.Inode), cmp.Compare(a.Path, b.Path)) })
	return f.gaps, nil
}

// gapFinder collects the unreadable files of one subvolume.
type gapFinder struct {
	tree   fstree.Tree
	buffer []byte
	gaps   []Gap
}

// probe reads an extent from the disk, and adds the names of its file if that fails. The file need not exist.
func (f *gapFinder) probe(ctx context.Context, e Extent) error {
	if e.Inode == 0 || slices.ContainsFunc(f.gaps, func(gap Gap) bool { return gap.Inode == e.Inode }) {
		return nil
	}
	inode, err := f.tree.FindInode(e.Inode)
	if err != nil || !inode.IsRegular() {
		return err
	}
	file, err := f.tree.OpenHandle(inode.Handle(), unix.O_RDONLY|unix.O_NOATIME)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	for at, end := e.Offset, e.Offset+e.Len; at < end; at += probeBytes {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		// Cached pages would hide the damage. The kernel drops only the folios that lie wholly in the range.
		if err := unix.Fadvise(int(file.Fd()), at/probeBytes*probeBytes, 2*probeBytes, unix.FADV_DONTNEED); err != nil {
			return os.NewSyscallError("fadvise", err)
		}
		n, err := file.ReadAt(f.buffer[:min(end-at, probeBytes)], at)
		switch {
		case errors.Is(err, unix.EIO):
			return f.add(e.Inode, at+int64(n))
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
	}
	return nil
}

func (f *gapFinder) add(inode uint64, offset int64) error {
	names, err := f.tree.NamesOf(inode)
	if err != nil {
		return err
	}
	for _, name := range names {
		at, err := f.tree.PathOf(name)
		if err != nil {
			return err
		}
		f.gaps = append(f.gaps, Gap{Path: shell.EscapePath(at), Inode: inode, Offset: offset})
	}
	return checkGapsFit(f.gaps)
}

// draftName is the name, among the snapshots of a share, of one whose gaps are being made.
func draftName(share UUID) string { return rockstor.PrivateName("draft-" + share.String()) }

// discardDraft deletes the draft that a failure or a crash has left in dir, if there is one.
func discardDraft(dir *os.File, share UUID) error {
	draft, err := sys.OpenBeneath(dir, draftName(share), unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return sys.Fail("open", draftName(share), err)
	}
	defer draft.Close() //nolint:errcheck // opened for reading
	info, err := Info(draft)
	if err != nil {
		return err
	}
	if err := SetReadOnly(draft, false); err != nil {
		return err
	}
	if _, err := Unlock(draft); err != nil {
		return err
	}
	return DeleteByID(dir, info.ID)
}

// createWithGaps creates the read-only snapshot entry in site.dir without those of the suspects that are unreadable, and returns them.
func createWithGaps(ctx context.Context, site snapshotSite, share UUID, entry string, suspects []Gap) (gaps []Gap, err error) {
	name := draftName(share)
	if err := CreateSnapshot(site.dir, name, site.share, false); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, discardDraft(site.dir, share)) }()
	draft, err := sys.OpenBeneath(site.dir, name, unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, sys.Fail("open", name, err)
	}
	defer draft.Close() //nolint:errcheck // opened for reading
	info, err := Info(draft)
	if err != nil {
		return nil, err
	}
	tree := fstree.Tree{Root: draft, ID: info.ID}
	if err := unlockTop(tree); err != nil {
		return nil, err
	}
	gaps, err = findGaps(ctx, tree, GapSearch{Known: suspects})
	if err != nil {
		return nil, err
	}
	for _, at := range GapPaths(gaps) {
		if err := removeUnnoticed(draft, at); err != nil {
			return nil, fmt.Errorf("leave out %.200q: %w", at, err)
		}
	}
	if err := sealWithGaps(draft); err != nil {
		return nil, err
	}
	if err := unix.Renameat2(int(site.dir.Fd()), name, int(site.dir.Fd()), entry, unix.RENAME_NOREPLACE); err != nil {
		return nil, os.NewSyscallError("rename", err)
	}
	return gaps, Sync(site.dir)
}

// unlockTop saves the flags of an immutable or append-only top directory as a copy does, because it could not be renamed.
func unlockTop(tree fstree.Tree) error {
	top, err := tree.NeedInode(fstree.RootInode)
	if err != nil || top.Flags&fstree.LockFlags == 0 {
		return err
	}
	if err := saveFlagsOf(tree, top); err != nil {
		return err
	}
	return NoteSavedFlags(tree.Root)
}

// sealWithGaps durably makes a draft read-only, and notes that its changes so far are no tampering; see [IsAsMade].
func sealWithGaps(draft *os.File) error {
	if _, err := SetReceived(draft, UUID{}, gapSealID, time.Time{}); err != nil {
		return err
	}
	return SetReadOnly(draft, true)
}

// removeUnnoticed deletes a file, even an immutable one, and keeps the times and flags of its directory.
func removeUnnoticed(root *os.File, at string) error {
	file, err := sys.OpenBeneath(root, at, unix.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	if _, err := Unlock(file); err != nil {
		return err
	}
	dir, err := sys.OpenBeneath(root, path.Dir(at), unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	var before unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &before); err != nil {
		return os.NewSyscallError("stat", err)
	}
	return WhileUnlocked(dir, func() error {
		if err := unix.Unlinkat(int(dir.Fd()), path.Base(at), 0); err != nil {
			return os.NewSyscallError("unlink", err)
		}
		return os.NewSyscallError("utimensat", unix.UtimesNanoAt(int(dir.Fd()), ".", []unix.Timespec{before.Atim, before.Mtim}, 0))
	})
}
