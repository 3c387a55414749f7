package backend

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	dirMode    = 0o700
	fileMode   = 0o600
	tempMarker = "-tmp-" // restic names its temporary files in the same way
	listBatch  = 1024
)

var directories = []Kind{Lock, Snapshot, Index, Pack, Key}

// Dir is a Backend in a directory. It holds no descriptor between calls, so the disk can be unmounted.
//
// The mount point of an unmounted disk looks like an empty directory. Every call therefore fails with ErrUnavailable
// unless the directory has a config file or a keys directory. Only Prepare can give it the first of these.
type Dir struct {
	path  string
	cache deviceCache
}

var _ Disk = (*Dir)(nil)

// NewDir returns the backend for a directory. It does no I/O.
func NewDir(path string) *Dir { return &Dir{path: path} }

// Prepare creates the directory, but not its parent, and the subdirectories of a repository.
func (d *Dir) Prepare() error {
	if err := os.Mkdir(d.path, dirMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return Classify(err)
	}
	root, err := os.OpenRoot(d.path)
	if err != nil {
		return Classify(err)
	}
	defer root.Close() //nolint:errcheck // read-only descriptor
	for _, kind := range directories {
		if err := MakeDirectory(root, string(kind)); err != nil {
			return Classify(err)
		}
	}
	return nil
}

// Save implements Backend.
func (d *Dir) Save(ctx context.Context, h Handle, content []byte) error {
	return d.with(ctx, func(root *os.Root) error {
		defer d.cache.noteWrite()
		name := h.Path()
		if err := MakeDirectory(root, path.Dir(name)); err != nil {
			return err
		}
		temp := TemporaryName(name)
		err := writeFile(ctx, root, temp, content)
		if err == nil {
			err = root.Rename(temp, name)
		}
		if err != nil {
			_ = root.Remove(temp) // Sweep deletes it otherwise
			return err
		}
		return SyncDirectory(root, path.Dir(name))
	})
}

// Load implements Backend.
func (d *Dir) Load(ctx context.Context, h Handle, offset int64, buf []byte) error {
	return d.with(ctx, func(root *os.Root) error {
		file, err := root.OpenFile(h.Path(), os.O_RDONLY|unix.O_NONBLOCK, 0) // a FIFO must not block
		if err != nil {
			return err
		}
		defer file.Close() //nolint:errcheck // read-only descriptor
		if err := d.cache.bypass(ctx, file); err != nil {
			return err
		}
		bypassCache(file)
		filled := readDirect(file, offset, buf)
		_, err = file.ReadAt(buf[filled:], offset+int64(filled))
		if errors.Is(err, io.EOF) {
			return fmt.Errorf("read %s: %w", h.Path(), io.ErrUnexpectedEOF)
		}
		return blameMedium(root, err)
	})
}

// blameMedium tells a bad file from a disk that has failed or was pulled out, which can read no file at all.
func blameMedium(root *os.Root, readErr error) error {
	notRegular := errors.Is(readErr, unix.EISDIR) || errors.Is(readErr, unix.ESPIPE)
	ioFailed := errors.Is(readErr, unix.EIO) || errors.Is(readErr, unix.EBADMSG)
	if notRegular || ioFailed && diskResponds(root) {
		return fmt.Errorf("%w: %w", ErrCorrupt, readErr)
	}
	return readErr
}

// diskResponds reads a byte from the disk. It prefers the reserve, because a small file may live in cached metadata.
func diskResponds(root *os.Root) bool {
	name := string(Config)
	if info, err := root.Stat(ReserveName); err == nil && info.Size() > 0 {
		name = ReserveName
	}
	file, err := root.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer file.Close()        //nolint:errcheck // read-only descriptor
	_ = dropDeviceCache(file) // best effort, like bypassCache
	bypassCache(file)
	_, err = file.Read(make([]byte, 1))
	return err == nil
}

// Size implements Backend.
func (d *Dir) Size(ctx context.Context, h Handle) (size int64, err error) {
	err = d.with(ctx, func(root *os.Root) error {
		info, err := root.Stat(h.Path())
		if err != nil {
			return err
		}
		size = info.Size()
		return nil
	})
	return size, err
}

// List implements Backend.
func (d *Dir) List(ctx context.Context, kind Kind, visit func(Info) error) error {
	var visitErr error
	err := d.with(ctx, func(root *os.Root) error {
		if known, isGiven := ctx.Value(knownSizesKey{}).(KnownSizes); isGiven {
			files, err := listKnowing(root, kind, known)
			for _, file := range files {
				if visitErr = visit(file); visitErr != nil {
					return visitErr
				}
			}
			return err
		}
		return walkKind(ctx, root, kind, func(name string, info fs.FileInfo) error {
			h := Handle{Kind: kind, Name: info.Name()}
			if kind == Config {
				h.Name = ""
			}
			if h.Path() != name || strings.Contains(h.Name, tempMarker) {
				return nil
			}
			visitErr = visit(Info{Name: h.Name, Size: info.Size()})
			return visitErr
		})
	})
	if visitErr != nil {
		return visitErr
	}
	return err
}

// Remove implements Backend.
func (d *Dir) Remove(ctx context.Context, h Handle) error {
	return d.with(ctx, func(root *os.Root) error { return removeFile(root, h.Path()) })
}

