package meshtest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/mesh/core/pools"
	"btrmesh/test/support/btrfstest"
)

// Volume wraps a member's pool so that a test can unmount it or slow it down.
// It is safe for concurrent use.
type Volume struct {
	Fake    *btrfstest.Fake
	Kept    *Checkpoints
	Scratch string // directory for snapshots that are opened

	// FailsOnRot makes OpenUUID fail with EIO for a source snapshot with an unreadable file. A directory cannot
	// imitate a checksum error, so the file would otherwise seem to have different content.
	FailsOnRot bool

	mu         sync.Mutex
	hung       chan struct{} // see Hang
	absent     error         // why the pool is not mounted; nil if it is
	pace       int           // bytes per second of streams sent and received; 0: no limit
	deletion   time.Duration // time to delete one snapshot
	walk       time.Duration // time to estimate the size of a tree
	sealing    time.Duration // from the commit until Receive returns
	sending    int           // streams being sent
	most       int           // peak of sending
	Owner      string
	erased     bool // purged and not claimed since
	Partial    bool // a subvolume is mounted, not the top level
	IsReadOnly bool
	corrupt    func(dir string) error // if set, alters the files of each opened snapshot
}

// NewVolume returns a volume whose opened snapshots are deleted when the test ends.
func (f *Cluster) NewVolume(fake *btrfstest.Fake) *Volume {
	return &Volume{Fake: fake, Kept: &Checkpoints{Fake: fake, Begun: map[btrfs.UUID]streamPrefix{}}, Scratch: f.T.TempDir()}
}

// NewDisk returns a volume with an empty pool.
func (f *Cluster) NewDisk(label string) *Volume { return f.NewVolume(f.NewFake(label)) }

func (v *Volume) Open(at pools.Place) (*pools.Pool, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.absent != nil {
		return nil, v.absent
	}
	return &pools.Pool{
		Name: at.Name, Path: at.Path, UUID: v.Fake.UUID(), Opened: v, Shares: erasable{v.Fake, v},
		Snapshots: slowSource{v.Fake, v}, Source: slowSource{v.Fake, v}, Replicas: slowTarget{v.Fake, v}, Checkpoints: v.Kept,
	}, nil
}

// Mount describes the file system mounted at the volume's path.
func (v *Volume) Mount(path string) btrfs.Mount {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.absent != nil {
		return btrfs.Mount{Path: path, Err: v.absent}
	}
	return btrfs.Mount{
		Path: path, ID: v.MountID(), UUID: v.Fake.UUID(), Label: v.Fake.Label(), Used: !v.erased, Owner: v.Owner,
		Top: !v.Partial, ReadOnly: v.IsReadOnly,
	}
}

func (v *Volume) Claim(id string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.Owner = id
	v.erased = false
	return v.Fake.Lock()
}

// MarkUnused makes the volume look like a new disk, which has no private directory until it is claimed.
func (v *Volume) MarkUnused() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.erased = true
}

// MountSubvolume mounts a subvolume without the private directory in place of the top level, or the top level again.
func (v *Volume) MountSubvolume(on bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.Partial = on
	v.erased = on
}

// Remount makes the mount table show the volume as read-only or writable.
func (v *Volume) Remount(readOnly bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.IsReadOnly = readOnly
}

// erasable lets a volume lose its owner together with its private data.
type erasable struct {
	*btrfstest.Fake

	v *Volume
}

func (e erasable) ErasePrivateData(ctx context.Context) error {
	if err := e.Fake.ErasePrivateData(ctx); err != nil {
		return err
	}
	e.v.mu.Lock()
	defer e.v.mu.Unlock()
	e.v.Owner = ""
	e.v.erased = true
	return nil
}

// OpenUUID writes the files of a snapshot to a directory of its own, and opens that.
func (v *Volume) OpenUUID(subvolume btrfs.UUID) (*os.File, error) {
	files, err := v.Fake.FilesOf(subvolume)
	if err != nil {
		return nil, err
	}
	if v.FailsOnRot && slices.Contains(slices.Collect(maps.Values(files)), btrfstest.Unreadable) {
		info, err := v.Fake.Subvolume(subvolume)
		if err != nil {
			return nil, err
		}
		if info.ReceivedUUID.IsZero() {
			return nil, syscall.EIO
		}
	}
	dir, err := os.MkdirTemp(v.Scratch, "")
	if err != nil {
		return nil, err
	}
	for name, content := range files {
		at := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(at), 0o700), os.WriteFile(at, []byte(content), 0o600)); err != nil {
			return nil, err
		}
	}
	v.mu.Lock()
	corrupt := v.corrupt
	v.mu.Unlock()
	if corrupt != nil {
		if err := corrupt(dir); err != nil {
			return nil, err
		}
	}
	err = filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
		return errors.Join(err, os.Chtimes(path, time.Time{}, time.Unix(1, 0)))
	})
	root, failed := os.Open(dir)
	return root, errors.Join(err, failed)
}

