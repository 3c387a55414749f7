package btrfstest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/internal/wallclock"
)

// staging is a receive that is in progress or was interrupted by a crash.
type staging struct {
	name    string
	running bool
	crashes int // the pool's crash count at the start
	base    files
	free    uint64       // free bytes at the start
	taken   atomic.Int64 // bytes used so far
}

// Receive applies a stream and commits it, like [receive.Target.Receive]. A fault with Bytes set
// appears as a read error from r.
func (f *Fake) Receive(ctx context.Context, s receive.Spec, r io.Reader) (receive.Received, error) {
	fault := f.faults.next(OpReceive)
	got, err := f.receive(ctx, &s, r, fault)
	if err == nil {
		err = fault.late()
	}
	if err != nil {
		return got, fmt.Errorf("receive %s from %s: %w", s.Share, s.SourceName, err)
	}
	return got, nil
}

func (f *Fake) receive(ctx context.Context, s *receive.Spec, r io.Reader, fault Fault) (receive.Received, error) {
	if err := fault.early(); err != nil {
		return receive.Received{}, err
	}
	stage, got, err := f.stage(s)
	if err != nil {
		return got, err
	}
	rd := sendstream.NewReader(f.guard(ctx, r, stage.crashes, fault), sendstream.Limits{MaxSpace: s.MaxSpace})
	tree, err := stage.apply(ctx, s, rd)
	return f.finish(s, stage, tree, rd.Offset(), err)
}

// stage registers a receive before any of its stream is read.
func (f *Fake) stage(s *receive.Spec) (*staging, receive.Received, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	name := fmt.Sprintf("%s-%s", s.Source, s.Snapshot)
	if old := f.incoming[name]; old != nil && old.running {
		return nil, receive.Received{}, fmt.Errorf("run %d: %w", s.Run, receive.ErrBusy)
	}
	if have, err := existing(f.replica(s.Source, s.Share), s); err != nil {
		return nil, have, err
	}
	base, err := f.base(s)
	if err != nil {
		return nil, receive.Received{}, err
	}
	stage := &staging{name: name, running: true, crashes: f.crashes, base: base, free: f.free()}
	f.incoming[name] = stage
	return stage, receive.Received{}, nil
}

func existing(r *replica, s *receive.Spec) (receive.Received, error) {
	have, found := r.find(s.Snapshot)
	switch {
	case !found, have.Modified && s.ReplaceModified:
		return receive.Received{}, nil
	case have.Problem != "":
		return have, fmt.Errorf("%s: %w: %s", have.Dir, receive.ErrModified, have.Problem)
	}
	return have, fmt.Errorf("%s: %w", have.Dir, receive.ErrExists)
}

// base returns the files of the parent, nil for a full stream.
func (f *Fake) base(s *receive.Spec) (files, error) {
	if s.Parent.IsZero() {
		return nil, nil
	}
	if have, found := f.replica(s.Source, s.Share).find(s.Parent); found {
		if have.Problem != "" {
			return nil, fmt.Errorf("%s: %w: %s", have.Dir, receive.ErrModified, have.Problem)
		}
		return f.volumes[have.UUID].files, nil
	}
	if rel := s.Relative; rel != nil && rel.Snapshot == s.Parent && f.volumes[rel.UUID] != nil {
		return f.volumes[rel.UUID].files, nil
	}
	for _, own := range s.Own {
		if v := f.volumes[own.UUID]; v != nil && v.readOnly && own.Origin == s.Parent {
			return v.files, nil
		}
	}
	return nil, fmt.Errorf("%v: %w", s.Parent, receive.ErrNoParent)
}

// apply reads the stream to its end and returns the tree it makes.
func (st *staging) apply(ctx context.Context, s *receive.Spec, rd *sendstream.Reader) (files, error) {
	d := newDraft(st.base)
	var c sendstream.Command
	for first := true; ; first = false {
		err := rd.Next(&c)
		if err == io.EOF { //nolint:errorlint // a wrapped EOF does not mean a complete stream
			return d.files(), nil
		}
		if err == nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if err == nil {
			err = st.command(s, d, &c, first)
		}
		if err != nil {
			return nil, err
		}
		if s.Progress != nil {
			s.Progress(rd.Offset())
		}
	}
}

func (st *staging) command(s *receive.Spec, d *draft, c *sendstream.Command, first bool) error {
	if first {
		return checkHeader(s, c)
	}
	if err := d.apply(c); err != nil {
		return err
	}
	st.taken.Store(d.bytes)
	if uint64(d.bytes) > st.free {
		return fmt.Errorf("%s %q: %w", c.Type, c.Path, unix.ENOSPC)
	}
	return nil
}

// checkHeader verifies that the stream's first command matches s.
func checkHeader(s *receive.Spec, c *sendstream.Command) error {
	parent := btrfs.UUID{}
	if c.Type == sendstream.CmdSnapshot {
		parent = c.CloneUUID
	}
	rule := ""
	switch {
	case btrfs.UUID(c.UUID) != s.Snapshot:
		rule = "snapshot is not the one agreed on"
	case c.CTransID != s.CTransID:
		rule = "snapshot changed since it was agreed on"
	case parent != s.Parent:
		rule = "parent is not the one agreed on"
	default:
		return nil
	}
	return &sendstream.Error{Offset: c.Offset, Command: c.Type, Rule: rule}
}

// finish commits the run, or removes its staging; after a crash it does neither.
func (f *Fake) finish(s *receive.Spec, st *staging, tree files, bytes int64, err error) (receive.Received, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if st.crashes != f.crashes {
		return receive.Received{}, errors.Join(ErrCrashed, err)
	}
	delete(f.incoming, st.name)
	if err != nil {
		return receive.Received{}, err
	}
	return f.commit(s, tree, bytes)
}

func (f *Fake) commit(s *receive.Spec, tree files, bytes int64) (receive.Received, error) {
	r := f.replica(s.Source, s.Share)
	if have, err := existing(r, s); err != nil {
		return have, err
	}
	if r == nil && !s.Before.IsZero() {
		return receive.Received{}, receive.ErrNoParent
	}
	if !s.Bin.IsZero() {
		f.binFor(r, receive.Batch{Day: s.Taken.UTC()}).files = tree
		return receive.Received{Subject: s.Subject, StreamBytes: bytes}, nil
	}
	if r == nil {
		r = &replica{source: s.Source, share: s.Share, path: f.replicaPath(s)}
		f.replicas = append(f.replicas, r)
	}
	parent, _ := r.find(s.Parent)
	if s.Relative != nil && s.Relative.Snapshot == s.Parent {
		parent = *s.Relative
	}
	about := s.Subject
	about.Taken = about.Taken.UTC()
	got := receive.Received{
		Schema: 1, Subject: about, Received: r.after(wallclock.Read(f.clock)),
		StreamBytes: bytes,
		Dir:         r.dirName(s.Taken.UTC()), ReadOnly: true,
	}
	if !s.Before.IsZero() {
		if err := got.InsertInto(r.snapshots); err != nil {
			return receive.Received{}, err
		}
	}
	v := f.add(&volume{parent: parent.UUID, received: s.Snapshot, ctransid: s.CTransID, readOnly: true, files: tree})
	got.ID, got.UUID = v.id, v.uuid
	position := slices.IndexFunc(r.snapshots, func(other receive.Received) bool { return other.Received.After(got.Received) })
	if s.Before.IsZero() {
		position = len(r.snapshots)
	}
	r.snapshots = slices.Insert(r.snapshots, position, got)
	return got, nil
}
