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

	"btrmesh/btrfs/sendstream"
)

// StubInode is the number of every directory that a snapshot shows in place of a
// subvolume inside its share: empty, and not to be written to
// (BTRFS_EMPTY_SUBVOL_DIR_OBJECTID). SEND leaves these out. A stream that makes them
// after all does so at its end, by commands with this number.
const StubInode = 2

// Stubs returns the paths of such directories in a snapshot. Only the share knows
// where they are, so one whose subvolume was moved or deleted since the snapshot was
// taken is not found.
func Stubs(ctx context.Context, snapshot *os.File) ([]string, error) {
	sub, err := Info(snapshot)
	if err != nil {
		return nil, err
	}
	share, err := FindUUID(snapshot, sub.ParentUUID)
	if err != nil || len(share) == 0 {
		return nil, err
	}
	inside, err := children(ctx, snapshot, place{tree: share[0]}, func(dir inode) (string, error) {
		return findDir(snapshot)(inode{sub.ID, dir.number})
	})
	var paths []string
	for _, at := range inside {
		stub, statErr := isStub(snapshot, at.path)
		if statErr != nil {
			return nil, errors.Join(err, statErr)
		}
		if stub {
			paths = append(paths, at.path)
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
	return st.Ino == StubInode, fail("inspect nested subvolume", at, err)
}

// OwnStubs returns the paths of all such directories in a snapshot that was taken here,
// as the snapshot has them. For that it reads every name in there.
func OwnStubs(ctx context.Context, snapshot *os.File) ([]string, error) {
	const own = 0            // the tree of snapshot
	const dirItemHeader = 30 // of struct btrfs_dir_item, which the name follows
	var paths []string
	for it, err := range search(snapshot, own, key{id: rootInode}, key{id: lastFreeID}) {
		if err == nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if err != nil {
			return nil, err
		}
		if it.kind != typeDirIndex || len(it.data) < dirItemHeader || it.data[8] != typeRootItem { // the kind of what the name is for
			continue
		}
		dir, err := findDir(snapshot)(inode{own, it.id})
		if err != nil {
			return nil, err
		}
		paths = append(paths, path.Join(dir, string(it.data[dirItemHeader:])))
	}
	return paths, nil
}

// DirsFrom yields the paths of the directories in a subvolume whose inodes have this
// number or a higher one, by number. They may be removed meanwhile. It ends after an
// error.
func DirsFrom(subvolume *os.File, first uint64) iter.Seq2[string, error] {
	const own = 0 // the tree of subvolume
	return func(yield func(string, error) bool) {
		for it, err := range search(subvolume, own, key{id: first}, key{id: lastFreeID}) {
			if err == nil && it.kind != typeInodeItem {
				continue
			}
			var at place
			if err == nil {
				at, err = lookupDir(subvolume, inode{own, it.id})
			}
			if !yield(at.path, err) || err != nil {
				return
			}
		}
	}
}

// stubs yields the commands that make those of the snapshot.
func (s *sending) stubs(ctx context.Context) iter.Seq2[*sendstream.Command, error] {
	return func(yield func(*sendstream.Command, error) bool) {
		if !s.nested {
			return
		}
		paths, err := Stubs(ctx, s.snapshot)
		for _, path := range paths {
			var st unix.Stat_t
			err := unix.Fstatat(int(s.snapshot.Fd()), path, &st, unix.AT_SYMLINK_NOFOLLOW)
			at := []byte(path)
			if !yield(&sendstream.Command{Type: sendstream.CmdMkdir, Path: at, Ino: StubInode}, err) ||
				!yield(&sendstream.Command{Type: sendstream.CmdChown, Path: at, UID: uint64(st.Uid), GID: uint64(st.Gid)}, nil) ||
				!yield(&sendstream.Command{Type: sendstream.CmdChmod, Path: at, Mode: uint64(st.Mode & 0o7777)}, nil) {
				return
			}
		}
		if err != nil {
			yield(nil, err)
		}
	}
}

// orphans are the directories that SEND put aside, under a temporary name in the
// root, since there was still something in them.
//
// It removes each with the last entry. But it takes the number of a subvolume in
// there for that of an inode, for whose removal it then waits without end (can_rmdir of
// fs/btrfs/send.c, up to Linux 6.18 at least): the directory would stay, in this
// replica and all later ones.
//
// Each gets a name that nothing in the snapshot has. An entry whose own name merely
// looks like one is in the snapshot.
type orphans struct {
	snapshot *os.File
	left     map[string]bool // by temporary name
}

// watch is told of every command.
func (o *orphans) watch(c *sendstream.Command) {
	switch c.Type { //nolint:exhaustive // no other renames or removes a directory
	case sendstream.CmdRename:
		delete(o.left, string(c.Path))
		if sendstream.IsTemporary(c.To) && !o.isOwn(string(c.To)) {
			o.left[string(c.To)] = true
		}
	case sendstream.CmdRmdir, sendstream.CmdUnlink:
		delete(o.left, string(c.Path))
	}
}

// commands yields what removes those that are left.
func (o *orphans) commands(yield func(*sendstream.Command, error) bool) {
	for _, name := range slices.Sorted(maps.Keys(o.left)) { // the same each time: a stream may be continued
		if !yield(&sendstream.Command{Type: sendstream.CmdRmdir, Path: []byte(name)}, nil) {
			return
		}
	}
}

// isOwn reports whether name is that of an entry in the root of the snapshot.
func (o *orphans) isOwn(name string) bool {
	var st unix.Stat_t
	err := unix.Fstatat(int(o.snapshot.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW)
	runtime.KeepAlive(o.snapshot)
	return !errors.Is(err, unix.ENOENT)
}
