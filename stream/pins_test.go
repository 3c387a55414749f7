package stream

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/stream/wire"
)

func TestOffer_CarriesAnyNumberOfPins(t *testing.T) {
	for _, count := range []int{0, wire.MaxPins, wire.MaxPins + 1, 2000} {
		onNet(t, 2, latency, func(t *testing.T, f *testNet) {
			t.Helper()
			a, b := f.nodes[0], f.nodes[1]
			offer := testOffer()
			offer.Pins = wire.Pins{Pool: btrfs.UUID{1}, Complete: true}
			for i := range count {
				offer.Pins.List = append(offer.Pins.List, wire.Pin{Snapshot: btrfs.UUID{byte(i >> 8), byte(i)}, Note: strings.Repeat("n", 255)})
			}
			for _, asks := range []bool{true, false} { // release 1.3.0 does not
				b.receive = func(ctx context.Context, in *Inbound) {
					if asks {
						got, err := in.Pins(ctx, func(wire.Pin) bool { return true })
						if err != nil || !got.Complete || !slices.Equal(got.List, offer.Pins.List) {
							t.Errorf("got %d of %d pins, %v", len(got.List), count, err)
						}
					}
					if err := receiveAll(ctx, in, io.Discard); err != nil {
						t.Error(err)
					}
				}
				out, _, err := a.Offer(t.Context(), b.id, offer)
				if err != nil {
					t.Fatal(err)
				}
				if err := out.Begin(t.Context(), wire.Begin{Snapshot: testSnapshot()}); err != nil {
					t.Fatal(err)
				}
				if _, err := out.End(t.Context()); err != nil {
					t.Error(err)
				}
				out.Close()
			}
		})
	}
}
