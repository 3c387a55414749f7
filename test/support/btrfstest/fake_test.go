package btrfstest

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

func TestFake_Suite(t *testing.T) {
	Suite(t, func(*testing.T) Volumes { return NewFake("pool") })
}

// newFakes returns a fixture and its two fakes, for fault injection.
func newFakes(t *testing.T) (b *fixture, from, to *Fake) {
	t.Helper()
	from, to = NewFake("from"), NewFake("to")
	b = newFixture(t, func(*testing.T) Volumes { return from })
	b.to = to
	return b, from, to
}

func TestFake_FaultSelectsCall(t *testing.T) {
	b, from, _ := newFakes(t)
	share := b.share("photos")
	broken := errors.New("broken")
	from.Inject(Fault{Op: OpShares, Err: broken, Nth: 2})
	from.Inject(Fault{Op: OpSnapshots, Err: broken, Every: true})
	for i, want := range []error{nil, broken, nil} {
		_, err := from.Shares(b.Context())
		b.wantError("shares, call "+string(rune('1'+i)), err, want)
		_, err = from.Snapshots(b.Context())
		b.wantError("snapshots", err, broken)
	}
	if got := from.Calls(OpShares); got != 3 {
		t.Errorf("%d calls counted, want 3", got)
	}
	from.Heal()
	_, err := from.Snapshots(b.Context())
	b.wantError("snapshots after healing", err, nil)
	b.snapshot(share, suiteTask)
}

func TestFake_LateFaultCommits(t *testing.T) {
	b, _, to := newFakes(t)
	share := b.share("photos")
	snap := b.snapshot(share, suiteTask)
	stream := b.stream(snap.UUID, btrfs.UUID{})
	lost := errors.New("lost")
	to.Inject(Fault{Op: OpReceive, Err: lost, Late: true})
	spec := b.spec(share, snap, btrfs.UUID{})
	_, err := to.Receive(b.Context(), spec, bytes.NewReader(stream))
	b.wantError("receive", err, lost)
	b.find("photos", 1)
	_, err = to.Receive(b.Context(), spec, bytes.NewReader(stream))
	b.wantError("receive again", err, receive.ErrExists)
}

func TestFake_MidStreamFault(t *testing.T) {
	b, from, to := newFakes(t)
	share := b.share("photos")
	b.write("photos", "big", strings.Repeat("0123456789", 100_000))
	snap := b.snapshot(share, suiteTask)
	broken := errors.New("broken")
	from.Inject(Fault{Op: OpSend, Err: broken, Bytes: 500_000})
	var sent bytes.Buffer
	stats, err := Send(b.Context(), from, &sent, btrfs.SendRequest{Snapshot: snap.UUID})
	b.wantError("send", err, broken)
	if sent.Len() == 0 || sent.Len() > 500_000 || stats.Bytes < int64(sent.Len()) {
		t.Errorf("%d bytes sent, %d counted", sent.Len(), stats.Bytes)
	}
	to.Inject(Fault{Op: OpReceive, Err: broken, Bytes: 500_000})
	_, err = to.Receive(b.Context(), b.spec(share, snap, btrfs.UUID{}),
		bytes.NewReader(b.stream(snap.UUID, btrfs.UUID{})))
	b.wantError("receive", err, broken)
	b.find("photos", 0)
}

func TestFake_FullPool(t *testing.T) {
	b, from, to := newFakes(t)
	share := b.share("photos")
	b.write("photos", "big", strings.Repeat("0123456789", 10_000))
	snap := b.snapshot(share, suiteTask)
	to.Resize(50_000)
	spec := b.spec(share, snap, btrfs.UUID{})
	stream := b.stream(snap.UUID, btrfs.UUID{})
	_, err := to.Receive(b.Context(), spec, bytes.NewReader(stream))
	b.wantError("receive", err, unix.ENOSPC)
	b.find("photos", 0)
	to.Resize(200_000)
	_, err = to.Receive(b.Context(), spec, bytes.NewReader(stream))
	b.noError("receive with more space", err)
	space, err := to.Space()
	if want := uint64(200_000 - 100_000 - len("content of photos")); err != nil || space.Free != want {
		t.Errorf("%d bytes are free, want %d (%v)", space.Free, want, err)
	}
	from.Resize(0)
	b.wantError("write", from.WriteFile("photos", "more", []byte("x")), unix.ENOSPC)
}

func TestFake_CrashLeavesStaging(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _, to := newFakes(t)
		share := b.share("photos")
		first, _ := b.replicate(share, btrfs.UUID{})
		snap := b.snapshot(share, suiteTask)
		stream := b.stream(snap.UUID, first.UUID)
		r, w := io.Pipe()
		done := make(chan error)
		go func() {
			_, err := to.Receive(b.Context(), b.spec(share, snap, first.UUID), r)
			done <- err
		}()
		_, err := w.Write(stream[:len(stream)/2])
		b.noError("write stream", err)
		synctest.Wait()
		if swept, err := to.Sweep(b.Context()); len(swept) > 0 || err != nil {
			t.Errorf("swept %q during a receive (%v)", swept, err)
		}
		to.Crash()
		go func() { _, _ = w.Write(stream[len(stream)/2:]) }()
		b.wantError("receive", <-done, ErrCrashed)
		_ = r.Close()
		b.find("photos", 1)
		swept, err := to.Sweep(b.Context())
		if len(swept) != 1 || err != nil {
			t.Errorf("swept %q after a crash (%v)", swept, err)
		}
		_, got := b.replicate(share, first.UUID)
		b.find("photos", 2)
		if !got.ReadOnly {
			t.Errorf("received %+v", got)
		}
	})
}

func TestFake_SendBlocksDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, from, _ := newFakes(t)
		snap := b.snapshot(b.share("photos"), suiteTask)
		r, w := io.Pipe()
		done := make(chan error)
		go func() {
			_, err := Send(b.Context(), from, w, btrfs.SendRequest{Snapshot: snap.UUID})
			done <- err
		}()
		synctest.Wait()
		b.wantError("delete", from.ReleaseSnapshot(b.Context(), snap, suiteTask), unix.EPERM)
		_ = r.Close()
		b.wantError("send", <-done, io.ErrClosedPipe)
		b.wantError("delete after sending", from.ReleaseSnapshot(b.Context(), snap, suiteTask), nil)
	})
}

func TestFake_RejectsModifiedParent(t *testing.T) {
	b, _, to := newFakes(t)
	share := b.share("photos")
	first, _ := b.replicate(share, btrfs.UUID{})
	if !to.Tamper(first.UUID) || to.Tamper(share.UUID) {
		t.Fatal("Tamper must match the received snapshot and no other")
	}
	if s := b.find("photos", 1).Snapshots[0]; !s.Modified || s.Problem == "" || s.ReadOnly {
		t.Errorf("listed as %+v", s)
	}
	snap := b.snapshot(share, suiteTask)
	_, err := to.Receive(b.Context(), b.spec(share, snap, first.UUID), bytes.NewReader(b.stream(snap.UUID, first.UUID)))
	b.wantError("receive", err, receive.ErrModified)
}
