package transfer

import (
	"context"
	"io"

	"golang.org/x/time/rate"

	"btrmesh/internal/throttle"
)

const (
	pieceBytes = 128 << 10 // of a write without a limit
	overhead   = 25        // packet headers add about one byte per this many payload bytes
)

// NewLimit returns a bandwidth limiter in bytes per second at the IP level. It is initially unlimited.
func NewLimit() *rate.Limiter { return throttle.New(0) }

// Paced writes b to w without exceeding any of the limits.
func Paced(ctx context.Context, w io.Writer, limits []*rate.Limiter, b []byte) (sent int, err error) {
	all := throttle.Limits(limits)
	for sent < len(b) && err == nil {
		piece := b[sent : sent+all.Piece(min(pieceBytes, len(b)-sent))]
		if err := all.Wait(ctx, len(piece)+len(piece)/overhead); err != nil {
			return sent, err
		}
		var n int
		n, err = w.Write(piece)
		sent += n
	}
	return sent, err
}
