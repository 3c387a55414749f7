package btrfstest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
)

// fail wraps err the way package btrfs does.
func fail(op, at string, err error) error {
	if err == nil {
		return nil
	}
	return &btrfs.Error{Op: op, Path: at, Err: err}
}

// Shares lists the writable shares by name, like [btrfs.Pool.Shares].
func (f *Fake) Shares(ctx context.Context) ([]btrfs.Share, error) {
	return call(ctx, f, OpShares, func() ([]btrfs.Share, error) {
		var list []btrfs.Share
		for _, name := range slices.Sorted(maps.Keys(f.shares)) {
			if v := f.shares[name]; f.isListed(v) {
				list = append(list, f.shareOf(name, v))
			}
		}
		return list, nil
	})
}

func (f *Fake) shareOf(name string, v *volume) btrfs.Share {
	at := path.Join(f.Path(), name)
	if v.id == topID {
		at = f.Path()
	}
	return btrfs.Share{
		Name: name, Path: at, Top: v.id == topID, ID: v.id, UUID: v.uuid, MadeFrom: v.parent,
		Generation: v.generation, Referenced: -1, ReadOnly: v.frozen, Nested: f.nestedIn(name),
	}
}

// nestedIn returns the sorted paths of the shares inside a share, relative to it.
func (f *Fake) nestedIn(share string) []string {
	var nested []string
	for name := range f.shares {
		if rel, inside := strings.CutPrefix(name, share+"/"); inside {
			nested = append(nested, rel)
		}
	}
	slices.Sort(nested)
	return nested
}

// Freeze makes a share read-only, like [btrfs.Pool.Freeze]. A fault of OpSearchOpenFiles simulates open files.
func (f *Fake) Freeze(ctx context.Context, share btrfs.Share) error {
	if err := f.setFrozen(share, true); err != nil {
		return err
	}
	if err := f.searchOpenFiles(ctx, share); err != nil {
		return errors.Join(err, f.setFrozen(share, false))
	}
	return nil
}

// Thaw makes a share writable again, like [btrfs.Pool.Thaw].
func (f *Fake) Thaw(_ context.Context, share btrfs.Share) error { return f.setFrozen(share, false) }

func (f *Fake) setFrozen(share btrfs.Share, frozen bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	v := f.shares[share.Name]
	if v == nil {
		return fail("set read-only flag", share.Name, fs.ErrNotExist)
	}
	v.frozen = frozen && v.id != topID
	return nil
}

// Share describes one share, like [btrfs.Pool.Share].
func (f *Fake) Share(ctx context.Context, name string) (btrfs.Share, error) {
	return call(ctx, f, OpShare, func() (btrfs.Share, error) {
		if inside, ok := strings.CutPrefix(name, f.Path()+"/"); ok {
			name = inside
		}
		if v := f.shareCalled(name); v != nil {
			return f.shareOf(name, v), nil
		}
		return btrfs.Share{}, fail("open share", path.Join(f.Path(), name), f.noShare(name))
	})
}

// noShare returns the error for a name that does not refer to a share.
func (f *Fake) noShare(name string) error {
	if path.IsAbs(name) {
		return fs.ErrNotExist
	}
	if err := checkShareName(name); err != nil {
		return err
	}
	for share, v := range f.shares {
		inside, found := strings.CutPrefix(name, share+"/")
		if _, isDir := slices.BinarySearch(v.files.dirs(), inside); found && isDir {
			return btrfs.ErrNotSubvolume
		}
	}
	return fs.ErrNotExist
}

// Warnings checks that the share exists and returns no warnings.
func (f *Fake) Warnings(ctx context.Context, share btrfs.Share) ([]string, error) {
	return call(ctx, f, OpWarnings, func() ([]string, error) {
		_, err := f.share("check share", share)
		return nil, err
	})
}

