package btrfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// RenameShare durably moves a share within the pool. It replaces an empty directory, but nothing else.
func (p *Pool) RenameShare(name, to string) error {
	oldDir, oldEntry, err := p.Place(name)
	if err != nil {
		return err
	}
	defer oldDir.Close() //nolint:errcheck // opened for reading
	newDir, newEntry, err := p.Place(to)
	if err != nil {
		return err
	}
	defer newDir.Close() //nolint:errcheck // opened for reading
	if err := unix.Unlinkat(int(newDir.Fd()), newEntry, unix.AT_REMOVEDIR); err != nil && !errors.Is(err, unix.ENOENT) {
		return os.NewSyscallError("rmdir", err)
	}
	if err := unix.Renameat2(int(oldDir.Fd()), oldEntry, int(newDir.Fd()), newEntry, unix.RENAME_NOREPLACE); err != nil {
		return os.NewSyscallError("rename", err)
	}
	return SyncFS(newDir)
}
