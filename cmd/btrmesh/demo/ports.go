package demo

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"syscall"
)

// The demo's ports lie below those that Linux gives to sockets by default (ip_local_port_range). A port stays unbound until
// its daemon starts, and again while that is stopped, so any program could be given one from that range.
const (
	lowestPort     = 20000
	firstEphemeral = 32768
	portsSearched  = 1000
)

// randomPort returns where to begin the search, so that concurrent demos are unlikely to choose the same ports.
func randomPort() int { return lowestPort + rand.N(firstEphemeral-portsSearched-lowestPort) }

// freeAddresses returns count different loopback addresses whose UDP ports are free, from the port first on.
func freeAddresses(ctx context.Context, first, count int) ([]string, error) {
	var free []string
	for port := first; port < first+portsSearched; port++ {
		address := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
		probe, err := new(net.ListenConfig).ListenPacket(ctx, "udp4", address)
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if err == nil {
			err = probe.Close()
		}
		if err != nil {
			return nil, fmt.Errorf("find a free port: %w", err)
		}
		if free = append(free, address); len(free) == count {
			return free, nil
		}
	}
	return nil, fmt.Errorf("fewer than %d UDP ports from %d to %d are free", count, first, first+portsSearched-1)
}
