//go:build root

package receive_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
)

// newest returns the newest checkpoint of snap, or the zero Checkpoint.
func (s *site) newest(t *testing.T, snap btrfs.Snapshot) receive.Checkpoint {
	t.Helper()
	return s.newestOf(t, shareName, snap)
}

func (s *site) newestOf(t *testing.T, share string, snap btrfs.Snapshot) receive.Checkpoint {
	t.Helper()
	all, err := s.target.Checkpoints(context.WithoutCancel(t.Context()), s.id, share)
	must(t, err)
	for _, c := range all {
		if c.Snapshot == snap.UUID {
			return c
		}
	}
	return receive.Checkpoint{}
}

// wantNoStepBack fails if the checkpoint of snap is before the position was.
func (s *site) wantNoStepBack(t *testing.T, snap btrfs.Snapshot, was sendstream.Position) {
	t.Helper()
	if now := s.newest(t, snap); now.At.Meta < was.Meta {
		t.Errorf("checkpoint at %d after one at %d", now.At.Meta, was.Meta)
	}
}

// checkpoint returns the checkpoint of snap and fails if there is none.
func (s *site) checkpoint(t *testing.T, snap btrfs.Snapshot) receive.Checkpoint {
	t.Helper()
	c := s.newest(t, snap)
	if c.At.IsZero() {
		t.Fatal("there is no checkpoint")
	}
	return c
}

// staged returns the staging directory of snap.
func (s *site) staged(snap btrfs.Snapshot) string {
	return filepath.Join(s.pool.Path(), ".btrmesh", "incoming", receive.StagingName(s.id, shareName, snap.UUID))
}

// wantOnlyCheckpoint checks that snap is not visible and that staging holds only one read-only
// checkpoint without a received UUID.
func (s *site) wantOnlyCheckpoint(t *testing.T, snap btrfs.Snapshot) {
	t.Helper()
	c := s.checkpoint(t, snap)
	names, err := os.ReadDir(s.staged(snap))
	must(t, err)
	if len(names) != 1 || names[0].Name() != receive.CheckpointName(c) {
		t.Errorf("staging holds %v", names)
	}
	dir, err := os.Open(filepath.Join(s.staged(snap), names[0].Name()))
	must(t, err)
	defer func() { must(t, dir.Close()) }()
	have, err := btrfs.Info(dir)
	must(t, err)
	if !have.ReadOnly || !have.ReceivedUUID.IsZero() {
		t.Errorf("checkpoint is %+v", have)
	}
	replica, found, err := s.target.Find(context.WithoutCancel(t.Context()), s.id, shareName)
	must(t, err)
	for _, got := range replica.Snapshots {
		if found && got.Snapshot == snap.UUID {
			t.Errorf("visible as %s", got.Dir)
		}
	}
}

//test:full
func TestCheckpoint_TakenOnCancel(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	s.tree(t, 1)
	snap := s.snapshot(t)
	stream := s.send(t, formatV1, snap, btrfs.Snapshot{})
	ctx, stop := context.WithCancelCause(t.Context())
	r := &stopping{rest: stream, at: len(stream) / 3, stop: func() { stop(errCut) }}
	_, err := s.target.Receive(ctx, s.spec(snap, btrfs.Snapshot{}), r)
	if !errors.Is(err, errCut) {
		t.Fatal(err)
	}
	if c := s.checkpoint(t, snap); c.At.Bytes < int64(len(stream)/3-512<<10) || time.Since(c.Made) > time.Minute {
		t.Errorf("checkpoint at %d of %d bytes, made %v", c.At.Bytes, len(stream)/3, c.Made)
	}
	s.wantOnlyCheckpoint(t, snap)
	s.finish(t, formatV1, snap, btrfs.Snapshot{})
}

// stopping is a reader that calls stop once at bytes have been read.
type stopping struct {
	rest []byte
	at   int
	stop func()
}

func (r *stopping) Read(p []byte) (int, error) {
	n := copy(p[:min(len(p), 64<<10)], r.rest)
	r.rest = r.rest[n:]
	if r.at -= n; r.at <= 0 {
		r.stop()
	}
	return n, nil
}

func TestCheckpoint_SupersededByNewStream(t *testing.T) {
	s, snaps := threeSnapshots(t)
	cut := s.snapshot(t)
	stream := s.send(t, formatV1, cut, snaps[2])
	for _, share := range []string{shareName, "other"} {
		spec := s.spec(cut, btrfs.Snapshot{})
		spec.Share = share
		if share == shareName {
			spec.Parent = snaps[2].UUID
		} else {
			stream = s.send(t, formatV1, cut, btrfs.Snapshot{})
		}
		s.receiveCut(t, spec, stream, len(stream)-10)
	}
	next := s.snapshot(t)
	s.receive(t, formatV1, next, snaps[2])
	if !s.newest(t, cut).At.IsZero() {
		t.Error("the checkpoint of a superseded snapshot still exists")
	}
	if s.newestOf(t, "other", cut).At.IsZero() {
		t.Error("the checkpoint of another replica is gone")
	}
}

func TestSweep_KeepsCheckpointForAWeek(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	s.tree(t, 1)
	snap := s.snapshot(t)
	stream := s.send(t, formatV1, snap, btrfs.Snapshot{})
	s.receiveCut(t, s.spec(snap, btrfs.Snapshot{}), stream, len(stream)/2)
	c := s.checkpoint(t, snap)
	dir, err := os.Open(s.staged(snap))
	must(t, err)
	defer func() { must(t, dir.Close()) }()
	older, writable := c, c
	older.At.Meta--
	writable.At.Meta++
	must(t, btrfs.CreateSubvolume(dir, "data"))
	must(t, btrfs.CreateSubvolume(dir, receive.CheckpointName(writable)))
	must(t, os.Mkdir(filepath.Join(dir.Name(), receive.CheckpointName(older)), 0o700))
	must(t, os.WriteFile(filepath.Join(dir.Name(), "ck-junk"), nil, 0o600))
	done, err := s.target.Sweep(t.Context())
	must(t, err)
	if len(done) != 4 {
		t.Errorf("sweep did %q, want 4 actions", done)
	}
	s.wantOnlyCheckpoint(t, snap)
	if done, err := s.target.SweepAt(t.Context(), time.Now().Add(6*24*time.Hour)); len(done) != 0 || err != nil {
		t.Errorf("sweep within the week did %q (%v)", done, err)
	}
	if done, err := s.target.SweepAt(t.Context(), time.Now().Add(8*24*time.Hour)); len(done) != 1 || err != nil {
		t.Errorf("sweep after the week did %q (%v)", done, err)
	}
	s.wantEmpty(t)
}

func TestUnfinished_ListsAndDiscardsACheckpoint(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	s.tree(t, 1)
	snap := s.snapshot(t)
	stream := s.send(t, formatV1, snap, btrfs.Snapshot{})
	s.receiveCut(t, s.spec(snap, btrfs.Snapshot{}), stream, len(stream)/2)
	all, err := s.target.Unfinished(t.Context())
	must(t, err)
	if len(all) != 1 || all[0] != receive.NewUnfinished(s.id, shareName, s.checkpoint(t, snap)) || all[0].ID == 0 {
		t.Fatalf("the unfinished copies are %+v", all)
	}
	if !all[0].IsOf(shareName) || all[0].IsOf("other") {
		t.Error("the checkpoint does not know its share")
	}
	must(t, s.target.DiscardUnfinished(t.Context(), all[0]))
	s.wantEmpty(t)
}
