package stream

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"time"

	"btrmesh/certs"
)

// stagger is the delay between connection attempts to successive addresses (RFC 8305 section 5).
const stagger = 250 * time.Millisecond

// candidate is an address to dial, both as given and as resolved.
type candidate struct {
	text string
	addr netip.AddrPort
}

type outcome[T any] struct {
	dest candidate
	got  T
	err  error
}

// resolved is the result of a host name lookup.
type resolved struct {
	text       string
	candidates []candidate
	err        error
}

// race calls try concurrently for all addresses of peer, with staggered starts and a limit of
// handshakeTimeout each. A host name is tried as soon as it resolves. race returns the first
// success, cancels the other attempts and passes any later success to drop. If all attempts fail,
// it returns the peer's rejection if there was one, and otherwise *UnreachableError.
func race[T any](
	ctx context.Context, peer certs.ID, addrs []string,
	try func(context.Context, netip.AddrPort) (T, error), drop func(T),
) (winner T, err error) {
	outer := ctx
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	finish, names, running := make(chan outcome[T]), make(chan resolved), 0
	begin := func(candidates []candidate) {
		running += len(candidates)
		for i, dest := range candidates {
			go func() { finish <- run(ctx, time.Duration(i)*stagger, dest, try) }()
		}
	}
	candidates, texts := splitAddrs(addrs)
	begin(candidates)
	for _, text := range texts {
		go func() {
			found, err := lookup(ctx, text)
			names <- resolved{text: text, candidates: found, err: err}
		}()
	}
	won := false
	var failed []Attempt
	var errs []error
	for asked := len(texts); running > 0 || asked > 0; {
		select {
		case r := <-names:
			asked--
			if r.err != nil {
				failed = append(failed, Attempt{Addr: r.text, Why: r.err.Error()})
			}
			begin(r.candidates)
		case o := <-finish:
			running--
			switch {
			case o.err != nil:
				errs = append(errs, o.err)
				failed = append(failed, Attempt{Addr: o.dest.text, Why: dialFailure(o.err)})
			case won:
				drop(o.got)
			default:
				won, winner = true, o.got
				cancel()
			}
		}
	}
	if won {
		return winner, nil
	}
	if outer.Err() != nil {
		return winner, context.Cause(outer)
	}
	return winner, bestDialError(&UnreachableError{Peer: peer, Tried: failed}, errs)
}

// run makes one attempt after a wait.
func run[T any](
	ctx context.Context, wait time.Duration, dest candidate, try func(context.Context, netip.AddrPort) (T, error),
) outcome[T] {
	o := outcome[T]{dest: dest}
	if wait > 0 {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			o.err = context.Cause(ctx)
			return o
		}
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	o.got, o.err = try(ctx, dest.addr)
	return o
}

// bestDialError prefers an explicit rejection in errs to the less informative unreachable.
func bestDialError(unreachable *UnreachableError, errs []error) error {
	for _, err := range errs {
		if why, removed := removal(err); removed {
			return &RemovedError{Peer: unreachable.Peer, Why: why}
		}
		if _, ok := errors.AsType[*RemovedError](err); ok || isAnswer(err) {
			return err
		}
		if _, ok := errors.AsType[*certs.MismatchError](err); ok && len(errs) == 1 {
			return err
		}
	}
	return unreachable
}

// unanswered reports whether a dial got no answer, or reached a different appliance.
func unanswered(err error) bool {
	return errors.As(err, new(*UnreachableError)) || errors.As(err, new(*certs.MismatchError))
}

// splitAddrs separates IP addresses from host names, preserving their order.
func splitAddrs(texts []string) (candidates []candidate, names []string) {
	for _, text := range texts {
		if a, err := netip.ParseAddrPort(text); err == nil {
			candidates = append(candidates, candidate{text: text, addr: netip.AddrPortFrom(a.Addr().Unmap(), a.Port())})
		} else {
			names = append(names, text)
		}
	}
	return candidates, names
}

// lookup resolves host:port.
func lookup(ctx context.Context, text string) (candidates []candidate, err error) {
	host, service, err := net.SplitHostPort(text)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("port %q is not a number", service)
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for _, ip := range ips {
		candidates = append(candidates, candidate{text: text, addr: netip.AddrPortFrom(ip.Unmap(), uint16(port))})
	}
	return candidates, err
}
