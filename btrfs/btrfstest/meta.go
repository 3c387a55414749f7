package btrfstest

import (
	"bytes"
	"context"

	"btrmesh/btrfs"
)

// ReadMeta mirrors [btrfs.Pool.ReadMeta].
func (f *Fake) ReadMeta(name string) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return bytes.Clone(f.meta[name]), nil
}

// WriteMeta mirrors [btrfs.Pool.WriteMeta].
func (f *Fake) WriteMeta(name string, content []byte) error {
	if err := f.faults.next(OpWriteMeta).early(); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.meta == nil {
		f.meta = map[string][]byte{}
	}
	f.meta[name] = bytes.Clone(content)
	return nil
}

// MountedSubvolumes mirrors [btrfs.Pool.MountedSubvolumes]. The subvolumes of a Fake cannot be mounted.
func (f *Fake) MountedSubvolumes() (map[uint64]bool, error) { return map[uint64]bool{}, nil }

// InodeFlags mirrors [btrfs.Pool.InodeFlags]. The files of a Fake have none.
func (f *Fake) InodeFlags(context.Context, btrfs.Snapshot, uint64) (btrfs.InodeFlags, error) {
	return 0, nil
}
