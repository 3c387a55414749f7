package transfer

import (
	"context"
	"errors"
	"io"

	"golang.org/x/time/rate"
)

// Write sizes. Rate-limited writes are small so that runs share a limit fairly.
const (
	pieceBytes   = 128 << 10
	limitedBytes = 16 << 10 // one TLS record
	overhead     = 25       // packet headers add about one byte per this many payload bytes
)

// NewLimit returns a bandwidth limiter in bytes per second at the IP level. It is initially unlimited.
func NewLimit() *rate.Limiter { return rate.NewLimiter(rate.Inf, pieceBytes+pieceBytes/overhead) }

// Paced writes b to w without exceeding any of the limits.
func Paced(ctx context.Context, w io.Writer, limits []*rate.Limiter, b []byte) (sent int, err error) {
	for sent < len(b) && err == nil {
		piece := b[sent:min(sent+pieceBytes, len(b))]
		for _, l := range limits {
			if l.Limit() != rate.Inf {
				piece = piece[:min(len(piece), limitedBytes)]
			}
		}
		for _, l := range limits {
			err = errors.Join(err, l.WaitN(ctx, len(piece)+len(piece)/overhead))
		}
		if err != nil {
			return sent, err
		}
		var n int
		n, err = w.Write(piece)
		sent += n
	}
	return sent, err
}
