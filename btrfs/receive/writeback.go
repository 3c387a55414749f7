package receive

import (
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// writeback starts flushing the applier's writes in the background and closes finished files.
// On its own, the kernel starts only after 30 s or when a tenth of memory is dirty. The disk
// and other CPUs would idle until then and stall the stream while they catch up.
//
// Small files benefit too. btrfs reserves metadata space for each unflushed file, and a 16 GiB
// pool runs out after a few thousand. Without writeback, receiving 40,000 files blocks 17,000
// times and takes 25% longer.
//
// Correctness does not depend on writeback, because the next syncfs flushes anything it skips.
// It is not safe for concurrent use. The zero value is ready to use.
type writeback struct {
	next []piece
	size int64        // file bytes covered by next
	work chan []piece // nil while no worker is running
	done chan struct{}
}

// piece is a byte range of a file.
type piece struct {
	file     *os.File
	from, to int64 // bytes
	last     bool  // close the file after this piece
}

// Limits on the size of a batch and the length of the queue. Batches that do not fit are left
// to syncfs. At most 4*maxPieces files are open.
const (
	maxPieces        = 64
	batchBytes       = 4 << 20
	maxQueuedBatches = 2
)

// maxPieceBytes is the size at which a long write is split into pieces. Extents end at these
// boundaries.
const maxPieceBytes = 16 << 20

func (w *writeback) add(p piece) {
	w.next, w.size = append(w.next, p), w.size+p.to-p.from
	if len(w.next) >= maxPieces || w.size >= batchBytes {
		w.submit()
	}
}

// submit queues the current batch without blocking. If the queue is full, the data is left to
// syncfs.
func (w *writeback) submit() {
	if w.work == nil {
		w.work, w.done = make(chan []piece, maxQueuedBatches), make(chan struct{})
		go w.worker()
	}
	select {
	case w.work <- w.next:
	default:
		closeAll(w.next)
	}
	w.next, w.size = nil, 0
}

// worker flushes batches until the queue is closed.
func (w *writeback) worker() {
	defer close(w.done)
	for pieces := range w.work {
		for _, p := range pieces {
			switch length := p.to - p.from; {
			case length >= maxPieceBytes:
				btrfs.WriteBehind(p.file, p.to)
			case length > 0:
				_ = unix.SyncFileRange(int(p.file.Fd()), p.from, p.to-p.from, unix.SYNC_FILE_RANGE_WRITE) // best effort
			}
		}
		closeAll(pieces)
	}
}

// wait stops the worker and closes all finished files. Only the applier's current file stays
// open.
func (w *writeback) wait() {
	closeAll(w.next)
	if w.work != nil {
		close(w.work)
		<-w.done
	}
	*w = writeback{}
}

func closeAll(pieces []piece) {
	for _, p := range pieces {
		if p.last {
			release(p.file) // syncfs reports any write error
		}
	}
}
