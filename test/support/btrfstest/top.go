package btrfstest

import (
	"context"
	"crypto/sha256"
	"maps"
	"slices"

	"btrmesh/btrfs"
)

// topID is the ID of a file system's top level.
const topID = 5

// shareCalled returns the subvolume of a share, or nil. The top appears at its first use, and takes no UUID from the seeded
// sequence. The caller must hold f.mu.
func (f *Fake) shareCalled(name string) *volume {
	if name == btrfs.TopName && f.shares[name] == nil {
		sum := sha256.Sum256(f.uuid[:])
		top := &volume{id: topID, uuid: btrfs.UUID(sum[:16]), generation: 1, files: files{}}
		f.shares[name] = top
		f.volumes[top.uuid] = top
	}
	return f.shares[name]
}

// isListed reports whether [Fake.Shares] has a subvolume. The caller must hold f.mu.
func (f *Fake) isListed(v *volume) bool {
	if v.id != topID {
		return !v.frozen
	}
	return len(v.files) > 0 || slices.ContainsFunc(f.sources, func(s *btrfs.Snapshot) bool { return s.ShareUUID == v.uuid })
}

// Unlisted mirrors [btrfs.Pool.Unlisted]. In a Fake, only a read-only subvolume outside the shares is unlisted.
func (f *Fake) Unlisted(context.Context) (found []btrfs.Unlisted, _ error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(f.shares)) {
		v := f.shares[name]
		isPart := slices.ContainsFunc(slices.Collect(maps.Keys(f.shares)), func(outer string) bool {
			return within(name, outer) && !f.shares[outer].frozen
		})
		if v.frozen && v.parent.IsZero() && !isPart {
			found = append(found, btrfs.Unlisted{Name: name, UUID: v.uuid, ReadOnly: true})
		}
	}
	return found, nil
}

// NewerFiles mirrors [btrfs.Pool.NewerFiles], but knows only whether a file was written.
func (f *Fake) NewerFiles(_ context.Context, share btrfs.Share, than btrfs.Subvolume) (uint64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	v, err := f.share("look for changes in", share)
	if err != nil || v.written <= than.OTransID {
		return 0, err
	}
	return v.written, nil
}
