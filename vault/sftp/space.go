package sftp

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/pkg/sftp"

	"btrmesh/vault/backend"
)

const (
	// nearlyFull is the free space below which a failed write is blamed on the disk. Other failed uploads may just have
	// returned their space.
	nearlyFull = 128 << 20
	// blindReserve is the reserve on a server that does not tell its size, for which a repository asks for none.
	blindReserve = 1 << 20
	readOnlyFlag = 1 // SSH_FXE_STATVFS_ST_RDONLY
)

// FileSystem describes the file system that has a vault. It is zero if the server does not tell.
type FileSystem struct {
	Free, Total int64  // bytes
	LocalID     uint64 // its ID in statvfs(3); zero unless the server has an address of this machine
}

// FileSystem measures the file system of the vault.
func (c *Client) FileSystem(ctx context.Context) (FileSystem, error) {
	dir := c.config.Location.Path
	var disk sftp.StatVFS
	var isLocal bool
	err := c.inVault(ctx, dir, func(s *session) (err error) {
		isLocal = s.connection.isLocal()
		disk, err = s.measure(dir)
		return err
	})
	if err != nil {
		return FileSystem{}, err
	}
	measured := FileSystem{Free: max(int64(disk.Bavail*disk.Frsize), 0), Total: max(int64(disk.TotalSpace()), 0)}
	if isLocal { // a cloned disk in another machine has the same ID
		measured.LocalID = disk.Fsid
	}
	return measured, nil
}

// Space implements backend.Disk. It returns zeros if the server does not tell.
func (c *Client) Space(ctx context.Context) (free, total int64, err error) {
	measured, err := c.FileSystem(ctx)
	return measured.Free, measured.Total, err
}

// measure returns the zero value if the server does not tell. rclone announces the extension, and then refuses it.
func (s *session) measure(dir string) (sftp.StatVFS, error) {
	if !s.has(spaceExtension) {
		return sftp.StatVFS{}, nil
	}
	disk, err := s.StatVFS(dir)
	if isRefusal(err) || errors.Is(err, fs.ErrPermission) {
		return sftp.StatVFS{}, nil
	}
	if err != nil {
		return sftp.StatVFS{}, err
	}
	return *disk, nil
}

// explainWrite looks for the cause of a failed change below dir, for which OpenSSH says only "Failure".
func (s *session) explainWrite(dir string, failure error) error {
	status, isStatus := errors.AsType[*sftp.StatusError](failure)
	if !isStatus {
		return failure
	}
	disk, err := s.measure(dir)
	if err != nil {
		return err
	}
	lacksBlocks := disk.Blocks > 0 && disk.Bavail*disk.Frsize < nearlyFull
	lacksInodes := disk.Files > 0 && disk.Favail == 0
	switch {
	case disk.Flag&readOnlyFlag != 0, mentions(status, "read-only file system", "read only file system"):
		return fmt.Errorf("%w: %w", backend.ErrReadOnly, failure)
	case lacksBlocks, lacksInodes, mentions(status, "no space left", "quota exceeded"):
		return fmt.Errorf("%w: %w", backend.ErrFull, failure)
	}
	return fmt.Errorf("check the account's quota and the server's disk: %w", failure)
}

// Reserve implements backend.Disk. It uploads random bytes, because the server may compress.
func (c *Client) Reserve(ctx context.Context, size int64) error {
	size = cmp.Or(size, blindReserve)
	name := c.pathOf(backend.ReserveName)
	present, err := c.sizeOf(ctx, name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if present >= size {
		return nil
	}
	done, err := await(ctx, c.reserving)
	if err != nil {
		return err
	}
	defer done()
	return c.inVault(ctx, name, func(s *session) error {
		err := s.explainWrite(c.config.Location.Path, s.extend(ctx, name, size))
		cannotAppend := !isFinal(err) && (isRefusal(err) || errors.Is(err, fs.ErrPermission)) // as with rclone
		if !cannotAppend || s.Remove(name) != nil {
			return err
		}
		return s.explainWrite(c.config.Location.Path, s.extend(ctx, name, size))
	})
}

func (s *session) extend(ctx context.Context, name string, size int64) error {
	var end int64
	info, err := s.Stat(name)
	if err == nil {
		end = info.Size()
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if end >= size {
		return nil
	}
	file, err := s.OpenFile(name, os.O_WRONLY|os.O_CREATE)
	if err != nil {
		return err
	}
	if _, err = file.Seek(end, io.SeekStart); err == nil {
		err = s.upload(ctx, file, io.LimitReader(rand.Reader, size-end))
	}
	return cmp.Or(err, file.Close())
}

// Release implements backend.Disk.
func (c *Client) Release(ctx context.Context) error {
	return c.remove(ctx, backend.ReserveName, []string{c.config.Location.Path})
}