// Changed lists new and modified files like [btrfs.Pool.Changed], but compares contents instead of
// inodes.
func (f *Fake) Changed(
	ctx context.Context, share btrfs.Share, since btrfs.Snapshot, limit int,
) (list []btrfs.ChangedFile, count int, err error) {
	list, err = call(ctx, f, OpChanged, func() ([]btrfs.ChangedFile, error) {
		now, err := f.share("look for changes in", share)
		before := f.volumes[since.UUID]
		if err != nil || before == nil {
			return nil, cmp.Or(err, fail("look for changes in", share.Name, btrfs.ErrNotSubvolume))
		}
		var list []btrfs.ChangedFile
		for _, name := range slices.Sorted(maps.Keys(now.files)) {
			if was, had := before.files[name]; !had || was != now.files[name] {
				list = append(list, btrfs.ChangedFile{Path: name, New: !had, Size: int64(len(now.files[name]))})
			}
		}
		return list, nil
	})
	return list[:min(len(list), limit)], len(list), err
}

// Referenced returns nil, because a Fake has no quotas.
func (f *Fake) Referenced() (map[uint64]int64, error) { return nil, nil }

// Generation returns the transaction of the share's last change, like [btrfs.Pool.Generation].
// Taking a snapshot does not advance it.
func (f *Fake) Generation(ctx context.Context, share btrfs.Share) (uint64, error) {
	return call(ctx, f, OpGeneration, func() (uint64, error) {
		v, err := f.share("read generation", share)
		if err != nil {
			return 0, err
		}
		return v.generation, nil
	})
}

// share returns the subvolume with the UUID and ID of s.
func (f *Fake) share(op string, s btrfs.Share) (*volume, error) {
	v := f.volumes[s.UUID]
	if v == nil || v.id != s.ID {
		return nil, fail(op, s.Name, btrfs.ErrNotSubvolume)
	}
	return v, nil
}

// Planner plans sends. Both [btrfs.Pool] and [Fake] implement it.
type Planner interface {
	Plan(ctx context.Context, r btrfs.SendRequest) (btrfs.Plan, error)
}

// Estimate plans a send and returns the expected stream size in bytes.
func Estimate(ctx context.Context, from Planner, r btrfs.SendRequest) (int64, error) {
	p, err := from.Plan(ctx, r)
	if err != nil {
		return 0, err
	}
	n, err := p.Bytes(ctx)
	return n, errors.Join(err, p.Close())
}

// Send plans a send, and writes its stream.
func Send(ctx context.Context, from Planner, w io.Writer, r btrfs.SendRequest) (sendstream.Stats, error) {
	p, err := from.Plan(ctx, r)
	if err != nil {
		return sendstream.Stats{}, err
	}
	stats, err := p.WriteTo(ctx, w)
	return stats, errors.Join(err, p.Close())
}

// Plan builds the whole stream immediately, so later deletions do not affect it.
func (f *Fake) Plan(_ context.Context, r btrfs.SendRequest) (btrfs.Plan, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	p := &sending{fake: f, of: r.Snapshot.String()}
	if err := p.compose(r); err != nil {
		return nil, fail("send", p.of, err)
	}
	return p, nil
}

// sending implements btrfs.Plan.
type sending struct {
	fake    *Fake
	of      string // the snapshot's UUID
	stream  []byte
	volumes []*volume
}

// compose builds the stream for r. The caller must hold s.fake.mu.
func (s *sending) compose(r btrfs.SendRequest) error {
	snap, err := s.fake.readOnly(r.Snapshot)
	if err != nil {
		return err
	}
	s.volumes = []*volume{snap}
	head := sendstream.Command{
		Type: sendstream.CmdSubvol, Path: []byte("data"), UUID: snap.origin(),
		CTransID: snap.ctransid,
	}
	var base files
	if !r.Parent.IsZero() {
		parent, err := s.fake.readOnly(r.Parent)
		if err != nil {
			return fmt.Errorf("%w: %s", btrfs.ErrNoParent, r.Parent)
		}
		head.Type, head.CloneUUID, head.CloneCTransID = sendstream.CmdSnapshot, parent.origin(), parent.ctransid
		s.volumes, base = append(s.volumes, parent), parent.files
	}
	s.stream, err = compose(cmp.Or(r.Version, 2), head, base, snap.files)
	return err
}

