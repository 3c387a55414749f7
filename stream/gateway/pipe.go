package gateway

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"btrmesh/stream/transfer"
)

const (
	pipeBuffer = 32 << 10 // bytes per direction
	// halfOpenTimeout is how long one direction may continue after the other has ended.
	halfOpenTimeout = 30 * time.Second
)

// pipe copies bytes between two connections.
type pipe struct {
	limit   *rate.Limiter
	carried *atomic.Int64
}

// join copies in both directions until both have ended or one fails.
func (p pipe) join(ctx context.Context, a, b net.Conn) error {
	var directions errgroup.Group
	for _, ends := range [][2]net.Conn{{a, b}, {b, a}} {
		directions.Go(func() error {
			err := p.forward(ctx, ends[0], ends[1])
			if err != nil {
				return errors.Join(err, a.Close(), b.Close()) // ends the other direction
			}
			return nil
		})
	}
	return directions.Wait()
}

// forward copies until from ends, and passes the end on.
func (p pipe) forward(ctx context.Context, to, from net.Conn) error {
	buffer := make([]byte, pipeBuffer)
	limits := []*rate.Limiter{p.limit}
	for {
		n, readErr := from.Read(buffer)
		sent, err := transfer.Paced(ctx, to, limits, buffer[:n])
		p.carried.Add(int64(sent))
		switch {
		case err != nil:
			return err
		case errors.Is(readErr, io.EOF):
			return closeWrite(to)
		case readErr != nil:
			return readErr
		}
	}
}

func closeWrite(c net.Conn) error {
	half, ok := c.(interface{ CloseWrite() error })
	if !ok {
		return c.Close()
	}
	return errors.Join(half.CloseWrite(), c.SetReadDeadline(time.Now().Add(halfOpenTimeout)))
}
