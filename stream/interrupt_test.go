package stream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// An interruption at any step must fail both sides. synctest checks that no goroutine leaks.
//
//test:full
func TestRun_InterruptionFailsBothSides(t *testing.T) {
	for _, step := range []string{"have", "begin", "data", "end"} {
		for _, how := range []string{
			"disconnect by source", "disconnect by target", "silence", "source stops", "target stops",
		} {
			t.Run(step+" "+how, func(t *testing.T) {
				onNet(t, 2, latency, func(t *testing.T, f *testNet) {
					t.Helper()
					cutAt(t, f, step, how)
				})
			})
		}
	}
}

func cutAt(t *testing.T, f *testNet, step, how string) {
	t.Helper()
	a, b := f.nodes[0], f.nodes[1]
	cut := func() {
		switch how {
		case "disconnect by source":
			a.Disconnect(b.id, wire.CodeRemoved, "removed")
		case "disconnect by target":
			b.Disconnect(a.id, wire.CodeRemoved, "removed")
		case "silence":
			f.set(func() { f.drop = func(simnet.Packet) bool { return true } })
		case "source stops":
			a.stop()
		case "target stops":
			b.stop()
		}
	}
	done := make(chan error, 1)
	b.receive = func(ctx context.Context, in *Inbound) {
		err := in.Have(ctx, wire.Have{})
		if step == "have" {
			cut()
		}
		if err == nil {
			_, err = in.Begin(ctx)
		}
		if step == "begin" {
			cut()
		}
		if err == nil {
			_, err = io.CopyN(io.Discard, goAhead(ctx, in), 5<<20)
		}
		if step == "data" {
			cut()
		}
		if err == nil {
			_, err = io.Copy(io.Discard, in)
		}
		if step == "end" && err == nil {
			cut()
			<-ctx.Done()
			err = context.Cause(ctx)
		}
		done <- err
	}
	start := time.Now()
	if c, err := a.sendAll(t.Context(), b, randomBytes(12<<20), wire.Begin{}); err == nil {
		t.Errorf("source committed %+v, want an error", c)
	} else if how == "disconnect by target" && !errors.As(err, new(*RemovedError)) {
		t.Errorf("source got %v", err)
	}
	if err := <-done; err == nil {
		t.Error("target got no error")
	}
	if took := time.Since(start); took > dataIdle+5*time.Second {
		t.Errorf("took %v", took)
	}
}

func TestOutbound_CancelAbortsTarget(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		result := b.receiveInto(new(bytes.Buffer))
		ctx, cancel := context.WithCancel(t.Context())
		out, _, err := a.Offer(ctx, b.id, testOffer())
		if err != nil {
			t.Fatal(err)
		}
		if err := out.Begin(ctx, wire.Begin{}); err != nil {
			t.Fatal(err)
		}
		const cancelAfter = 250 * time.Millisecond // about 20 MiB
		time.AfterFunc(cancelAfter, cancel)
		start := time.Now()
		for err == nil {
			_, err = out.Write(randomBytes(mib))
			time.Sleep(10 * time.Millisecond)
		}
		out.Close()
		if !errors.Is(err, context.Canceled) || time.Since(start) > cancelAfter+time.Second {
			t.Errorf("source got %v after %v", err, time.Since(start))
		}
		if err := <-result; !errors.Is(err, &wire.Refusal{Code: wire.Cancelled}) {
			t.Errorf("target got %v", err)
		}
	})
}

func TestOutbound_AbortDeliversReason(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		result := f.nodes[1].receiveInto(new(bytes.Buffer))
		out, _ := begin(t, f.nodes[0], f.nodes[1])
		defer out.Close()
		out.Abort(wire.IO, "cannot read the share")
		if _, err := out.Write([]byte{1}); !errors.Is(err, ErrClosed) {
			t.Errorf("write after abort: %v", err)
		}
		err := <-result
		if r, ok := errors.AsType[*wire.Refusal](err); !ok || r.Code != wire.IO || r.Text != "cannot read the share" {
			t.Errorf("target got %v", err)
		}
	})
}

func TestInbound_EarlyReturnAbortsSource(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		_, err := f.nodes[0].sendAll(t.Context(), f.nodes[1], nil, wire.Begin{})
		if !errors.Is(err, &wire.Refusal{Code: wire.Internal}) {
			t.Errorf("source got %v", err)
		}
	})
}

func TestEndpoint_CallsRespectContext(t *testing.T) {
	hang := func(ctx context.Context, _ *Inbound) { <-ctx.Done() }
	steps := map[string]struct {
		receive func(context.Context, *Inbound)
		call    func(context.Context, *node, *node) error
	}{
		"offer": {hang, func(ctx context.Context, a, b *node) error {
			_, _, err := a.Offer(ctx, b.id, testOffer())
			return err
		}},
		"begin": {func(ctx context.Context, in *Inbound) {
			_ = in.Have(ctx, wire.Have{})
			hang(ctx, in)
		}, func(ctx context.Context, a, b *node) error {
			out, _, err := a.Offer(context.WithoutCancel(ctx), b.id, testOffer())
			if err != nil {
				return err
			}
			defer out.Close()
			return out.Begin(ctx, wire.Begin{})
		}},
		"end": {func(ctx context.Context, in *Inbound) {
			_ = in.Have(ctx, wire.Have{})
			_, _ = in.Begin(ctx)
			_ = in.Go(ctx)
			hang(ctx, in)
		}, func(ctx context.Context, a, b *node) error {
			out, _, err := a.Offer(context.WithoutCancel(ctx), b.id, testOffer())
			if err != nil {
				return err
			}
			defer out.Close()
			if err := out.Begin(ctx, wire.Begin{}); err != nil {
				return err
			}
			_, err = out.End(ctx)
			return err
		}},
		"query": {hang, func(ctx context.Context, a, b *node) error {
			b.answer = func(ctx context.Context, _ certs.ID, _ wire.Query) (wire.Answer, error) {
				<-ctx.Done()
				return wire.Answer{}, ctx.Err()
			}
			_, err := a.Query(ctx, b.id, wire.Query{Kind: wire.QueryInfo})
			return err
		}},
	}
	for name, step := range steps {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				f.nodes[1].receive = step.receive
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				start := time.Now()
				err := step.call(ctx, f.nodes[0], f.nodes[1])
				if took := time.Since(start); !errors.Is(err, context.DeadlineExceeded) || took > 4*time.Second {
					t.Errorf("%v after %v", err, took)
				}
				f.nodes[0].stop() // the peer's query handler is cancelled only when the connection ends
			})
		})
	}
}
