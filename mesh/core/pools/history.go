package pools

import (
	"context"
	"errors"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// changeCounter extends [Shares].
type changeCounter interface {
	CountChanges(ctx context.Context, r btrfs.CountRequest) (btrfs.Changes, error)
	CountLosses(ctx context.Context, r btrfs.LossRequest) (btrfs.Losses, error)
}

// fileFinder extends [Shares].
type fileFinder interface {
	NewFiles(ctx context.Context, r btrfs.NewFilesRequest) ([]btrfs.FileRef, error)
	ReadBlock(subvolume btrfs.UUID, file btrfs.FileRef, offset int64, size int) ([]byte, error)
}

// logReplayer extends [Shares] on a file system that replays a log after a power failure.
type logReplayer interface {
	LastChange(ctx context.Context, s btrfs.Snapshot) (uint64, error)
}

// annotator extends [Replicas].
type annotator interface {
	ReadNote(replica receive.Replica, snap receive.Received, name string) ([]byte, error)
	WriteNote(replica receive.Replica, snap receive.Received, name string, content []byte) error
}

// repairer extends [Replicas].
type repairer interface {
	Repair(ctx context.Context, replica receive.Replica, correct func(*receive.Draft) error) (receive.Received, error)
}

// adopter extends [Replicas].
type adopter interface {
	AdoptParent(ctx context.Context, replica receive.Replica, parent btrfs.Snapshot) error
}

var (
	_ adopter       = (*receive.Target)(nil)
	_ repairer      = (*receive.Target)(nil)
	_ changeCounter = (*btrfs.Pool)(nil)
	_ fileFinder    = (*btrfs.Pool)(nil)
	_ logReplayer   = (*btrfs.Pool)(nil)
	_ annotator     = (*receive.Target)(nil)
)

// CountChanges calls [btrfs.Pool.CountChanges].
func (p *Pool) CountChanges(ctx context.Context, r btrfs.CountRequest) (btrfs.Changes, error) {
	c, ok := p.direct().Shares.(changeCounter)
	if !ok {
		return btrfs.Changes{}, errors.ErrUnsupported
	}
	return Read(p, func() (btrfs.Changes, error) { return c.CountChanges(ctx, r) })
}

// CountLosses calls [btrfs.Pool.CountLosses]. A vault takes no sample.
func (p *Pool) CountLosses(ctx context.Context, r btrfs.LossRequest) (btrfs.Losses, error) {
	c, ok := p.direct().Shares.(changeCounter)
	if !ok {
		return btrfs.Losses{}, errors.ErrUnsupported
	}
	return Read(p, func() (btrfs.Losses, error) { return c.CountLosses(ctx, r) })
}

// NewFiles calls [btrfs.Pool.NewFiles].
func (p *Pool) NewFiles(ctx context.Context, r btrfs.NewFilesRequest) ([]btrfs.FileRef, error) {
	f, ok := p.direct().Shares.(fileFinder)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return Read(p, func() ([]btrfs.FileRef, error) { return f.NewFiles(ctx, r) })
}

// ReadBlock calls [btrfs.Pool.ReadBlock].
func (p *Pool) ReadBlock(subvolume btrfs.UUID, file btrfs.FileRef, offset int64, size int) ([]byte, error) {
	f, ok := p.direct().Shares.(fileFinder)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return Read(p, func() ([]byte, error) { return f.ReadBlock(subvolume, file, offset, size) })
}

// LastChange calls [btrfs.Pool.LastChange]. In a pool without a log, CTransID covers every change.
func (p *Pool) LastChange(ctx context.Context, s btrfs.Snapshot) (uint64, error) {
	r, ok := p.direct().Shares.(logReplayer)
	if !ok {
		return s.CTransID, nil
	}
	return Read(p, func() (uint64, error) { return r.LastChange(ctx, s) })
}

// ReadNote calls [receive.Target.ReadNote]. A pool that cannot store notes has none.
func (p *Pool) ReadNote(replica receive.Replica, snap receive.Received, name string) ([]byte, error) {
	a, ok := p.direct().Replicas.(annotator)
	if !ok {
		return nil, nil
	}
	return Read(p, func() ([]byte, error) { return a.ReadNote(replica, snap, name) })
}

// WriteNote calls [receive.Target.WriteNote].
func (p *Pool) WriteNote(replica receive.Replica, snap receive.Received, name string, content []byte) error {
	a, ok := p.direct().Replicas.(annotator)
	if !ok {
		return errors.ErrUnsupported
	}
	return a.WriteNote(replica, snap, name, content)
}

// Repair calls [receive.Target.Repair].
func (p *Pool) Repair(ctx context.Context, replica receive.Replica, correct func(*receive.Draft) error) (receive.Received, error) {
	r, ok := p.direct().Replicas.(repairer)
	if !ok {
		return receive.Received{}, errors.ErrUnsupported
	}
	return r.Repair(ctx, replica, correct)
}

// AdoptParent calls [receive.Target.AdoptParent].
func (p *Pool) AdoptParent(ctx context.Context, replica receive.Replica, parent btrfs.Snapshot) error {
	a, ok := p.direct().Replicas.(adopter)
	if !ok {
		return errors.ErrUnsupported
	}
	return a.AdoptParent(ctx, replica, parent)
}
