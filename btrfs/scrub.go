package btrfs

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"io/fs"
	"iter"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
)

// Limits that spare a failing disk, and bound the result.
const (
	maxFailedReads   = 32  // in one piece of an extent; the rest of it then counts as unreadable
	maxScrubbedPaths = 100 // of one subvolume
)

// ScrubRequest selects the work of [Pool.Scrub].
type ScrubRequest struct {
	// Subvolumes are read in this order. Neighbours should share most of their data, as consecutive snapshots do.
	// One that no longer exists is skipped.
	Subvolumes []UUID
	// Verified is a subvolume whose data the caller has just read without an error, or zero. It precedes Subvolumes.
	Verified UUID
	// Hold keeps a subvolume from being deleted while it is open. It may be nil.
	Hold func(UUID) (release func())
	// Progress is called with the size of each read, and may block to limit the rate. It may be nil.
	Progress func(bytes int64)
}

// Unreadable lists the files of one subvolume that have unreadable data.
type Unreadable struct {
	Paths []string // see [FirstName]
	More  bool     // Paths is incomplete, as when metadata is unreadable
}

// Scrub reads all data of some subvolumes from the disk, which verifies its checksums. It reads shared data once, and
// reports damage for each subvolume that has it. The result omits the intact ones. It needs CAP_SYS_ADMIN.
func (p *Pool) Scrub(ctx context.Context, r ScrubRequest) (map[UUID]Unreadable, error) {
	s := scrubber{pool: p, request: r, buffer: make([]byte, 1<<20), seed: maphash.MakeSeed(), bad: map[uint64][]fstree.ByteRange{}}
	defer func() { s.previous.close() }()
	var err error
	if !r.Verified.IsZero() {
		if s.previous, err = s.open(r.Verified); err != nil {
			return nil, err
		}
	}
	damaged := map[UUID]Unreadable{}
	for _, uuid := range r.Subvolumes {
		next, err := s.open(uuid)
		if err != nil {
			return damaged, err
		}
		if next == nil {
			continue
		}
		found, err := s.scrub(ctx, next)
		s.previous.close()
		s.previous = next
		if err != nil {
			return damaged, fmt.Errorf("read subvolume %s: %w", uuid, err)
		}
		if found.More || len(found.Paths) > 0 {
			damaged[uuid] = found
		}
	}
	return damaged, nil
}

// scrubber is the state of one Scrub. Comparing each file with that of the previous subvolume finds nearly all shared
// data without remembering it.
type scrubber struct {
	pool    *Pool
	request ScrubRequest
	buffer  []byte

	previous *scrubbed // nil before the first
	clones   extentSet // hashes of the pieces that have been read
	seed     maphash.Seed
	bad      map[uint64][]fstree.ByteRange // of the content, by the address of an extent
}

// scrubbed is an open subvolume.
type scrubbed struct {
	root    *os.File
	id      uint64
	release func()
}

// open returns nil if the subvolume is gone.
func (s *scrubber) open(uuid UUID) (*scrubbed, error) {
	sub := &scrubbed{release: func() {}}
	if s.request.Hold != nil {
		sub.release = s.request.Hold(uuid)
	}
	root, err := s.pool.OpenUUID(uuid)
	if err != nil {
		sub.release()
		if errors.Is(err, ErrNotSubvolume) || errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		}
		return nil, err
	}
	sub.root = root
	info, err := Info(root)
	if err != nil {
		sub.close()
		return nil, err
	}
	sub.id = info.ID
	return sub, nil
}

func (sub *scrubbed) close() {
	if sub != nil {
		_ = sub.root.Close() // opened for reading
		sub.release()
	}
}

