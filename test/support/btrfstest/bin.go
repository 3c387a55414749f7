package btrfstest

import (
	"context"
	"io/fs"
	"path"
	"slices"

	"btrmesh/btrfs/receive"
)

// Bins mirrors [receive.Target.Bins].
func (f *Fake) Bins(_ context.Context, of receive.Replica) ([]receive.Bin, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r := f.replica(of.Source, of.Share); r != nil {
		return slices.Clone(r.bins), nil
	}
	return nil, nil
}

// SaveDeleted mirrors [receive.Target.SaveDeleted]. A Fake has no inodes, so it takes a move for a deletion.
func (f *Fake) SaveDeleted(ctx context.Context, of receive.Replica, batch receive.Batch) error {
	_, err := call(ctx, f, OpSaveDeleted, func() (struct{}, error) {
		r, last, next := f.replica(of.Source, of.Share), f.volumes[batch.Last.UUID], f.volumes[batch.Next.UUID]
		if r == nil || last == nil || next == nil {
			return struct{}{}, fs.ErrNotExist
		}
		var bin *volume
		for name, content := range last.files {
			if _, remains := next.files[name]; remains {
				continue
			}
			if bin == nil {
				bin = f.binFor(r, batch)
			}
			bin.files[path.Join(batch.Name, name)] = content
		}
		return struct{}{}, nil
	})
	return err
}

func (f *Fake) binFor(r *replica, batch receive.Batch) *volume {
	bin := f.volumes[batch.Into.UUID]
	if bin == nil {
		bin = f.add(&volume{files: files{}})
	}
	r.bins = slices.DeleteFunc(r.bins, func(other receive.Bin) bool { return other.UUID == bin.uuid })
	r.bins = append(r.bins, receive.Bin{Day: batch.Day, ID: bin.id, UUID: bin.uuid})
	slices.SortStableFunc(r.bins, func(a, b receive.Bin) int { return a.Day.Compare(b.Day) })
	return bin
}

// DeleteBin mirrors [receive.Target.DeleteBin].
func (f *Fake) DeleteBin(ctx context.Context, of receive.Replica, bin receive.Bin) error {
	_, err := call(ctx, f, OpDelete, func() (struct{}, error) {
		if r := f.replica(of.Source, of.Share); r != nil {
			r.bins = slices.DeleteFunc(r.bins, func(other receive.Bin) bool { return other.UUID == bin.UUID })
			delete(f.volumes, bin.UUID)
		}
		return struct{}{}, nil
	})
	return err
}
