package files

import (
	"context"
	"io"

	"golang.org/x/time/rate"

	"btrmesh/stream/transfer"
)

// pacedWriter writes no faster than some bandwidth limits allow.
type pacedWriter struct {
	ctx    context.Context //nolint:containedctx // io.Writer takes none
	w      io.Writer
	limits []*rate.Limiter
}

func (p pacedWriter) Write(data []byte) (int, error) {
	return transfer.Paced(p.ctx, p.w, p.limits, data)
}

// pacedReader returns a reader that obeys some bandwidth limits. Flow control then slows the sender.
func pacedReader(ctx context.Context, r io.Reader, limits []*rate.Limiter) io.Reader {
	return io.TeeReader(r, pacedWriter{ctx, io.Discard, limits})
}
