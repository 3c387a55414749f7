package stream

import (
	"context"
	"errors"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// pathStagger is the head start of each path over the next, if a peer has gateways.
const pathStagger = time.Second

// dialAny connects on the best path that answers: UDP, a tunnel, or with the help of a gateway. A peer behind NAT
// never answers on the first two, so the last does not wait for them to time out.
func (e *Endpoint) dialAny(ctx context.Context, peer certs.ID) (*link, error) {
	if e.c.TCP == nil || len(e.routesTo(peer, certs.ID{})) == 0 {
		return e.dialEither(ctx, peer, e.c.Addresses)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	paths := []func(context.Context, certs.ID) (*link, error){e.dialUDP, e.dialTunnel, e.dialThroughGateway}
	errs := make([]error, len(paths))
	winner := make(chan *link, 1)
	var attempts sync.WaitGroup
	for i, dial := range paths {
		attempts.Go(func() {
			select {
			case <-time.After(time.Duration(i) * pathStagger):
			case <-ctx.Done():
				errs[i] = context.Cause(ctx)
				return
			}
			l, err := dial(ctx, peer)
			if err != nil {
				errs[i] = err
				return
			}
			select {
			case winner <- l:
				cancel()
			default:
				l.close(wire.CodeSuperseded, "another path was faster")
			}
		})
	}
	attempts.Wait()
	if len(winner) > 0 {
		return <-winner, nil
	}
	return nil, bestPathError(errs[0], errs[1], errs[2])
}

// bestPathError prefers the peer's own answer. Otherwise it lists the attempts over UDP and at gateways.
func bestPathError(udp, tunnel, gateway error) error {
	switch {
	case !unanswered(udp):
		return udp
	case isAnswer(tunnel):
		return tunnel
	case isAnswer(gateway):
		return gateway
	}
	direct, isSilent := errors.AsType[*UnreachableError](udp)
	if indirect, ok := errors.AsType[*UnreachableError](gateway); ok && isSilent {
		direct.Tried = append(direct.Tried, indirect.Tried...)
	}
	return udp
}
