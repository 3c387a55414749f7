package btrfstest

import (
	"context"
	"fmt"
	"io/fs"
	"maps"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/wallclock"
)

// Restore creates a share from a committed snapshot, like [receive.Target.Restore].
func (f *Fake) Restore(ctx context.Context, snap receive.Received, name string) error {
	_, err := call(ctx, f, OpRestore, func() (*volume, error) { return f.restore(snap, name) })
	if err != nil {
		return fmt.Errorf("restore %s as %s: %w", snap.Dir, name, err)
	}
	return nil
}

func (f *Fake) restore(snap receive.Received, name string) (*volume, error) {
	if err := checkShareName(name); err != nil {
		return nil, err
	}
	from := f.volumes[snap.UUID]
	switch {
	case f.shares[name] != nil:
		return nil, fs.ErrExist
	case from == nil:
		return nil, btrfs.ErrNotSubvolume
	}
	f.shares[name] = f.add(&volume{parent: from.uuid, files: maps.Clone(from.files)})
	f.touchOuter(name)
	return f.shares[name], nil
}

// Promote creates a share from a committed snapshot and marks the replica as promoted, like
// [receive.Target.Promote].
func (f *Fake) Promote(
	ctx context.Context, of receive.Replica, snap receive.Received, name string,
) (receive.Promotion, error) {
	mark, err := call(ctx, f, OpPromote, func() (receive.Promotion, error) {
		r := f.replica(of.Source, of.Share)
		if r == nil {
			return receive.Promotion{}, fs.ErrNotExist
		}
		if now := f.replicaOf(r); now.Promoted != nil {
			return *now.Promoted, receive.ErrPromoted
		}
		made, err := f.restore(snap, name)
		if err != nil {
			return receive.Promotion{}, err
		}
		r.promoted = &receive.Promotion{
			Share: name, UUID: made.uuid, Snapshot: snap.Snapshot, Of: r.snapshots[len(r.snapshots)-1].ShareUUID,
			At: wallclock.Read(f.clock),
		}
		return *r.promoted, nil
	})
	if err != nil {
		return mark, fmt.Errorf("promote %s as %s: %w", of.Share, name, err)
	}
	return mark, nil
}

// Reassign mirrors [receive.Target.Reassign].
func (f *Fake) Reassign(_ context.Context, of receive.Replica, source string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.replica(of.Source, of.Share)
	switch {
	case r == nil:
		return fs.ErrNotExist
	case f.replica(source, of.Share) != nil:
		return fs.ErrExist
	}
	r.source = source
	return nil
}
