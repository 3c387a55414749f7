package stream

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"

	"btrmesh/certs"
)

func TestRace_DoesNotWaitForPendingLookup(t *testing.T) {
	before := net.DefaultResolver
	defer func() { net.DefaultResolver = before }()
	var lookupEnded atomic.Bool
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done() // a name server that never answers
		lookupEnded.Store(true)
		return nil, ctx.Err()
	}}
	dial := func(ctx context.Context, addr netip.AddrPort) (netip.AddrPort, error) {
		if lookupEnded.Load() {
			t.Error("the address was dialled only after the lookup had ended")
		}
		return addr, ctx.Err()
	}
	want := netip.MustParseAddrPort("192.0.2.7:7945")
	addrs := []string{"nas.example.org:7945", want.String()}
	got, err := race(t.Context(), certs.ID{}, addrs, dial, func(netip.AddrPort) {})
	if err != nil || got != want {
		t.Errorf("race() = %v, %v; want %v", got, err, want)
	}
}
