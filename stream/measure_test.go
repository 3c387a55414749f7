package stream

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

func TestMeasure_CountsDeliveredBytes(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		for _, kind := range []transfer.Kind{transfer.QUIC, transfer.TCP} {
			limit := transfer.NewLimit()
			limit.SetLimit(1 << 20)
			got, err := a.Measure(t.Context(), b.id, kind, 2*time.Second, limit)
			if err != nil {
				t.Fatal(kind, err)
			}
			if got.Kind != kind || got.Bytes < 7<<18 || got.Bytes > 9<<18 {
				t.Errorf("%+v", got)
			}
			if r := got.PerSecond(); r < 900<<10 || r > 1100<<10 {
				t.Errorf("%s: %d bytes/s at a limit of 1 MiB/s, %+v", kind, r, got)
			}
		}
		synctest.Wait()
		if len(a.tcpConns.open)+len(b.tcpConns.open) != 0 || len(b.sinks.taken) != 0 {
			t.Error("a connection or sink slot leaked")
		}
	})
}

func TestMeasure_OnePerPeer(t *testing.T) {
	for _, kind := range []transfer.Kind{transfer.QUIC, transfer.TCP} {
		onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
			t.Helper()
			a, b := f.nodes[0], f.nodes[1]
			var first sync.WaitGroup
			limit := transfer.NewLimit()
			limit.SetLimit(1 << 20)
			first.Go(func() {
				if _, err := a.Measure(t.Context(), b.id, transfer.QUIC, 5*time.Second, limit); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(time.Second)
			if _, err := a.Measure(t.Context(), b.id, kind, time.Second); !errors.Is(err, &wire.Refusal{Code: wire.Busy}) {
				t.Errorf("%s: %v", kind, err)
			}
			first.Wait()
		})
	}
}

func TestMeasure_RespectsContext(t *testing.T) {
	for _, kind := range []transfer.Kind{transfer.QUIC, transfer.TCP} {
		onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
			t.Helper()
			if _, err := f.nodes[0].Measure(cancelled(t), f.nodes[1].id, kind, time.Second); err == nil {
				t.Error("Measure succeeded with a cancelled context")
			}
		})
	}
}
