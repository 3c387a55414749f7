// Package platform declares everything that a node takes from its machine. The daemon opens the real
// resources, and the simulated cluster substitutes its own.
package platform

import (
	"context"
	"net"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
)

// Resources are the dependencies of a node. The node does not close them.
type Resources struct {
	Identity      *certs.Identity
	Store         *state.Store
	Pools         *pools.Set
	Clock         func() time.Time    // the wall clock
	StreamVersion uint32              // the kernel's newest send stream version
	Limitations   []control.Condition // of the kernel and the daemon's privileges

	Conn       net.PacketConn                                // the UDP port
	TCP        net.Listener                                  // same port number as Conn; may be nil
	Socket     net.Listener                                  // nil: no local API
	Loopback   func(context.Context) (net.PacketConn, error) // opens a socket for copies between local pools
	Interfaces func() ([]net.Addr, error)                    // lists host addresses; nil in simulations

	// Locate searches the local network, and returns the unauthenticated host:port that appliances announce. It is nil if
	// discovery is off.
	Locate func(context.Context) (map[certs.ID][]string, error)

	// These are nil outside simulations.
	DialTCP    func(ctx context.Context, address string) (net.Conn, error)
	DialBucket func(ctx context.Context, network, address string) (net.Conn, error)
}
