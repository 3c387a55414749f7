package btrfstest

import (
	"context"
	"hash/fnv"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/inodes"
)

// fakeTime is the modification time of every file in a Fake, in seconds.
const fakeTime = 946684800

// OpenSource mirrors [btrfs.Pool.OpenSource]. A Fake identifies files by path, so a renamed file counts as new.
func (f *Fake) OpenSource(ctx context.Context, snapshot, parent btrfs.UUID) (inodes.Source, error) {
	return call(ctx, f, OpOpenSource, func() (inodes.Source, error) {
		v := f.volumes[snapshot]
		if v == nil {
			return nil, fail("open snapshot", snapshot.String(), btrfs.ErrNotSubvolume)
		}
		if !v.readOnly {
			return nil, fail("open snapshot", snapshot.String(), btrfs.ErrNotReadOnly)
		}
		s := &fakeSource{pool: f, crashes: f.crashes, now: newInodeTable(v)}
		if old := f.volumes[parent]; old != nil && old.readOnly {
			s.old = newInodeTable(old)
		}
		return s, nil
	})
}

// inodeTable is a copy of a volume, arranged by inode number.
type inodeTable struct {
	uuid    btrfs.UUID
	files   map[uint64]fakeFile
	entries map[uint64][]inodes.Entry
}

type fakeFile struct {
	path    string
	isDir   bool
	content string
}

// numberOf derives an inode number from a path.
func numberOf(name string) uint64 {
	if name == "." {
		return inodes.Root
	}
	return inodes.Root + 1 + checksum(name)>>16
}

func checksum(text string) uint64 {
	sum := fnv.New64a()
	_, _ = sum.Write([]byte(text)) // never fails
	return sum.Sum64()
}

func newInodeTable(v *volume) inodeTable {
	t := inodeTable{
		uuid: v.uuid, files: map[uint64]fakeFile{inodes.Root: {path: ".", isDir: true}}, entries: map[uint64][]inodes.Entry{},
	}
	for _, name := range slices.Sorted(maps.Keys(v.files)) {
		isHidden := slices.ContainsFunc(v.nested, func(nested string) bool { return within(name, nested) })
		if !isHidden {
			t.add(fakeFile{path: name, content: v.files[name]})
		}
	}
	for i, name := range v.nested {
		isIndirect := slices.ContainsFunc(v.nested[:i], func(outer string) bool { return within(name, outer) })
		if !isIndirect {
			t.link(name, inodes.Stub, true)
		}
	}
	return t
}

func (t inodeTable) add(file fakeFile) {
	number := numberOf(file.path)
	if _, exists := t.files[number]; !exists {
		t.files[number] = file
		t.link(file.path, number, file.isDir)
	}
}

// link adds a directory entry, and the directories above it.
func (t inodeTable) link(name string, number uint64, isDir bool) {
	t.add(fakeFile{path: path.Dir(name), isDir: true})
	dir := numberOf(path.Dir(name))
	t.entries[dir] = append(t.entries[dir], inodes.Entry{Name: path.Base(name), Number: number, IsDir: isDir})
}

func (f fakeFile) mode() uint32 {
	if f.isDir {
		return unix.S_IFDIR | 0o755
	}
	return unix.S_IFREG | 0o644
}

// fakeSource implements [inodes.Source].
type fakeSource struct {
	pool     *Fake
	crashes  int        // of the pool when the source was opened
	now, old inodeTable // old is zero without a parent
}

func (s *fakeSource) UUIDs() (snapshot, parent [16]byte) { return s.now.uuid, s.old.uuid }

func (s *fakeSource) Close() error { return nil }

// Inode fails for an [Unreadable] file, because a Fake no longer knows its size.
func (s *fakeSource) Inode(number uint64) (inodes.Inode, error) {
	if err := s.pool.crashed(s.crashes); err != nil {
		return inodes.Inode{}, err
	}
	file, exists := s.now.files[number]
	if !exists {
		return inodes.Inode{}, fs.ErrNotExist
	}
	if file.content == Unreadable {
		return inodes.Inode{}, unix.EIO
	}
	const nanoseconds = 1e9
	return inodes.Inode{
		Number: number, Generation: 1, Mode: file.mode(), Links: 1, Size: int64(len(file.content)),
		Modified: inodes.Time{Sec: fakeTime},
		Changed:  inodes.Time{Sec: fakeTime, Nsec: int64(checksum(file.content) % nanoseconds)}, // differs as the content does
	}, nil
}

func (s *fakeSource) List(dir uint64) ([]inodes.Entry, error) {
	return slices.Clone(s.now.entries[dir]), s.pool.crashed(s.crashes)
}

type fakeReader struct{ *strings.Reader }

func (fakeReader) Close() error { return nil }
func (fakeReader) Fd() uintptr  { return inodes.NoDescriptor }

func (s *fakeSource) Open(file inodes.Inode) (inodes.File, error) {
	return fakeReader{strings.NewReader(s.now.files[file.Number].content)}, nil
}

func (s *fakeSource) Holes(context.Context, inodes.Inode) ([]inodes.Range, error) { return nil, nil }

func (s *fakeSource) Changed(context.Context) (map[uint64]bool, error) {
	if s.old.uuid.IsZero() {
		return nil, nil
	}
	changed := map[uint64]bool{}
	for number, file := range s.now.files {
		if file == s.old.files[number] && slices.Equal(s.now.entries[number], s.old.entries[number]) {
			continue
		}
		changed[inodes.Root] = true
		for name := file.path; name != "."; name = path.Dir(name) {
			changed[numberOf(name)] = true
		}
	}
	return changed, nil
}

func (s *fakeSource) Origin(file inodes.Inode, _ uint64, _ string) (inodes.Origin, error) {
	old, exists := s.old.files[file.Number]
	if !exists {
		return inodes.Origin{}, nil
	}
	return inodes.Origin{Number: file.Number, Size: int64(len(old.content)), Modified: inodes.Time{Sec: fakeTime}}, nil
}

func (s *fakeSource) Differences(_ context.Context, file inodes.Inode, old uint64) ([]inodes.Range, error) {
	const block = 4096
	before := s.old.files[old].content
	after := s.now.files[file.Number].content
	var differences []inodes.Range
	for start := 0; start < len(after); start += block {
		end := min(start+block, len(after))
		if end > len(before) || before[start:end] != after[start:end] {
			differences = inodes.Append(differences, inodes.Range{Start: int64(start), End: int64(end)})
		}
	}
	return differences, nil
}
