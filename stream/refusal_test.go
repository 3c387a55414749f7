package stream

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

//test:full
func TestInbound_RefuseAtEveryStep(t *testing.T) {
	refuse := func(ctx context.Context, in *Inbound) error {
		args := map[string]string{"reserve": "5%"}
		return in.Refuse(ctx, wire.Refusal{Code: wire.NoSpace, Text: "40 GiB free", Args: args})
	}
	steps := map[string]func(context.Context, *Inbound) error{
		"offer": refuse,
		"begin": func(ctx context.Context, in *Inbound) error {
			_, err := errors.Join(in.Have(ctx, wire.Have{})), error(nil)
			_, err = in.Begin(ctx)
			return errors.Join(err, refuse(ctx, in))
		},
		"mid stream": func(ctx context.Context, in *Inbound) error {
			err := in.Have(ctx, wire.Have{})
			_, err2 := in.Begin(ctx)
			_, err3 := io.CopyN(io.Discard, goAhead(ctx, in), 5<<20)
			return errors.Join(err, err2, err3, refuse(ctx, in))
		},
		"instead of commit": func(ctx context.Context, in *Inbound) error {
			err := in.Have(ctx, wire.Have{})
			_, err2 := in.Begin(ctx)
			_, err3 := io.Copy(io.Discard, goAhead(ctx, in))
			return errors.Join(err, err2, err3, refuse(ctx, in))
		},
	}
	for name, step := range steps {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				a, b := f.nodes[0], f.nodes[1]
				done := make(chan error, 1)
				b.receive = func(ctx context.Context, in *Inbound) { done <- step(ctx, in) }
				_, err := a.sendAll(t.Context(), b, randomBytes(24<<20), wire.Begin{})
				r, ok := errors.AsType[*wire.Refusal](err)
				if !ok || r.Code != wire.NoSpace || r.Text != "40 GiB free" || r.Args["reserve"] != "5%" {
					t.Errorf("source got %v", err)
				}
				noSpace := errors.Is(err, &wire.Refusal{Code: wire.NoSpace})
				if !noSpace || !strings.Contains(err.Error(), "(remote)") {
					t.Errorf("source got %v", err)
				}
				if err := <-done; err != nil {
					t.Errorf("target got %v", err)
				}
			})
		})
	}
}

// goAhead lets the source send and returns its stream.
func goAhead(ctx context.Context, in *Inbound) io.Reader {
	if err := in.Go(ctx); err != nil {
		return io.LimitReader(nil, 0)
	}
	return in
}

func TestInbound_RejectsWrongTotals(t *testing.T) {
	lies := map[string]func(*wire.End){
		"extra byte":    func(e *wire.End) { e.Bytes++ },
		"missing chunk": func(e *wire.End) { e.Chunks-- },
		"no chunks":     func(e *wire.End) { e.Chunks = 0 },
	}
	for name, lie := range lies {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				result := f.nodes[1].receiveInto(new(bytes.Buffer))
				out, _ := begin(t, f.nodes[0], f.nodes[1])
				defer out.Close()
				if _, err := out.Write(make([]byte, 5*mib)); err != nil {
					t.Fatal(err)
				}
				if err := out.own.End(); err != nil {
					t.Fatal(err)
				}
				var e wire.End
				e.Bytes, e.Chunks, _ = out.source.Load().All()
				lie(&e)
				if err := out.send(t.Context(), e); err != nil {
					t.Fatal(err)
				}
				_, err := reply[wire.Committed](t.Context(), out)
				if !errors.Is(err, &wire.Refusal{Code: wire.BadStream}) {
					t.Errorf("source got %v", err)
				}
				if err := <-result; !errors.Is(err, wire.ErrBadStream) {
					t.Errorf("target got %v", err)
				}
			})
		})
	}
}

// corruptingConn flips a bit in each write, simulating memory corruption after checksumming.
type corruptingConn struct{ transfer.Conn }

func (f corruptingConn) Write(p []byte) (int, error) {
	p = bytes.Clone(p)
	p[len(p)-1] ^= 1
	return f.Conn.Write(p)
}

func TestInbound_RejectsCorruptChunk(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		result := f.nodes[1].receiveInto(new(bytes.Buffer))
		out := beginOn(t, f.nodes[0], f.nodes[1], func(_ int, c transfer.Conn) transfer.Conn { return corruptingConn{c} })
		defer out.Close()
		if _, err := out.Write([]byte("data")); err != nil {
			t.Fatal(err)
		}
		if _, err := out.End(t.Context()); !errors.Is(err, &wire.Refusal{Code: wire.BadStream}) {
			t.Errorf("source got %v", err)
		}
		if err := <-result; !errors.Is(err, wire.ErrBadStream) {
			t.Errorf("target got %v", err)
		}
	})
}

func TestSession_RejectsCallsOutOfOrder(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		result := make(chan error, 1)
		b.receive = func(ctx context.Context, in *Inbound) {
			if err := in.Go(ctx); !errors.Is(err, wire.ErrMisuse) {
				result <- fmt.Errorf("go before begin: %w", err)
				return
			}
			if err := in.Commit(ctx, wire.Committed{}); !errors.Is(err, wire.ErrMisuse) {
				result <- fmt.Errorf("commit before the stream has ended: %w", err)
				return
			}
			result <- receiveAll(ctx, in, io.Discard)
		}
		out, _, err := a.Offer(t.Context(), b.id, testOffer())
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		if _, err := out.Write([]byte{1}); !errors.Is(err, wire.ErrMisuse) {
			t.Errorf("write before begin: %v", err)
		}
		if err := out.Begin(t.Context(), wire.Begin{}); err != nil {
			t.Fatal(err)
		}
		if err := out.Begin(t.Context(), wire.Begin{}); !errors.Is(err, wire.ErrMisuse) {
			t.Errorf("second begin: %v", err)
		}
		if _, err := out.End(t.Context()); err != nil {
			t.Error(err)
		}
		if err := <-result; err != nil {
			t.Error(err)
		}
	})
}
