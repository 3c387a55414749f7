package tree

import (
	"io/fs"
	"syscall"
)

// fileType relates a type of stat(2) to restic's name for it and to its bits in restic's mode, an fs.FileMode.
type fileType struct {
	stat uint32
	name string
	bits fs.FileMode
}

var fileTypes = [...]fileType{
	{syscall.S_IFREG, "file", 0},
	{syscall.S_IFDIR, "dir", fs.ModeDir},
	{syscall.S_IFLNK, "symlink", fs.ModeSymlink},
	{syscall.S_IFBLK, "dev", fs.ModeDevice},
	{syscall.S_IFCHR, "chardev", fs.ModeDevice | fs.ModeCharDevice},
	{syscall.S_IFIFO, "fifo", fs.ModeNamedPipe},
	{syscall.S_IFSOCK, "socket", fs.ModeSocket},
}

var specialBits = [...]struct {
	stat uint32
	bit  fs.FileMode
}{{syscall.S_ISUID, fs.ModeSetuid}, {syscall.S_ISGID, fs.ModeSetgid}, {syscall.S_ISVTX, fs.ModeSticky}}

// encodeMode returns restic's type and mode for a valid mode of stat(2).
func encodeMode(stat uint32) (typeName string, mode fs.FileMode) {
	mode = fs.FileMode(stat).Perm()
	for _, special := range specialBits {
		if stat&special.stat != 0 {
			mode |= special.bit
		}
	}
	for _, t := range fileTypes {
		if stat&syscall.S_IFMT == t.stat {
			return t.name, mode | t.bits
		}
	}
	return "", mode
}

// decodeMode is the inverse of encodeMode. The result has no type if the name is unknown.
func decodeMode(typeName []byte, mode fs.FileMode) uint32 {
	stat := uint32(mode.Perm())
	for _, special := range specialBits {
		if mode&special.bit != 0 {
			stat |= special.stat
		}
	}
	for _, t := range fileTypes {
		if string(typeName) == t.name {
			return stat | t.stat
		}
	}
	return stat
}
