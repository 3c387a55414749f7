package btrfstest

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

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
	}
	if r.SampleBytes > 0 && losses.Lost >= r.SampleFrom {
		losses.Sample, err = sampleOf(before, after.watchedBy(r)).Examine(ctx, before, after, r.SampleBytes)
	}
	return losses, err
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