// Bytes returns the exact size of the stream.
func (s *sending) Bytes(ctx context.Context) (int64, error) {
	return call(ctx, s.fake, OpEstimate, func() (int64, error) { return int64(len(s.stream)), nil })
}

// WriteTo writes the stream to w. The snapshot and its parent cannot be deleted meanwhile.
func (s *sending) WriteTo(ctx context.Context, w io.Writer) (sendstream.Stats, error) {
	fault := s.fake.faults.next(OpSend)
	if err := fault.early(); err != nil {
		return sendstream.Stats{}, fail("send", s.of, err)
	}
	crashes := s.use(1)
	defer s.use(-1)
	stats, err := sendstream.CopyFrom(w, s.fake.guard(ctx, bytes.NewReader(s.stream), crashes, fault),
		sendstream.Limits{}, sendstream.Position{})
	if err == nil {
		err = fault.late()
	}
	return stats, fail("send", s.of, err)
}

// use adds delta to each subvolume's count of active sends and returns the pool's crash count.
func (s *sending) use(delta int) (crashes int) {
	s.fake.mu.Lock()
	defer s.fake.mu.Unlock()
	for _, v := range s.volumes {
		v.sending = max(v.sending+delta, 0)
	}
	return s.fake.crashes
}

// Close does nothing.
func (s *sending) Close() error { return nil }

// origin returns the UUID that identifies v in a stream: its received UUID if set, otherwise its
// own.
func (v *volume) origin() btrfs.UUID { return cmp.Or(v.received, v.uuid) }

func (f *Fake) readOnly(u btrfs.UUID) (*volume, error) {
	v := f.volumes[u]
	if v == nil {
		return nil, fmt.Errorf("%w: %s", btrfs.ErrNotSubvolume, u)
	}
	if !v.readOnly {
		return nil, fmt.Errorf("%w: %s", btrfs.ErrNotReadOnly, u)
	}
	return v, nil
}

// readerFunc adapts a function to io.Reader.
type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// guard wraps r to fail when ctx is canceled, the pool crashes or the fault's byte limit is
// reached.
func (f *Fake) guard(ctx context.Context, r io.Reader, crashes int, fault Fault) io.Reader {
	left := fault.Bytes
	return readerFunc(func(b []byte) (int, error) {
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		if err := f.crashed(crashes); err != nil {
			return 0, err
		}
		if fault.Bytes > 0 {
			if left == 0 {
				return 0, fault.Err
			}
			b = b[:min(int64(len(b)), left)]
		}
		n, err := r.Read(b)
		left -= int64(n)
		return n, err
	})
}

// Estimate mirrors [btrfs.Pool.Estimate].
func (f *Fake) Estimate(ctx context.Context, share btrfs.Share, parent btrfs.UUID) (int64, error) {
	return call(ctx, f, OpEstimate, func() (int64, error) {
		v, err := f.share("estimate", share)
		if err != nil {
			return 0, err
		}
		var base files
		if p := f.volumes[parent]; p != nil {
			base = p.files
		}
		stream, err := compose(2, sendstream.Command{Type: sendstream.CmdSubvol, Path: []byte("data"), UUID: v.uuid}, base, v.files)
		return int64(len(stream)), err
	})
}

// ContentBytes mirrors [btrfs.Pool.ContentBytes]. A Fake neither compresses nor shares data, so its stream is about as large.
func (f *Fake) ContentBytes(ctx context.Context, share btrfs.Share, parent btrfs.UUID) (int64, error) {
	return f.Estimate(ctx, share, parent)
}
