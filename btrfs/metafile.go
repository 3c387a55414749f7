package btrfs

import (
	"errors"
	"io"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// MaxMetaFileSize limits the size of a file that ReadMeta reads.
const MaxMetaFileSize = 16 << 20

// ReadMeta returns the content of a file in .btrmesh, or nil if there is none.
func (p *Pool) ReadMeta(name string) (content []byte, err error) {
	defer sys.WrapError("read", path.Join(p.path, DirName, name), &err)
	file, err := p.OpenPrivateFile(nil, name)
	if errors.Is(err, unix.ENOENT) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	content, err = io.ReadAll(io.LimitReader(file, MaxMetaFileSize+1))
	if len(content) > MaxMetaFileSize {
		return nil, unix.EFBIG
	}
	return content, err
}

// WriteMeta atomically and durably replaces a file in .btrmesh. Calls for one name must not overlap.
func (p *Pool) WriteMeta(name string, content []byte) (err error) {
	defer sys.WrapError("write", path.Join(p.path, DirName, name), &err)
	if len(content) > MaxMetaFileSize {
		return unix.EFBIG
	}
	dir, err := p.Dir()
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return ReplaceFile(dir, name, content)
}

// RemoveMeta durably removes a file in .btrmesh if it exists.
func (p *Pool) RemoveMeta(name string) (err error) {
	defer sys.WrapError("remove", path.Join(p.path, DirName, name), &err)
	return p.removeFile(nil, name, true)
}

// OpenPrivateFile opens a file for reading in the directory below .btrmesh that parts names. The error is ENOENT if
// either is missing.
func (p *Pool) OpenPrivateFile(parts []string, name string) (*os.File, error) {
	dir, err := p.FindDir(parts...)
	if err != nil {
		return nil, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return sys.OpenBeneath(dir, name, unix.O_RDONLY|unix.O_NOATIME, 0)
}

// removeFile removes a file, if it exists, from the directory below .btrmesh that parts names.
func (p *Pool) removeFile(parts []string, name string, durable bool) error {
	dir, err := p.FindDir(parts...)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := sys.UnlinkIfPresent(dir, name); err != nil {
		return err
	}
	if durable {
		return dir.Sync()
	}
	return nil
}
