// Package shaper emulates a network link between two namespaces for tests and benchmarks. It forwards
// packets between two TUN devices and can delay, rate-limit, drop, reorder and duplicate them. It
// replaces tc-netem(8), which many kernels lack, and requires root.
package shaper

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
)

// Config describes the two ends of a link. Both namespaces must exist.
type Config struct {
	A, B End
	Seed uint64 // seeds the random faults, making them reproducible
}

// End is one end of a link. It appears as eth0 in its namespace.
type End struct {
	Namespace string // as in ip-netns(8)
	Address   string // in CIDR notation, such as 10.78.0.1/24
}

// Line is an emulated link. Its methods are safe for concurrent use, except for MoveA and MoveB.
type Line struct {
	ends       [2]End
	tuns       [2]io.Closer
	forwarders [2]*forwarder // from A to B, from B to A
	done       chan struct{}
	closed     sync.Once
	wg         sync.WaitGroup
}

// Open creates the devices and connects them with a fault-free link. The context applies only to the
// setup. The caller must call [Line.Close].
func Open(ctx context.Context, c Config) (*Line, error) {
	a, err := openEnd(ctx, c.A)
	if err != nil {
		return nil, err
	}
	b, err := openEnd(ctx, c.B)
	if err != nil {
		return nil, errors.Join(err, a.Close())
	}
	l := &Line{ends: [2]End{c.A, c.B}, tuns: [2]io.Closer{a, b}, done: make(chan struct{})}
	l.forwarders[0] = newForwarder(a, b, rand.New(rand.NewPCG(c.Seed, 1)))
	l.forwarders[1] = newForwarder(b, a, rand.New(rand.NewPCG(c.Seed, 2)))
	for _, w := range l.forwarders {
		l.wg.Go(w.receive)
		l.wg.Go(func() { w.deliver(l.done) })
	}
	return l, nil
}

// Set applies p to new packets in both directions. Packets in flight keep their delivery times, but are
// dropped if the link is down when they are due.
func (l *Line) Set(p Profile) error { return l.SetEach(p, p) }

// SetEach is like Set, with a separate profile for each direction.
func (l *Line) SetEach(fromA, fromB Profile) error {
	if err := errors.Join(fromA.check(), fromB.check()); err != nil {
		return err
	}
	l.forwarders[0].set(fromA)
	l.forwarders[1].set(fromB)
	return nil
}

// Counts returns the packet statistics of each direction.
func (l *Line) Counts() (fromA, fromB Counts) {
	return l.forwarders[0].count(), l.forwarders[1].count()
}

// MoveA replaces the address of end A. Packets in flight to the old address are lost.
func (l *Line) MoveA(ctx context.Context, address string) error { return l.move(ctx, 0, address) }

// MoveB is MoveA for end B.
func (l *Line) MoveB(ctx context.Context, address string) error { return l.move(ctx, 1, address) }

func (l *Line) move(ctx context.Context, end int, address string) error {
	e := l.ends[end]
	// Delete first: removing a primary address also removes the secondary addresses in its subnet.
	if err := ip(ctx, "-n", e.Namespace, "addr", "del", e.Address, "dev", device); err != nil {
		return err
	}
	if err := ip(ctx, "-n", e.Namespace, "addr", "add", address, "dev", device); err != nil {
		return err
	}
	l.ends[end].Address = address
	return nil
}

// Close stops forwarding and removes the devices. Further calls do nothing.
func (l *Line) Close() error {
	var err error
	l.closed.Do(func() {
		close(l.done)
		err = errors.Join(l.tuns[0].Close(), l.tuns[1].Close())
		l.wg.Wait()
	})
	return err
}
