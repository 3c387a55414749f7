package main

import (
	"context"
	"fmt"
)

// linkDevice is the name of each end of a wired link.
const linkDevice = "wire0"

// connect joins two namespaces like a cable of the given rate, without delay or loss. The kernel shapes the
// traffic, because test/support/shaper would use a whole core at a gigabit.
func connect(ctx context.Context, a, b *netns, mbit uint) ([]endpoint, error) {
	err := runTool(ctx, "ip", "link", "add", linkDevice, "netns", a.name, "type", "veth", "peer", "name", linkDevice, "netns", b.name)
	if err != nil {
		return nil, err
	}
	ends := []endpoint{{a, "10.79.0.1"}, {b, "10.79.0.2"}}
	for _, end := range ends {
		for _, line := range [][]string{
			{"ip", "-n", end.netns.name, "address", "add", end.address + "/24", "dev", linkDevice},
			{"ip", "-n", end.netns.name, "link", "set", linkDevice, "up"},
			{
				"tc", "-n", end.netns.name, "qdisc", "add", "dev", linkDevice, "root", "tbf",
				"rate", fmt.Sprintf("%dmbit", mbit), "burst", "256kb", "latency", "10ms",
			},
		} {
			if err := runTool(ctx, line[0], line[1:]...); err != nil {
				return nil, err
			}
		}
	}
	return ends, nil
}

// sentOverLink returns the bytes that the ends of a wired link have sent together.
func sentOverLink(ctx context.Context, ends []endpoint) (total int64, err error) {
	for _, end := range ends {
		n, err := end.netns.sent(ctx, linkDevice)
		if err != nil {
			return 0, err
		}
		total += n
	}
	return total, nil
}

// describeLink names the network of a benchmark for its table.
func describeLink(mbit uint) string {
	if mbit == 0 {
		return "loopback"
	}
	return fmt.Sprintf("a link of %d Mbit/s", mbit)
}
