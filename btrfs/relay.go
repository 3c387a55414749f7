package btrfs

import (
	"context"
	"fmt"
	"io"
	"iter"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/sendstream"
)

// relay copies the stream from r to w. Meanwhile it prefetches file data, and finds the file tails that SEND omits.
func (s *sendPlan) relay(ctx context.Context, w io.Writer, r io.Reader, sent *progress) (sendstream.Stats, error) {
	orphaned := &orphans{snapshot: s.snapshot, left: map[string]bool{}}
	var beside sync.WaitGroup
	defer beside.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	reading, atEnd := context.WithCancel(ctx)
	defer atEnd()
	beside.Go(func() { _, _ = s.survey(ctx) }) // the end of the stream repeats a failed survey
	beside.Go(func() { s.prefetch(reading, sent) })

	more, done := iter.Pull2(func(yield func(*sendstream.Command, error) bool) {
		atEnd()
		found, err := s.survey(ctx)
		if err != nil {
			yield(nil, err)
			return
		}
		lost := &tails{fs: s.snapshot, lost: found.lost}
		parts := []iter.Seq2[*sendstream.Command, error]{lost.commands, orphaned.commands, s.flagCommands(found.flagChanges), s.stubs(ctx)}
		for _, part := range parts {
			for c, err := range part {
				if !yield(c, err) {
					return
				}
			}
		}
	})
	defer done()
	return s.copyStream(w, withUsualName(r), sendstream.Limits{
		Watch:     func(c *sendstream.Command) { sent.watch(c); orphaned.watch(c) },
		BeforeEnd: func() (*sendstream.Command, error) { c, err, _ := more(); return c, err },
	})
}

// walk visits the items in leaves written in transaction since or later.
func (s *sendPlan) walk(ctx context.Context, since uint64, visit func(fstree.Item) error) error {
	lowest := fstree.Key{ID: fstree.RootInode}
	highest := fstree.Key{ID: fstree.LastFreeID}
	for it, err := range fstree.SearchSince(s.snapshot, s.sub.ID, since, lowest, highest) {
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		isPrivate, err := s.private.has(it.ID)
		if err != nil {
			return err
		}
		if isPrivate {
			continue
		}
		if err := visit(it); err != nil {
			return err
		}
	}
	return nil
}

// since returns the first transaction after the parent, or 0 for a full stream. For a snapshot of a
// received subvolume it ignores the creation transaction, because the data being sent may have been
// received before that snapshot was taken.
func (s *sendPlan) since() uint64 {
	switch {
	case s.parent.ID == 0:
		return 0
	case s.forked != 0:
		return s.forked + 1
	case !s.parent.ReceivedUUID.IsZero():
		return s.parent.CTransID + 1
	}
	return max(s.parent.CTransID, s.parent.OTransID) + 1
}

// isEncoded reports whether compressed extents are sent as they are stored.
func (s *sendPlan) isEncoded() bool { return s.flags&sendCompressed != 0 }

// pipeSize is the largest pipe buffer available without privilege. It minimizes stalls in SEND.
const pipeSize = 1 << 20

// sendPipe returns a pipe for the output of SEND. Both ends are blocking: SEND treats EAGAIN as a
// failure, and Go's poller would wake for every small write even without a reader. Closing the read
// end does not interrupt a pending read. That read returns after the kernel's next write, and SEND
// then fails.
func sendPipe() (r, w *os.File, err error) {
	var fd [2]int
	if err := unix.Pipe2(fd[:], unix.O_CLOEXEC); err != nil {
		return nil, nil, fmt.Errorf("create pipe: %w", err)
	}
	_, _ = unix.FcntlInt(uintptr(fd[1]), unix.F_SETPIPE_SZ, pipeSize) // affects only speed
	return os.NewFile(uintptr(fd[0]), "send stream"), os.NewFile(uintptr(fd[1]), "send stream"), nil
}

// A read of fewer than shortRead bytes means that the kernel is the bottleneck. During batchDelay
// it fills only a fraction of the pipe.
const (
	shortRead  = 64 << 10
	batchDelay = time.Millisecond
)

// batchingReader pauses after a short read so that data arrives in fewer, larger reads. Waking for
// every command costs about 50% more CPU time when replicating small files. It is not safe for
// concurrent use.
type batchingReader struct {
	src   io.Reader
	short bool // the previous read was short
}

func (r *batchingReader) Read(b []byte) (int, error) {
	if r.short {
		<-time.After(batchDelay)
	}
	n, err := r.src.Read(b)
	r.short = n < min(shortRead, len(b))
	return n, err
}
