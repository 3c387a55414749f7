package digest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// PieceSize is the unit, in bytes, in which damage is located and repaired.
const PieceSize = piece

// Piece is the part of a file that starts at a multiple of PieceSize.
type Piece struct {
	Offset  int64
	Data    []byte // valid until the next read; empty if Damaged or beyond the end
	Damaged bool
}

// Sum returns the hash of the data.
func (p Piece) Sum() uint64 { return xxhash.Sum64(p.Data) }

// File reads the pieces of a regular file from the disk. It is not safe for concurrent use.
type File struct {
	file *os.File
	stat unix.Stat_t
	buf  []byte
}

// ErrNotRegular means that a path does not lead to a regular file.
var ErrNotRegular = errors.New("not a regular file")

// OpenFile opens a regular file in a read-only subvolume. It follows no symbolic link.
func OpenFile(root *os.File, path string) (*File, error) {
	f := new(File)
	probe, err := btrfs.OpenBeneath(root, path, unix.O_PATH|unix.O_NOFOLLOW)
	if err == nil {
		err = errors.Join(unix.Fstat(int(probe.Fd()), &f.stat), probe.Close())
	}
	absent := errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP)
	if err != nil && !absent {
		return nil, err
	}
	if f.stat.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil, fmt.Errorf("open %q: %w", path, ErrNotRegular)
	}
	if f.file, err = btrfs.OpenBeneath(root, path, unix.O_RDONLY|unix.O_NOFOLLOW); err != nil {
		return nil, err
	}
	// Cached pages would hide damage, and read-ahead could spread an error to intact pieces.
	fd := int(f.file.Fd())
	if err := errors.Join(unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED), unix.Fadvise(fd, 0, 0, unix.FADV_RANDOM)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	f.buf = make([]byte, PieceSize)
	return f, nil
}

// Close closes the file.
func (f *File) Close() error { return f.file.Close() }

// Inode returns the inode number of the file.
func (f *File) Inode() uint64 { return f.stat.Ino }

// Piece reads one piece. A disk fault is not an error.
func (f *File) Piece(offset int64) (Piece, error) {
	n, err := f.file.ReadAt(f.buf, offset)
	_ = unix.Fadvise(int(f.file.Fd()), offset, PieceSize, unix.FADV_DONTNEED) // only saves memory
	switch {
	case isDamage(err):
		return Piece{Offset: offset, Damaged: true}, nil
	case err != nil && !errors.Is(err, io.EOF):
		return Piece{}, err
	}
	return Piece{Offset: offset, Data: f.buf[:n]}, nil
}

// Pieces yields the pieces that are not holes. It stops after an error.
func (f *File) Pieces(ctx context.Context) iter.Seq2[Piece, error] {
	return func(yield func(Piece, error) bool) {
		for offset, err := range dataPieces(f.file, f.stat.Size, f.stat.Blocks*statBlockSize) {
			var p Piece
			if err = errors.Join(err, context.Cause(ctx)); err == nil {
				p, err = f.Piece(offset)
			}
			if !yield(p, err) || err != nil {
				return
			}
		}
	}
}
