// Package alias keeps the usual name of a directory or subvolume as a symbolic link to the name that it has on disk.
package alias

import (
	"errors"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// Add makes name a link to the entry target of the same directory. It succeeds if that link exists.
func Add(dir *os.File, name, target string) error {
	defer runtime.KeepAlive(dir)
	err := unix.Symlinkat(target, int(dir.Fd()), name)
	if err != nil && Target(dir, name) != target {
		return fmt.Errorf("create link %s/%s: %w", dir.Name(), name, err)
	}
	return nil
}

// Rename gives an entry a new name and leaves a link under the old one, which resolves at every moment.
// A crash can leave a link to itself under the new name. Another call then completes the change.
func Rename(dir *os.File, name, to string) error {
	defer runtime.KeepAlive(dir)
	if err := Add(dir, to, to); err != nil {
		return err
	}
	fd := int(dir.Fd())
	if err := unix.Renameat2(fd, name, fd, to, unix.RENAME_EXCHANGE); err != nil {
		return errors.Join(fmt.Errorf("rename %s/%s: %w", dir.Name(), name, err), unix.Unlinkat(fd, to, 0))
	}
	return nil
}

// Target returns the text of a link, or "" if name is not a link. It may update the link's access time.
func Target(dir *os.File, name string) string {
	defer runtime.KeepAlive(dir)
	var text [unix.PathMax]byte
	n, err := unix.Readlinkat(int(dir.Fd()), name, text[:])
	if err != nil {
		return ""
	}
	return string(text[:n])
}

// MayBeRenamed reports whether an entry that could not be opened without following links may have its other name.
// Readers try the usual name first, so that they find the entry during a [Rename].
func MayBeRenamed(openErr error) bool {
	return errors.Is(openErr, unix.ELOOP) || errors.Is(openErr, unix.ENOENT)
}
