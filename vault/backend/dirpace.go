package backend

import (
	"context"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/internal/throttle"
)

const (
	writeSize         = 512 << 10
	writebackInterval = 100 * time.Millisecond
)

// writePaced writes size bytes of content within the limits of ctx.
func writePaced(ctx context.Context, file *os.File, content io.Reader, size int64) error {
	to := &eagerWriter{file: file, flushedAt: time.Now()}
	_, err := io.CopyBuffer(to, throttle.Upload(ctx, io.LimitReader(content, size)), make([]byte, min(size+1, writeSize)))
	return err
}

// eagerWriter starts the writeback of a file that grows slowly. A network file system would otherwise send all of it
// in one burst when it is synced.
type eagerWriter struct {
	file      *os.File
	flushedAt time.Time
}

func (w *eagerWriter) Write(p []byte) (int, error) {
	n, err := w.file.Write(p)
	if time.Since(w.flushedAt) >= writebackInterval {
		_ = unix.SyncFileRange(int(w.file.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE) // the final sync reports a failure
		w.flushedAt = time.Now()
	}
	return n, err
}
