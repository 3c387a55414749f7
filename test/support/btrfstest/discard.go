package btrfstest

import (
	"context"
	"slices"
	"strings"

	"btrmesh/btrfs"
)

// Inside lists the subvolumes that lie directly in a share, like [btrfs.Pool.Inside].
func (f *Fake) Inside(_ context.Context, share btrfs.Share) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all []string
	for name := range f.shares {
		if inner, isInside := strings.CutPrefix(name, share.Name+"/"); isInside {
			all = append(all, inner)
		}
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Clone(all), func(inner string) bool {
		return slices.ContainsFunc(all, func(outer string) bool { return strings.HasPrefix(inner, outer+"/") })
	}), nil
}

// DiscardShare deletes a share with the subvolumes in it, like the method of a real target.
func (f *Fake) DiscardShare(_ context.Context, tree []btrfs.Share) error {
	for _, subvolume := range slices.Backward(tree) {
		if err := f.DeleteSubvolume(subvolume.Name); err != nil {
			return err
		}
	}
	return nil
}
