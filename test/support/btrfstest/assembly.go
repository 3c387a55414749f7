package btrfstest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/wallclock"
)

// assembly implements [receive.Assembly]. Add and Publish each count as one OpRestore.
type assembly struct {
	fake    *Fake
	crashes int
	volumes map[string]*volume // by path
	dirs    []string
}

// Assemble mirrors [receive.Target.Assemble].
func (f *Fake) Assemble() (receive.Assembly, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	a := &assembly{fake: f, crashes: f.crashes, volumes: map[string]*volume{}}
	f.assemblies = append(f.assemblies, a)
	return a, nil
}

func (a *assembly) Add(ctx context.Context, snap receive.Received, at string) (btrfs.UUID, error) {
	return call(ctx, a.fake, OpRestore, func() (btrfs.UUID, error) {
		from := a.fake.volumes[snap.UUID]
		if from == nil {
			return btrfs.UUID{}, fmt.Errorf("restore %s: %w", snap.Dir, btrfs.ErrNotSubvolume)
		}
		return a.add(at, &volume{parent: from.uuid, files: maps.Clone(from.files)})
	})
}

func (a *assembly) AddEmpty(at string) (btrfs.UUID, error) {
	a.fake.mu.Lock()
	defer a.fake.mu.Unlock()
	return a.add(at, &volume{files: files{}})
}

func (a *assembly) add(at string, v *volume) (btrfs.UUID, error) {
	switch {
	case a.crashes != a.fake.crashes:
		return btrfs.UUID{}, ErrCrashed
	case a.volumes[at] != nil:
		return btrfs.UUID{}, fs.ErrExist
	}
	a.volumes[at] = a.fake.add(v)
	return v.uuid, nil
}

// AddDir fails if a file is at the path. The directory lasts only until Publish, because a Fake has no empty ones.
func (a *assembly) AddDir(at string) error {
	a.fake.mu.Lock()
	defer a.fake.mu.Unlock()
	for dir, v := range a.volumes {
		for name := range v.files {
			if path.Join(dir, name) == at {
				return syscall.ENOTDIR
			}
		}
	}
	a.dirs = append(a.dirs, at)
	return nil
}

// IsPlaceholder knows only the directories of AddDir.
func (a *assembly) IsPlaceholder(at string) (bool, error) {
	return slices.Contains(a.dirs, at) && a.volumes[at] == nil, nil
}

func (a *assembly) Open(string) (*os.File, error) { return nil, errors.ErrUnsupported }

func (a *assembly) Remove(name string) error {
	a.fake.mu.Lock()
	defer a.fake.mu.Unlock()
	for dir := path.Dir(name); ; dir = path.Dir(dir) {
		if dir == "." {
			delete(a.volumes[dir].files, name)
			return nil
		}
		if v := a.volumes[dir]; v != nil {
			delete(v.files, name[len(dir)+1:])
			return nil
		}
	}
}

func (a *assembly) Publish(ctx context.Context, name string) error {
	_, err := call(ctx, a.fake, OpRestore, func() (struct{}, error) {
		if err := checkShareName(name); err != nil {
			return struct{}{}, err
		}
		switch {
		case a.crashes != a.fake.crashes:
			return struct{}{}, ErrCrashed
		case a.fake.shares[name] != nil, len(a.fake.nestedIn(name)) > 0: // or a directory that is not empty
			return struct{}{}, fs.ErrExist
		}
		for at, v := range a.volumes {
			a.fake.shares[path.Join(name, at)] = v
		}
		clear(a.volumes)
		a.fake.touchOuter(name)
		return struct{}{}, nil
	})
	return err
}

func (a *assembly) Close() error {
	a.fake.mu.Lock()
	defer a.fake.mu.Unlock()
	if a.crashes != a.fake.crashes {
		return ErrCrashed
	}
	a.fake.discardAssemblies(func(other *assembly) bool { return other == a })
	return nil
}

func (f *Fake) discardAssemblies(match func(*assembly) bool) {
	for _, a := range f.assemblies {
		if match(a) {
			for _, v := range a.volumes {
				delete(f.volumes, v.uuid)
			}
		}
	}
	f.assemblies = slices.DeleteFunc(f.assemblies, match)
}

// MarkPromoted mirrors [receive.Target.MarkPromoted]. It counts as OpPromote.
func (f *Fake) MarkPromoted(
	ctx context.Context, of receive.Replica, snap receive.Received, share btrfs.UUID, name string,
) (receive.Promotion, error) {
	return call(ctx, f, OpPromote, func() (receive.Promotion, error) {
		r := f.replica(of.Source, of.Share)
		if r == nil {
			return receive.Promotion{}, fs.ErrNotExist
		}
		if now := f.replicaOf(r); now.Promoted != nil {
			return *now.Promoted, receive.ErrPromoted
		}
		newest := r.snapshots[len(r.snapshots)-1]
		r.promoted = &receive.Promotion{Share: name, UUID: share, Snapshot: snap.Snapshot, Of: newest.ShareUUID, At: wallclock.Read(f.clock)}
		return *r.promoted, nil
	})
}

// EndPromotion mirrors [receive.Target.EndPromotion]. It counts as OpPromote.
func (f *Fake) EndPromotion(ctx context.Context, of receive.Replica) error {
	_, err := call(ctx, f, OpPromote, func() (struct{}, error) {
		r := f.replica(of.Source, of.Share)
		if r == nil {
			return struct{}{}, fs.ErrNotExist
		}
		r.promoted = nil
		return struct{}{}, nil
	})
	return err
}
