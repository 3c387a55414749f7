package btrfstest

import (
	"bytes"
	"context"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// ReadMeta mirrors [btrfs.Pool.ReadMeta].
func (f *Fake) ReadMeta(name string) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return bytes.Clone(f.meta[name]), nil
}

// WriteMeta mirrors [btrfs.Pool.WriteMeta].
func (f *Fake) WriteMeta(name string, content []byte) error { return f.writeMeta(name, content, true) }

func (f *Fake) writeMeta(name string, content []byte, needsDataSpace bool) error {
	if err := f.faults.next(OpWriteMeta).early(); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if needsDataSpace && f.free() == 0 {
		return fail("write", name, unix.ENOSPC)
	}
	if f.meta == nil {
		f.meta = map[string][]byte{}
	}
	f.meta[name] = bytes.Clone(content)
	f.metaWritten[name] = f.transaction
	return nil
}

// MountedSubvolumes mirrors [btrfs.Pool.MountedSubvolumes]. The subvolumes of a Fake cannot be mounted.
func (f *Fake) MountedSubvolumes() (map[uint64]bool, error) { return map[uint64]bool{}, nil }

// InodeFlags mirrors [btrfs.Pool.InodeFlags]. The files of a Fake have none.
func (f *Fake) InodeFlags(context.Context, btrfs.Snapshot, uint64) (btrfs.InodeFlags, error) {
	return 0, nil
}

// RemoveMeta mirrors [btrfs.Pool.RemoveMeta].
func (f *Fake) RemoveMeta(name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.meta, name)
	return nil
}

// recordPrefix starts the keys of Fake.meta that are records.
const recordPrefix = "records/"

// RecordNames mirrors [btrfs.Pool.RecordNames].
func (f *Fake) RecordNames() ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var names []string
	for key := range f.meta {
		if name, isRecord := strings.CutPrefix(key, recordPrefix); isRecord {
			names = append(names, name)
		}
	}
	return names, nil
}

// ReadRecord mirrors [btrfs.Pool.ReadRecord].
func (f *Fake) ReadRecord(name string) ([]byte, error) { return f.ReadMeta(recordPrefix + name) }

// WriteRecord mirrors [btrfs.Pool.WriteRecord]. It is subject to the faults of OpWriteMeta.
func (f *Fake) WriteRecord(name string, content []byte, _ bool) error {
	return f.writeMeta(recordPrefix+name, content, false)
}

// RemoveRecord mirrors [btrfs.Pool.RemoveRecord].
func (f *Fake) RemoveRecord(name string, _ bool) error { return f.RemoveMeta(recordPrefix + name) }

// RecordWritten mirrors [btrfs.Pool.RecordWritten].
func (f *Fake) RecordWritten(name string) (btrfs.Subvolume, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return btrfs.Subvolume{OTransID: f.metaWritten[recordPrefix+name]}, nil
}
