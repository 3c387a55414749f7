package btrfstest

import (
	"io/fs"
	"maps"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// This file has the operations on a Fake that an owner would do with btrfs
// tools. Paths are relative to the pool, and injected faults do not apply.

// Unreadable stands for the content of a file that has a checksum error.
const Unreadable = "\x00unreadable"

// Dumped is a share or snapshot with its files.
type Dumped struct {
	btrfs.Subvolume
	Path  string
	Files map[string]string

	Tasks     []string   // of a source snapshot: the tasks that hold it
	Replica   string     // of a received snapshot: SHARE@SOURCE, according to its sidecar
	ShareUUID btrfs.UUID // of a received snapshot, according to its sidecar

	Committed  time.Time // likewise
	IsInserted bool      // likewise; see receive.Subject.Before
}

// Dump returns all shares, source snapshots and committed snapshots in no particular order.
func (f *Fake) Dump() ([]Dumped, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var list []Dumped
	add := func(v *volume, d Dumped) {
		d.Subvolume, d.Files = v.describe(), maps.Clone(v.files)
		list = append(list, d)
	}
	for name, v := range f.shares {
		if v.id != topID || f.isListed(v) {
			add(v, Dumped{Path: name})
		}
	}
	for _, s := range f.sources {
		add(f.volumes[s.UUID], Dumped{Path: s.Path(), Tasks: slices.Clone(s.Tasks)})
	}
	for _, r := range f.replicas {
		for _, s := range r.snapshots {
			add(f.volumes[s.UUID], Dumped{
				Path: path.Join(r.path, s.Dir, "data"), Replica: s.Share + "@" + s.SourceName, ShareUUID: s.ShareUUID,
				Committed: s.Received, IsInserted: !s.Before.IsZero(),
			})
		}
	}
	return list, nil
}

// edit calls do with the lock held and the subvolume at a path.
func (f *Fake) edit(op, at string, do func(*volume) error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	v := f.at(at)
	if v == nil {
		return fail(op, at, fs.ErrNotExist)
	}
	f.transaction++
	return fail(op, at, do(v))
}

// CloneSubvolume creates a share as a writable snapshot of a subvolume.
func (f *Fake) CloneSubvolume(at, share string) error {
	return f.edit("snapshot", at, func(v *volume) error {
		_, err := f.restore(receive.Received{UUID: v.uuid}, share)
		return err
	})
}

// DeleteSubvolume deletes a share or snapshot.
func (f *Fake) DeleteSubvolume(at string) error {
	return f.edit("delete", at, func(v *volume) error {
		delete(f.volumes, v.uuid)
		delete(f.shares, at)
		f.touchOuter(at)
		f.sources = slices.DeleteFunc(f.sources, func(s *btrfs.Snapshot) bool { return s.UUID == v.uuid })
		for _, r := range f.replicas {
			r.snapshots = slices.DeleteFunc(r.snapshots, func(s receive.Received) bool { return s.UUID == v.uuid })
		}
		f.replicas = slices.DeleteFunc(f.replicas, func(r *replica) bool { return len(r.snapshots) == 0 })
		return nil
	})
}

// MakeWritable clears the read-only flag of a received snapshot.
func (f *Fake) MakeWritable(at string) error {
	return f.edit("set read-only flag", at, func(v *volume) error {
		if !f.tamper(func(s *receive.Received) bool { return s.UUID == v.uuid }) {
			return fs.ErrInvalid
		}
		return nil
	})
}

// CorruptFile makes a file of a subvolume Unreadable without changing its
// generation. Later snapshots inherit the damage, and sending the file fails with EIO.
func (f *Fake) CorruptFile(at, name string) error {
	return f.edit("corrupt", at, func(v *volume) error {
		if _, exists := v.files[name]; !exists {
			return fs.ErrNotExist
		}
		v.files[name] = Unreadable
		return nil
	})
}

// SetFull leaves the pool without free space, as if other data filled it, or gives it the size of a new one.
func (f *Fake) SetFull(full bool) error {
	if full {
		f.Resize(1)
	} else {
		f.Resize(fakeSize)
	}
	return nil
}
