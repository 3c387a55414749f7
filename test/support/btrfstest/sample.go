package btrfstest

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/scramble"
)

// fakeOwner is the user ID of every file of a [Fake].
const fakeOwner = 1000

// SampleChanges mirrors [btrfs.Pool.SampleChanges]. It always matches files by path, and user 1000 owns them all.
func (f *Fake) SampleChanges(ctx context.Context, r btrfs.CountRequest, maxBytes int64) (scramble.Finding, error) {
	before, after, err := f.compared(r)
	if err != nil {
		return scramble.Finding{}, err
	}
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
	return sample.Examine(ctx, before, after, maxBytes)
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
