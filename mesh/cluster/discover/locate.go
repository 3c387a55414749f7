package discover

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"

	"btrmesh/certs"
)

// Locate searches briefly, and returns the host:port that other appliances announce. Like those of Find, the results are
// unauthenticated. They lie in this machine's subnets, so that no announcement can make it dial the Internet.
func Locate(ctx context.Context, self certs.ID, log *slog.Logger) (map[certs.ID][]string, error) {
	const queries = 2 // a responder multicasts only once a second
	found, err := Find(ctx, self, queries*queryTimeout, log)
	if err != nil {
		return nil, err
	}
	local, err := multicastLinks()
	if err != nil {
		return nil, fmt.Errorf("locate: %w", err)
	}
	return onLink(found, local), nil
}

// onLink returns the addresses in found that lie in a subnet of a local link.
func onLink(found []Found, local []link) map[certs.ID][]string {
	var subnets []netip.Prefix
	for _, l := range local {
		subnets = append(subnets, l.prefixes...)
	}
	addresses := map[certs.ID][]string{}
	for _, f := range found {
		if slices.ContainsFunc(subnets, func(subnet netip.Prefix) bool { return subnet.Contains(f.Addr.Addr()) }) {
			addresses[f.ID] = append(addresses[f.ID], f.Addr.String())
		}
	}
	return addresses
}
