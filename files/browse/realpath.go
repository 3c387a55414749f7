package browse

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs/filetree"
	"btrmesh/internal/machine/mounts"
)

// baseOf returns the innermost pool or live share that contains an absolute path, or "".
func (b *Browser) baseOf(name string) (base string) {
	dirs := slices.Clone(b.Pools)
	for _, s := range b.Shares {
		dirs = append(dirs, s.Dir)
	}
	for _, dir := range dirs {
		if _, contains := filetree.Rel(dir, name); contains && len(dir) > len(base) {
			base = dir
		}
	}
	return base
}

const maxSymlinks = 40 // as in Linux

// linkFilter reports whether a symbolic link may be followed.
type linkFilter func(fs.FileInfo) bool

func anyLink(fs.FileInfo) bool { return true }

// ownLink rejects the links of other users, who must not be able to redirect a restore.
func ownLink(info fs.FileInfo) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && (st.Uid == 0 || int(st.Uid) == os.Geteuid())
}

// realPath resolves the symbolic links and additional mounts that lead to a pool or share. It
// leaves the links inside, which the users of the share control.
func (b *Browser) realPath(name string, follow linkFilter) string {
	name = path.Clean(name)
	table, _ := mounts.Read() // without it, the outermost mount of a share still resolves
	for range maxSymlinks {
		if usual, isMounted := b.inMountedShare(table.Containing(name).Path, name); isMounted {
			return usual
		}
		if b.baseOf(name) != "" {
			break
		}
		next := b.resolveFirstAlias(name, follow)
		if next == name {
			break
		}
		name = next
	}
	return name
}

// inMountedShare returns the usual path for name if its innermost mount is a share, which may lie inside another one.
func (b *Browser) inMountedShare(mountPoint, name string) (usual string, isMounted bool) {
	if mountPoint == "/" || len(mountPoint) <= len(b.baseOf(name)) { // a link in the root may lead to any share
		return "", false
	}
	root, err := os.Lstat(mountPoint)
	if err != nil {
		return "", false
	}
	dir := b.shareDirOf(root)
	return path.Join(dir, name[len(mountPoint):]), dir != ""
}

// resolveFirstAlias replaces the shortest prefix of an absolute path that is a symbolic link or
// another mount of a share.
func (b *Browser) resolveFirstAlias(name string, follow linkFilter) string {
	prefix := "/"
	for part := range strings.SplitSeq(name[1:], "/") {
		prefix = path.Join(prefix, part)
		info, err := os.Lstat(prefix)
		if err != nil || !info.IsDir() && !follow(info) {
			break
		}
		target := b.shareDirOf(info)
		if link, err := os.Readlink(prefix); err == nil && !info.IsDir() {
			target = link
		}
		switch {
		case path.IsAbs(target):
			return path.Join(target, name[len(prefix):])
		case target != "":
			return path.Join(path.Dir(prefix), target, name[len(prefix):])
		}
	}
	return name
}

// shareDirOf returns the usual path of the live share whose root is dir, or "".
func (b *Browser) shareDirOf(dir fs.FileInfo) string {
	for _, s := range b.Shares {
		if root, err := os.Lstat(s.Dir); err == nil && os.SameFile(root, dir) {
			return s.Dir
		}
	}
	return ""
}
