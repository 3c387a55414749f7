package btrfs

import (
	"context"
	"errors"
	"iter"
	"maps"
	"os"
	"path"
	"runtime"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/btrfs/sendstream"
)

// StubInode is the inode number of every stub (BTRFS_EMPTY_SUBVOL_DIR_OBJECTID). A stub is the
// empty, unwritable directory that replaces a nested subvolume in a snapshot. SEND omits stubs.
// With [SendRequest.Nested], commands with this inode number create them at the end of the stream.
const StubInode = fstree.StubInode

// Stubs returns the paths of the stubs in a snapshot; see [StubInode]. It locates them through the
// share, so it misses those whose subvolume was moved or deleted after the snapshot was taken.
func Stubs(ctx context.Context, snapshot *os.File) ([]string, error) {
	sub, err := Info(snapshot)
	if err != nil {
		return nil, err
	}
	share, err := FindUUID(snapshot, sub.ParentUUID)
	if err != nil || len(share) == 0 {
		return nil, err
	}
	inside, err := children(ctx, snapshot, fstree.Location{Tree: share[0]}, func(dir fstree.InodeID) (string, error) {
		return fstree.FindDir(snapshot)(fstree.InodeID{Tree: sub.ID, Number: dir.Number})
	})
	var paths []string
	for _, at := range inside {
		stub, statErr := isStub(snapshot, at.Path)
		if statErr != nil {
			return nil, errors.Join(err, statErr)
		}
		if stub {
			paths = append(paths, at.Path)
		}
	}
	return paths, err
}

// isStub reports whether a path in a snapshot is the placeholder of a nested subvolume.
func isStub(snapshot *os.File, at string) (bool, error) {
	var st unix.Stat_t
	err := unix.Fstatat(int(snapshot.Fd()), at, &st, unix.AT_SYMLINK_NOFOLLOW)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) {
		return false, nil // the subvolume is newer than the snapshot
	}
	return st.Ino == StubInode, sys.Fail("inspect nested subvolume", at, err)
}

// OwnStubs returns the paths of all stubs in a locally taken snapshot. Unlike [Stubs], it does not
// depend on the share, but it reads every directory entry.
func OwnStubs(ctx context.Context, snapshot *os.File) ([]string, error) {
	return subvolumeEntries(snapshot, func() error { return context.Cause(ctx) })
}

// NestedPaths returns the paths of the subvolumes and stubs that lie directly in a subvolume. It commits
// the transaction, because a tree search does not see new directory entries before that.
func NestedPaths(subvolume *os.File) ([]string, error) {
	if err := Sync(subvolume); err != nil {
		return nil, err
	}
	return subvolumeEntries(subvolume, func() error { return nil })
}

// subvolumeEntries returns the paths of the directory entries that refer to subvolumes. It stops when
// interrupted returns an error.
func subvolumeEntries(snapshot *os.File, interrupted func() error) ([]string, error) {
	const own = 0            // the tree of snapshot
	const dirItemHeader = 30 // size of struct btrfs_dir_item, which precedes the name
	var paths []string
	for it, err := range fstree.Search(snapshot, own, fstree.Key{ID: fstree.RootInode}, fstree.Key{ID: fstree.LastFreeID}) {
		if err == nil {
			err = interrupted()
		}
		if err != nil {
			return nil, err
		}
		if it.Kind != fstree.TypeDirIndex || len(it.Data) < dirItemHeader || it.Data[8] != fstree.TypeRootItem { // location.type
			continue
		}
		dir, err := fstree.FindDir(snapshot)(fstree.InodeID{Tree: own, Number: it.ID})
		if err != nil {
			return nil, err
		}
		paths = append(paths, path.Join(dir, string(it.Data[dirItemHeader:])))
	}
	return paths, nil
}

// DirsFrom yields, in inode order, the paths of a subvolume's directories with inode number first
// or higher. The caller may remove them during iteration. Iteration stops after an error.
func DirsFrom(subvolume *os.File, first uint64) iter.Seq2[string, error] {
	const own = 0 // the tree of subvolume
	return func(yield func(string, error) bool) {
		for it, err := range fstree.Search(subvolume, own, fstree.Key{ID: first}, fstree.Key{ID: fstree.LastFreeID}) {
			if err == nil && it.Kind != fstree.TypeInodeItem {
				continue
			}
			var at fstree.Location
			if err == nil {
				at, err = fstree.LookupDir(subvolume, fstree.InodeID{Tree: own, Number: it.ID})
			}
			if !yield(at.Path, err) || err != nil {
				return
			}
		}
	}
}

// stubs yields the commands that create the snapshot's stubs.
func (s *sendPlan) stubs(ctx context.Context) iter.Seq2[*sendstream.Command, error] {
	return func(yield func(*sendstream.Command, error) bool) {
		if !s.nested {
			return
		}
		paths, err := Stubs(ctx, s.snapshot)
		for _, path := range paths {
			var st unix.Stat_t
			err := unix.Fstatat(int(s.snapshot.Fd()), path, &st, unix.AT_SYMLINK_NOFOLLOW)
			at := []byte(path)
			chown := sendstream.Command{Type: sendstream.CmdChown, Path: at, UID: uint64(st.Uid), GID: uint64(st.Gid)}
			if !yield(&sendstream.Command{Type: sendstream.CmdMkdir, Path: at, Ino: StubInode}, err) ||
				!yield(&chown, nil) ||
				!yield(&sendstream.Command{Type: sendstream.CmdChmod, Path: at, Mode: uint64(st.Mode & 0o7777)}, nil) {
				return
			}
		}
		if err != nil {
			yield(nil, err)
		}
	}
}

// orphans tracks deleted directories that SEND moved to a temporary name in the root because they
// were not yet empty.
//
// SEND normally removes such a directory along with its last entry. However, it mistakes the ID of
// a nested subvolume for an inode number, and waits forever for that inode's removal (can_rmdir in
// fs/btrfs/send.c, through at least Linux 6.18). The directory would remain in this replica and all
// later ones.
//
// A temporary name never exists in the snapshot, which distinguishes it from a real name of the
// same form.
type orphans struct {
	snapshot *os.File
	left     map[string]bool // by temporary name
}

// watch updates the set of orphans. It must be called for every command.
func (o *orphans) watch(c *sendstream.Command) {
	switch c.Type { //nolint:exhaustive // no other command renames or removes a directory
	case sendstream.CmdRename:
		delete(o.left, string(c.Path))
		if sendstream.IsTemporary(c.To) && !o.inSnapshot(string(c.To)) {
			o.left[string(c.To)] = true
		}
	case sendstream.CmdRmdir, sendstream.CmdUnlink:
		delete(o.left, string(c.Path))
	}
}

// commands yields an rmdir command for each remaining orphan.
func (o *orphans) commands(yield func(*sendstream.Command, error) bool) {
	for _, name := range slices.Sorted(maps.Keys(o.left)) { // resuming needs a deterministic order
		if !yield(&sendstream.Command{Type: sendstream.CmdRmdir, Path: []byte(name)}, nil) {
			return
		}
	}
}

// inSnapshot reports whether name exists in the root of the snapshot.
func (o *orphans) inSnapshot(name string) bool {
	var st unix.Stat_t
	err := unix.Fstatat(int(o.snapshot.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW)
	runtime.KeepAlive(o.snapshot)
	return !errors.Is(err, unix.ENOENT)
}
