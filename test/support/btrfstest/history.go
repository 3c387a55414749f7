package btrfstest

import (
	"bytes"
	"context"
	"io/fs"
	"maps"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// CountChanges mirrors [btrfs.Pool.CountChanges]. It always matches files by path.
func (f *Fake) CountChanges(_ context.Context, r btrfs.CountRequest) (btrfs.Changes, error) {
	if r.Before.IsZero() {
		if err := f.faults.next(OpCountAll).early(); err != nil {
			return btrfs.Changes{}, err
		}
	}
	before, after, err := f.compared(r)
	return countChanges(before, after), err
}

func countChanges(before, after files) (c btrfs.Changes) {
	for name, content := range after {
		switch old, existed := before[name]; {
		case !existed:
			c.Added++
		case old != content:
			c.Modified++
		default:
			continue
		}
		c.Bytes += int64(len(content))
	}
	c.Deleted = int64(len(before)-len(after)) + c.Added
	return c
}

// compared returns the two sides of a comparison.
func (f *Fake) compared(r btrfs.CountRequest) (before, after files, err error) {
	after, err = f.FilesOf(r.After)
	if err == nil && !r.Before.IsZero() {
		before, err = f.FilesOf(r.Before)
	}
	before = before.below(r.Folder)
	maps.DeleteFunc(before, func(name, _ string) bool { return r.Moved.Contains(name) })
	return before, after, err
}

// below returns a copy of the files in a folder, by their paths in it. "" is the top.
func (f files) below(folder string) files {
	inside := files{}
	for name, content := range f {
		if rel, isInside := strings.CutPrefix(name, folder+"/"); isInside || folder == "" {
			inside[rel] = content
		}
	}
	return inside
}

// ReadNote mirrors [receive.Target.ReadNote].
func (f *Fake) ReadNote(_ receive.Replica, snap receive.Received, name string) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if v := f.volumes[snap.UUID]; v != nil {
		return bytes.Clone(v.notes[name]), nil
	}
	return nil, nil
}

// WriteNote mirrors [receive.Target.WriteNote].
func (f *Fake) WriteNote(_ receive.Replica, snap receive.Received, name string, content []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	v := f.volumes[snap.UUID]
	if v == nil {
		return fs.ErrNotExist
	}
	if v.notes == nil {
		v.notes = map[string][]byte{}
	}
	v.notes[name] = bytes.Clone(content)
	return nil
}
