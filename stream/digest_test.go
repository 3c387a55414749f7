package stream

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/stream/wire"
)

func TestDigests_StopsOnEndRefusalOrCancel(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		batches := func(names ...string) (all []wire.Digests) {
			for _, name := range names {
				all = append(all, wire.Digests{All: []wire.Digest{{Name: []byte(name), Sums: []uint64{1}}}})
			}
			return all
		}
		var ended error
		b.digest = func(ctx context.Context, q wire.DigestQuery, send func(wire.Digests) error) error {
			for _, d := range batches("a", "b", "c") {
				if err := send(d); err != nil {
					return err
				}
			}
			switch q.Share {
			case "refused":
				return &wire.Refusal{Code: wire.Internal, Text: "no"}
			case "endless":
				for ended == nil {
					time.Sleep(time.Second)
					ended = send(wire.Digests{})
				}
				return ctx.Err()
			}
			return nil
		}
		var received []string
		handle := func(d wire.Digests) error {
			for _, one := range d.All {
				received = append(received, string(one.Name))
			}
			return nil
		}
		err := a.Digests(t.Context(), b.id, wire.DigestQuery{Share: "photos"}, handle)
		if err != nil || !slices.Equal(received, []string{"a", "b", "c"}) {
			t.Errorf("received %q, %v", received, err)
		}
		if err := a.Digests(t.Context(), b.id, wire.DigestQuery{Share: "refused"}, handle); !isRefusal(err) {
			t.Errorf("error is %v, want the refusal", err)
		}
		enough := errors.New("enough")
		err = a.Digests(t.Context(), b.id, wire.DigestQuery{Share: "endless"}, func(wire.Digests) error { return enough })
		if !errors.Is(err, enough) {
			t.Errorf("error is %v", err)
		}
		time.Sleep(3 * time.Second)
		synctest.Wait()
		if ended == nil {
			t.Error("the peer is still sending digests after cancellation")
		}
	})
}
