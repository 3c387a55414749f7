package btrfstest

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
	"btrmesh/internal/scramble"
)

// fakeOwner is the user ID of every file of a [Fake].
const fakeOwner = 1000

// CountLosses mirrors [btrfs.Pool.CountLosses]. It always matches files by path, and user 1000 owns them all.
func (f *Fake) CountLosses(ctx context.Context, r btrfs.LossRequest) (losses btrfs.Losses, err error) {
	before, after, err := f.compared(r.CountRequest)
	if err != nil {
		return btrfs.Losses{}, err
	}
	losses.Changes = countChanges(before, after)
	before = before.watchedBy(r)
	for name, content := range before {
		if now, exists := after[name]; !exists || now != content {
			losses.Lost++
		}
		if _, exists := after[name]; !exists && r.ListsGone {
			losses.Gone = append(losses.Gone, before.refOf(name))
		}
	}
	if r.SampleBytes > 0 && losses.Lost >= r.SampleFrom {
		losses.Sample, err = sampleOf(before, after.watchedBy(r)).Examine(ctx, before, after, r.SampleBytes)
	}
	return losses, err
}

// refOf derives an inode number from the path. All files have the same time.
func (f files) refOf(name string) btrfs.FileRef {
	return btrfs.FileRef{Size: int64(len(f[name])), Inode: xxhash.Sum64String(name)}
}

// NewFiles mirrors [btrfs.Pool.NewFiles]. A file is new if its path is.
func (f *Fake) NewFiles(_ context.Context, r btrfs.NewFilesRequest) (found []btrfs.FileRef, _ error) {
	before, after, err := f.compared(btrfs.CountRequest{Before: r.Since, After: r.In})
	for _, name := range slices.Sorted(maps.Keys(after.watchedBy(btrfs.LossRequest{Ignored: r.Ignored}))) {
		if _, existed := before[name]; !existed && r.Looks[after.refOf(name).FileLook] {
			found = append(found, after.refOf(name))
		}
	}
	return found, err
}

// ReadBlock mirrors [btrfs.Pool.ReadBlock].
func (f *Fake) ReadBlock(subvolume btrfs.UUID, file btrfs.FileRef, offset int64, size int) ([]byte, error) {
	all, err := f.FilesOf(subvolume)
	if err != nil {
		return nil, err
	}
	for name, content := range all {
		if files(all).refOf(name) == file {
			rest := content[min(int(offset), len(content)):]
			return []byte(rest[:min(size, len(rest))]), nil
		}
	}
	return nil, fs.ErrNotExist
}

func (f files) watchedBy(r btrfs.LossRequest) files {
	isCache := func(dir string) bool {
		return strings.HasPrefix(f[path.Join(dir, ignore.CacheTag)], ignore.CacheSignature)
	}
	watched := maps.Clone(f)
	maps.DeleteFunc(watched, func(name, _ string) bool { return !r.Watches(name, isCache) })
	return watched
}

func sampleOf(before, after files) *scramble.Sample {
	sample := scramble.NewSample()
	deleted, added := map[string][]scramble.File{}, map[string][]scramble.File{}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		now := after.describe(name)
		switch old, existed := before[name]; {
		case !existed:
			added[now.Folder] = append(added[now.Folder], now)
		case old != after[name]:
			sample.Rewritten(before.describe(name), now, now.Size)
		}
	}
	for name := range before {
		if _, exists := after[name]; !exists {
			old := before.describe(name)
			deleted[old.Folder] = append(deleted[old.Folder], old)
		}
	}
	for _, folder := range slices.Sorted(maps.Keys(deleted)) {
		sample.Unlinked(deleted[folder], added[folder])
	}
	return sample
}

func (f files) describe(name string) scramble.File {
	folder, base := path.Split(name)
	return scramble.File{Folder: strings.TrimSuffix(folder, "/"), Name: base, Size: int64(len(f[name])), Owner: fakeOwner}
}

// ReadHead implements [scramble.Reader].
func (f files) ReadHead(file scramble.File, head []byte) error {
	copy(head, f[file.Path()])
	return nil
}
