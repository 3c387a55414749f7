package backup

import (
	"context"
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/internal/ignore"
)

// sieve applies a filter to the directories of a snapshot.
type sieve struct {
	filter ignore.Filter
	source Source
}

// siftedDir is a directory with the entries that a copy keeps.
type siftedDir struct {
	entries []inodes.Entry // in the order of a tree blob
	cursor  ignore.Cursor
	isCache bool
}

func (d siftedDir) cursorAt(name string) ignore.Cursor { return d.cursor.StepInCache(name, d.isCache) }

// list reads a directory. Of its ignored entries, it keeps the stubs of nested subvolumes and the directories that
// leadsToPart accepts.
func (s sieve) list(ctx context.Context, number uint64, at string, c ignore.Cursor, leadsToPart func(name string) bool) (siftedDir, error) {
	entries, err := listSorted(s.source, number, at)
	if err != nil || s.filter.IsZero() {
		return siftedDir{entries: entries}, err
	}
	dir := siftedDir{cursor: c}
	dir.isCache, err = s.isCache(ctx, at, entries)
	if err != nil {
		return siftedDir{}, err
	}
	dir.entries = slices.DeleteFunc(entries, func(e inodes.Entry) bool {
		isNeeded := e.Number == inodes.Stub || (e.IsDir && leadsToPart(e.Name))
		return !isNeeded && dir.cursorAt(e.Name).IsIgnored()
	})
	return dir, nil
}

// isCache reports whether the filter leaves out caches, and a directory has a valid tag.
func (s sieve) isCache(ctx context.Context, at string, entries []inodes.Entry) (bool, error) {
	i := slices.IndexFunc(entries, func(e inodes.Entry) bool { return e.Name == ignore.CacheTag && !e.IsDir })
	if i < 0 || !s.filter.HonoursTagIn(at) {
		return false, nil
	}
	name := path.Join(at, ignore.CacheTag)
	tag, err := s.source.Inode(entries[i].Number)
	if err != nil {
		return false, readError(s.source, name, 0, err)
	}
	signature := inodes.Range{End: int64(len(ignore.CacheSignature))}
	if node := nodeOf(tag, ignore.CacheTag); !node.IsRegular() || tag.Size < signature.End {
		return false, nil
	}
	file, err := s.source.Open(tag)
	if err != nil {
		return false, readError(s.source, name, 0, err)
	}
	defer file.Close() //nolint:errcheck // opened for reading
	reader := &fileReader{source: s.source, path: name, inode: tag, open: func() (inodes.File, error) { return file, nil }}
	start := make([]byte, signature.Len())
	err = reader.readAt(ctx, start, 0)
	return string(start) == ignore.CacheSignature, err
}

// remainder finds out whether the filter leaves any file. It stops at the first one.
func (s sieve) remainder(ctx context.Context) (ignore.Remainder, error) {
	if s.filter.IsZero() {
		return ignore.SomeFiles, nil
	}
	keepsFile, err := s.keepsFileIn(ctx, inodes.Root, ".", s.filter.Top())
	if err != nil || keepsFile {
		return ignore.SomeFiles, err
	}
	hasFile, err := sieve{source: s.source}.keepsFileIn(ctx, inodes.Root, ".", ignore.Cursor{})
	if err != nil || hasFile {
		return ignore.AllIgnored, err
	}
	return ignore.NoFiles, nil
}

// keepsFileIn reports whether a copy has a file in or below a directory. The tag of a cache does not count.
func (s sieve) keepsFileIn(ctx context.Context, number uint64, at string, c ignore.Cursor) (bool, error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	dir, err := s.list(ctx, number, at, c, func(string) bool { return false })
	if err != nil || dir.isCache {
		return false, err
	}
	entries := slices.DeleteFunc(dir.entries, func(e inodes.Entry) bool { return e.Number == inodes.Stub })
	if slices.ContainsFunc(entries, func(e inodes.Entry) bool { return !e.IsDir }) {
		return true, nil
	}
	for _, e := range entries {
		found, err := s.keepsFileIn(ctx, e.Number, path.Join(at, e.Name), dir.cursorAt(e.Name))
		if err != nil || found {
			return found, err
		}
	}
	return false, nil
}

// dirsAbove returns the directories that lead to some paths.
func dirsAbove(paths []string) map[string]bool {
	dirs := map[string]bool{}
	for _, name := range paths {
		for dir := path.Dir(name); !dirs[dir]; dir = path.Dir(dir) {
			dirs[dir] = true
		}
	}
	return dirs
}

// sifting is the state of the filter at a path of a run.
type sifting struct {
	cursor ignore.Cursor
	isNew  bool // the filter may decide otherwise below than it did in the parent snapshot, even for unchanged inodes
}

// siftsAnew reports whether a directory has been renamed, or may have become or ceased to be a cache.
func (s sieve) siftsAnew(at string, old oldDir, now siftedDir) bool {
	_, hadTag := old.find(ignore.CacheTag)
	isRenamed := !s.filter.IsZero() && at != old.path
	return isRenamed || now.isCache || (hadTag && s.filter.HonoursTagIn(at))
}