// extentsByInode returns a function that looks up files in the order of their inodes. After an error it finds none.
func (sub *scrubbed) extentsByInode() (find func(inode uint64) []fstree.DataExtent, stop func()) {
	if sub == nil {
		return func(uint64) []fstree.DataExtent { return nil }, func() {}
	}
	next, stop := iter.Pull2(fstree.AllFileData(sub.root))
	file, _, hasMore := next()
	return func(inode uint64) []fstree.DataExtent {
		for hasMore && file.Inode < inode {
			file, _, hasMore = next()
		}
		if file.Inode != inode {
			return nil
		}
		return file.Extents
	}, stop
}

func (s *scrubber) scrub(ctx context.Context, sub *scrubbed) (found Unreadable, _ error) {
	known, stop := s.previous.extentsByInode()
	defer stop()
	for file, err := range fstree.AllFileData(sub.root) {
		if errors.Is(err, unix.EIO) {
			found.More = true
			return found, nil
		}
		if err != nil {
			return found, err
		}
		if ctx.Err() != nil {
			return found, context.Cause(ctx)
		}
		if err := s.readFile(ctx, sub, file.Inode, fstree.Without(file.Extents, known(file.Inode))); err != nil {
			return found, err
		}
		if len(s.bad) == 0 || !slices.ContainsFunc(file.Extents, s.isBad) {
			continue
		}
		path, err := FirstName(sub.root, file.Inode)
		if err != nil || len(found.Paths) == maxScrubbedPaths {
			found.More = true
			continue
		}
		found.Paths = append(found.Paths, path)
	}
	return found, nil
}

func (s *scrubber) isBad(e fstree.DataExtent) bool {
	address, content := e.Source()
	return slices.ContainsFunc(s.bad[address], func(bad fstree.ByteRange) bool { return bad.Start < content.End && content.Start < bad.End })
}

func (s *scrubber) isRead(piece fstree.DataExtent) bool {
	address, content := piece.Source()
	return s.clones.add(maphash.Comparable(s.seed, [3]uint64{address, content.Start, content.End}) | 1)
}

func (s *scrubber) readFile(ctx context.Context, sub *scrubbed, inode uint64, pieces []fstree.DataExtent) error {
	if len(pieces) == 0 {
		return nil
	}
	fd, err := fstree.OpenInode(sub.root, sub.id, inode, 0, unix.O_RDONLY)
	if errors.Is(err, unix.ENOENT) { // an unlinked file
		return nil
	}
	if err != nil {
		return fmt.Errorf("open inode %d: %w", inode, err)
	}
	file := os.NewFile(uintptr(fd), fmt.Sprint("inode ", inode))
	defer file.Close() //nolint:errcheck // opened for reading
	// Cached pages would hide damage, and reading ahead would repeat shared data.
	_ = unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED)
	_ = unix.Fadvise(fd, 0, 0, unix.FADV_RANDOM)
	for _, piece := range pieces {
		if s.isRead(piece) {
			continue
		}
		if err := s.readPiece(ctx, file, piece); err != nil {
			return err
		}
		_ = unix.Fadvise(fd, int64(piece.Start), int64(piece.End-piece.Start), unix.FADV_DONTNEED) // only a hint
	}
	return nil
}

func (s *scrubber) readPiece(ctx context.Context, file *os.File, piece fstree.DataExtent) error {
	page := uint64(os.Getpagesize())
	for at, failures := piece.Start, 0; at < piece.End; {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		n, err := file.ReadAt(s.buffer[:min(uint64(len(s.buffer)), piece.End-at)], int64(at))
		at += uint64(n)
		if s.request.Progress != nil {
			s.request.Progress(int64(n))
		}
		switch {
		case errors.Is(err, io.EOF): // the last extent ends after the file
			return nil
		case errors.Is(err, unix.EIO):
			failures++
			failed := piece
			failed.Start = at
			if failures < maxFailedReads {
				failed.End = min(at+page, piece.End)
			}
			address, content := failed.Source()
			s.bad[address] = append(s.bad[address], content)
			at = failed.End
		case err != nil:
			return err
		}
	}
	return nil
}
