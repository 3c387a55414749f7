package stream

import (
	"bytes"
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

func overTCP(certs.ID) transfer.Kind { return transfer.TCP }

func TestRun_SurvivesTCPConnectionLoss(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		a.c.LanePolicy = overTCP
		var got bytes.Buffer
		result := b.receiveInto(&got)
		want := randomBytes(24 << 20)
		out, _ := begin(t, a, b)
		defer out.Close()
		for i := 0; i < len(want); i += mib {
			if i == 8<<20 || i == 16<<20 {
				time.Sleep(time.Second)
				f.tcp.kill()
			}
			if _, err := out.Write(want[i : i+mib]); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := out.End(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := <-result; err != nil || !bytes.Equal(got.Bytes(), want) {
			t.Errorf("%d bytes, %v", got.Len(), err)
		}
	})
}

// One broken connection must not make the run fall back to QUIC.
func TestRun_StaysOnTCPAfterOneFailure(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		a.c.LanePolicy = overTCP
		var got bytes.Buffer
		result, set := b.receiveInto(&got), new(laneSet)
		out := beginOn(t, a, b, set.add)
		defer out.Close()
		data := randomBytes(8 << 20)
		if _, err := out.Write(data[:4<<20]); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		set.mu.Lock()
		first := set.open[0]
		set.mu.Unlock()
		first.Cut()
		time.Sleep(50 * time.Millisecond) // shorter than the redial delay
		if s := out.Stats(); s.Kind != transfer.TCP || s.Replaced != 1 {
			t.Errorf("%+v", s)
		}
		out.mustDeliver(t, data[4<<20:], nil, nil)
		if err := <-result; err != nil || !bytes.Equal(got.Bytes(), data) {
			t.Errorf("%d bytes, %v", got.Len(), err)
		}
	})
}

func TestRun_TCPOnlyFailsWithoutTCP(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		a.c.LanePolicy = overTCP
		f.tcp.refuse(b.addr)
		b.receiveInto(new(bytes.Buffer))
		begun := time.Now()
		_, err := a.sendAll(t.Context(), b, randomBytes(24<<20), wire.Begin{})
		no, ok := errors.AsType[*NoTCPError](err)
		if !ok || no.Addr != b.addr || no.Why != "refused" || time.Since(begun) > time.Minute {
			t.Errorf("%v after %v", err, time.Since(begun))
		}
	})
}

func TestRun_TCPOnlyDoesNotUseQUICWhileDialling(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		a.c.LanePolicy = overTCP
		a.c.DialTCP = func(ctx context.Context, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		b.receiveInto(new(bytes.Buffer))
		_, err := a.sendAll(t.Context(), b, randomBytes(1<<20), wire.Begin{})
		if _, ok := errors.AsType[*NoTCPError](err); !ok {
			t.Errorf("got %v, want a NoTCPError", err)
		}
	})
}
