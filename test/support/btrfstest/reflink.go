package btrfstest

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Reflinks records which file blocks of a subvolume share a location on disk. The zero value has no
// files. It is immutable and safe for concurrent use.
type Reflinks struct {
	locations map[fileBlock]location
	inline    map[string]struct{} // files whose first block is an inline extent
}

func newReflinks() Reflinks {
	return Reflinks{locations: map[fileBlock]location{}, inline: map[string]struct{}{}}
}

// fileBlock identifies a 4096-byte block by its file's first path and its index.
type fileBlock struct {
	path  string
	index uint64
}

// location identifies a stored block by its extent's disk address and its offset in the
// uncompressed extent.
type location struct{ extent, offset uint64 }

// ReadReflinks reads the location of every data block of the regular files in the subvolume dir.
// Unlike FIEMAP, it resolves offsets within compressed extents. It omits holes, preallocated
// extents, blocks past the end of a file and dirty data, so sync first. It needs root.
func ReadReflinks(dir string) (Reflinks, error) {
	files, err := firstPaths(dir)
	if err != nil {
		return Reflinks{}, fmt.Errorf("read reflinks: %w", err)
	}
	root, err := os.Open(dir)
	if err != nil {
		return Reflinks{}, fmt.Errorf("read reflinks: %w", err)
	}
	defer root.Close() //nolint:errcheck // opened for reading
	r := newReflinks()
	for item, err := range fileExtents(root) {
		if err != nil {
			return Reflinks{}, fmt.Errorf("read reflinks %s: %w", dir, err)
		}
		if file, found := files[item.inode]; found {
			r.add(file, item)
		}
	}
	return r, nil
}

// sizedFile holds a regular file's first path and its size in bytes.
type sizedFile struct {
	path string
	size uint64
}

// firstPaths returns the regular files below dir, keyed by inode number.
func firstPaths(dir string) (map[uint64]sizedFile, error) {
	files := map[uint64]sizedFile{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		var st unix.Stat_t
		if err := unix.Lstat(path, &st); err != nil {
			return pathError("lstat", path, err)
		}
		if _, found := files[st.Ino]; !found {
			files[st.Ino] = sizedFile{strings.TrimPrefix(path, dir), uint64(st.Size)}
		}
		return nil
	})
	return files, err
}

func (r Reflinks) add(f sizedFile, e fileExtent) {
	if e.inline {
		r.inline[f.path] = struct{}{}
	}
	for at := uint64(0); at < e.length && e.logical+at < f.size; at += blockSize {
		r.locations[fileBlock{f.path, (e.logical + at) / blockSize}] = location{e.disk, e.offset + at}
	}
}

// shared returns the groups of blocks that share a location.
func (r Reflinks) shared() map[location][]fileBlock {
	at := map[location][]fileBlock{}
	for block, location := range r.locations {
		at[location] = append(at[location], block)
	}
	for location, blocks := range at {
		if len(blocks) < 2 {
			delete(at, location)
		}
	}
	return at
}

// Shared returns the number of bytes saved by sharing blocks.
func (r Reflinks) Shared() int64 {
	var n int64
	for _, blocks := range r.shared() {
		n += int64(len(blocks)-1) * blockSize
	}
	return n
}

// Unshare reports the blocks that are shared in r but not in o, a copy of the same files. The
// report has a sorted line for each of up to 20 files and a count of the rest. It is empty if o
// preserves all sharing.
func (r Reflinks) Unshare(o Reflinks) string {
	lost := map[string]int{} // blocks by file
	for _, blocks := range r.shared() {
		o.countUnshared(blocks, lost)
	}
	return lostText(lost)
}

func lostText(lost map[string]int) string {
	var lines []string
	for path, n := range lost {
		lines = append(lines, fmt.Sprintf("%q: %d blocks\n", path, n))
	}
	slices.Sort(lines)
	if more := len(lines) - diffLines; more > 0 {
		lines = append(lines[:diffLines], fmt.Sprintf("(%d more)\n", more))
	}
	return strings.Join(lines, "")
}

// countUnshared counts in lost, per file, the blocks that do not share the first block's location
// in r.
func (r Reflinks) countUnshared(blocks []fileBlock, lost map[string]int) {
	slices.SortFunc(blocks, fileBlock.compare)
	for _, b := range blocks[1:] {
		if at, found := r.locations[b]; !found || at != r.locations[blocks[0]] {
			lost[b.path]++
		}
	}
}

func (b fileBlock) compare(o fileBlock) int {
	return cmp.Or(cmp.Compare(b.path, o.path), cmp.Compare(b.index, o.index))
}