func (v *Volume) MountID() uint64 { return 1 }
func (v *Volume) LayBy()          {}
func (v *Volume) ReadOnly() bool  { return v.Mount("").ReadOnly }
func (v *Volume) Close() error    { return v.Fake.Close() }

// Unmount makes the pool unavailable with the given error; nil mounts it again.
func (v *Volume) Unmount(why error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.absent = why
}

// Slow limits streams to the given bytes per second; 0 removes the limit.
func (v *Volume) Slow(pace int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.pace = pace
}

// SlowCommits sets how long a commit takes after it has become visible.
func (v *Volume) SlowCommits(d time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.sealing = d
}

// SlowDeletes sets how long the deletion of a snapshot takes.
func (v *Volume) SlowDeletes(d time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.deletion = d
}

// SlowWalks sets how long an estimate takes.
func (v *Volume) SlowWalks(d time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.walk = d
}

// AtOnce returns the peak number of concurrent sends.
func (v *Volume) AtOnce() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.most
}

func (v *Volume) begin() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.sending++
	v.most = max(v.most, v.sending)
}

func (v *Volume) end() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.sending--
}

// wait sleeps for the transfer time of n bytes.
func (v *Volume) wait(ctx context.Context, n int) error {
	v.awaitResponse()
	v.mu.Lock()
	pace := v.pace
	v.mu.Unlock()
	if pace == 0 {
		return nil
	}
	return rest(ctx, time.Duration(n)*time.Second/time.Duration(pace))
}

// delete sleeps for the duration of one deletion.
func (v *Volume) delete(ctx context.Context) error {
	v.mu.Lock()
	d := v.deletion
	v.mu.Unlock()
	return rest(ctx, d)
}

func rest(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return nil
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}

type slowSource struct {
	*btrfstest.Fake
	v *Volume
}

// Plan implements pools.Source.
func (s slowSource) Plan(ctx context.Context, r btrfs.SendRequest) (btrfs.Plan, error) {
	p, err := s.Fake.Plan(ctx, r)
	return slowPlan{p, s.v, r.From}, err
}

// ReleaseSnapshot implements pools.Snapshots.
func (s slowSource) ReleaseSnapshot(ctx context.Context, snap btrfs.Snapshot, task string) error {
	if err := s.v.delete(ctx); err != nil {
		return err
	}
	return s.Fake.ReleaseSnapshot(ctx, snap, task)
}

type slowPlan struct {
	btrfs.Plan
	v    *Volume
	from sendstream.Position
}

func (s slowPlan) Bytes(ctx context.Context) (int64, error) {
	s.v.mu.Lock()
	walk := s.v.walk
	s.v.mu.Unlock()
	if err := rest(ctx, walk); err != nil {
		return 0, err
	}
	return s.Plan.Bytes(ctx)
}

func (s slowPlan) WriteTo(ctx context.Context, w io.Writer) (sendstream.Stats, error) {
	s.v.begin()
	defer s.v.end()
	slow := ioFunc(func(b []byte) (int, error) {
		if err := s.v.wait(ctx, len(b)); err != nil {
			return 0, err
		}
		return w.Write(b)
	})
	if s.from.IsZero() {
		return s.Plan.WriteTo(ctx, slow)
	}
	var all bytes.Buffer
	if sent, err := s.Plan.WriteTo(ctx, &all); err != nil {
		return sent, err
	}
	return sendstream.CopyFrom(slow, &all, sendstream.Limits{}, s.from)
}

type slowTarget struct {
	*btrfstest.Fake
	v *Volume
}

func (t slowTarget) Receive(ctx context.Context, s receive.Spec, r io.Reader) (receive.Received, error) {
	got, err := t.v.Kept.Receive(ctx, s, ioFunc(func(b []byte) (int, error) {
		n, err := r.Read(b[:min(len(b), 32<<10)])
		if waited := t.v.wait(ctx, n); waited != nil {
			return n, waited
		}
		return n, err
	}))
	t.v.mu.Lock()
	d := t.v.sealing
	t.v.mu.Unlock()
	if err == nil {
		err = rest(context.WithoutCancel(ctx), d)
	}
	return got, err
}

func (t slowTarget) Delete(ctx context.Context, from receive.Replica, snap receive.Received) error {
	if err := t.v.delete(ctx); err != nil {
		return err
	}
	return t.Fake.Delete(ctx, from, snap)
}

// Try implements pools.Replicas.
func (t slowTarget) Try(_ context.Context, snap receive.Received, look func(*os.File) error) error {
	root, err := t.v.OpenUUID(snap.UUID)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	return look(root)
}

// ioFunc is a Read or a Write method.
type ioFunc func([]byte) (int, error)

func (f ioFunc) Read(b []byte) (int, error)  { return f(b) }
func (f ioFunc) Write(b []byte) (int, error) { return f(b) }
