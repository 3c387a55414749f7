package btrfstest

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
)

// PrivateData mirrors [btrfs.Pool.PrivateData].
func (f *Fake) PrivateData(context.Context) (btrfs.PrivateData, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var data btrfs.PrivateData
	add := func(id uint64, at string) {
		data.Subvolumes = append(data.Subvolumes, btrfs.PrivateSubvolume{ID: id, Path: strings.TrimPrefix(at, btrfs.DirName+"/")})
	}
	for _, s := range f.sources {
		add(s.ID, s.Path())
	}
	for _, r := range f.replicas {
		for _, s := range r.snapshots {
			add(s.ID, path.Join(r.path, s.Dir, "data"))
		}
	}
	data.Exists = len(data.Subvolumes)+len(f.meta)+len(f.incoming) > 0
	return data, nil
}

// ErasePrivateData mirrors [btrfs.Pool.ErasePrivateData]. It is subject to the faults of OpDelete.
func (f *Fake) ErasePrivateData(ctx context.Context) error {
	_, err := call(ctx, f, OpDelete, func() (struct{}, error) {
		f.transaction++
		shares := slices.Collect(maps.Values(f.shares))
		maps.DeleteFunc(f.volumes, func(_ btrfs.UUID, v *volume) bool { return !slices.Contains(shares, v) })
		f.sources = nil
		f.replicas = nil
		f.assemblies = nil
		clear(f.incoming)
		clear(f.meta)
		return struct{}{}, nil
	})
	return err
}