// Sweep implements Disk.
func (d *Dir) Sweep(ctx context.Context) error {
	return d.with(ctx, func(root *os.Root) error {
		for _, kind := range append([]Kind{Config}, directories...) {
			err := walkKind(ctx, root, kind, func(name string, info fs.FileInfo) error {
				if !IsTemporary(info.Name()) {
					return nil
				}
				return removeFile(root, name)
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// TemporaryName returns a new name under which a file is written before it gets its own.
func TemporaryName(name string) string { return name + tempMarker + rand.Text() }

// IsTemporary reports whether a name without a directory is the TemporaryName of a repository's file.
func IsTemporary(name string) bool {
	const idDigits = 64
	final, _, found := strings.Cut(name, tempMarker)
	isID := len(final) == idDigits && strings.Trim(final, "0123456789abcdef") == ""
	return found && (isID || final == string(Config))
}

// with opens the directory for one operation. The descriptor ties the operation to the file system that was checked.
func (d *Dir) with(ctx context.Context, operation func(*os.Root) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	root, err := d.open()
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // read-only descriptor
	return Classify(operation(root))
}

func (d *Dir) open() (*os.Root, error) {
	root, err := os.OpenRoot(d.path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return nil, fmt.Errorf("%w: the directory %s does not exist", ErrUnavailable, d.path)
	}
	if err != nil {
		return nil, Classify(err)
	}
	_, err = root.Lstat(string(Config))
	if errors.Is(err, fs.ErrNotExist) {
		_, err = root.Lstat(string(Key))
	}
	if err == nil {
		return root, nil
	}
	_ = root.Close()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s holds no vault; the disk may not be mounted", ErrUnavailable, d.path)
	}
	return nil, Classify(err)
}

// Classify adds the error of this package that applies to err.
func Classify(err error) error {
	var errno unix.Errno
	if !errors.As(err, &errno) || errors.Is(err, ErrCorrupt) {
		return err
	}
	switch errno {
	case unix.ENOSPC, unix.EDQUOT:
		return fmt.Errorf("%w: %w", ErrFull, err)
	case unix.EROFS:
		return fmt.Errorf("%w: %w", ErrReadOnly, err)
	case unix.EACCES, unix.EPERM:
		return fmt.Errorf("%w: %w", ErrDenied, err)
	case unix.EIO, unix.ENODEV, unix.ENXIO, unix.ESTALE, unix.ENOTCONN, unix.EHOSTDOWN, unix.EHOSTUNREACH, unix.ETIMEDOUT:
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	default:
		return err
	}
}

// walkKind visits the regular files in the directories of a kind. For Config these are the files at the top that start with its name.
func walkKind(ctx context.Context, root *os.Root, kind Kind, visit func(name string, info fs.FileInfo) error) error {
	top := string(kind)
	if kind == Config {
		top = "."
	}
	visitFile := func(name string, info fs.FileInfo) error {
		if !info.Mode().IsRegular() || !strings.HasPrefix(name, string(kind)) {
			return nil
		}
		return visit(name, info)
	}
	return readDirectory(ctx, root, top, func(name string, info fs.FileInfo) error {
		if kind == Pack && info.IsDir() {
			return readDirectory(ctx, root, name, visitFile)
		}
		return visitFile(name, info)
	})
}

// readDirectory visits the entries of a directory. A missing directory is empty, since copying tools drop empty ones.
func readDirectory(ctx context.Context, root *os.Root, name string, visit func(name string, info fs.FileInfo) error) error {
	dir, err := root.OpenFile(name, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // read-only descriptor
	for ctx.Err() == nil {
		infos, err := dir.Readdir(listBatch)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, info := range infos {
			if err := visit(path.Join(name, info.Name()), info); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

func writeFile(ctx context.Context, root *os.Root, name string, content []byte) error {
	file, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileMode)
	if err != nil {
		return err
	}
	err = writePaced(ctx, file, bytes.NewReader(content), int64(len(content)))
	if err == nil {
		err = file.Sync()
		bypassCache(file)
	}
	return errors.Join(err, file.Close())
}

func removeFile(root *os.Root, name string) error {
	err := root.Remove(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return SyncDirectory(root, path.Dir(name))
}

// MakeDirectory durably creates a directory and its parents.
func MakeDirectory(root *os.Root, name string) error {
	_, err := root.Stat(name)
	if name == "." || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := MakeDirectory(root, path.Dir(name)); err != nil {
		return err
	}
	if err := root.Mkdir(name, dirMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return SyncDirectory(root, path.Dir(name))
}

// SyncDirectory makes the names in a directory durable.
func SyncDirectory(root *os.Root, name string) error {
	dir, err := root.Open(name)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // read-only descriptor
	err = dir.Sync()
	if errors.Is(err, unix.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil // some network and FUSE file systems cannot sync a directory
	}
	return err
}

// bypassCache drops the cached pages of a file and turns off read-ahead. A file system may ignore the advice.
func bypassCache(file *os.File) {
	fd := int(file.Fd())
	_ = unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED)
	_ = unix.Fadvise(fd, 0, 0, unix.FADV_RANDOM)
}
