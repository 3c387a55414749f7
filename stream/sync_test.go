package stream

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

func query(t *testing.T, from, to *node) error {
	t.Helper()
	_, err := from.Query(t.Context(), to.id, wire.Query{Kind: wire.QueryInfo})
	return err
}

func TestSync_PrecedesFirstQuery(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		a.records.fill(1, 700, 300)
		b.records.fill(2, 3000, 200)
		a.records.fill(3, 50, 1024)
		b.records.fill(3, 50, 1024)
		b.answer = func(context.Context, certs.ID, wire.Query) (wire.Answer, error) {
			if len(b.records.All()) != 3750 || a.records.Digest() != b.records.Digest() {
				t.Errorf("asked with %d and %d records", len(a.records.All()), len(b.records.All()))
			}
			return wire.Answer{}, nil
		}
		if err := query(t, a, b); err != nil {
			t.Fatal(err)
		}
		if a.records.merges != 1 || b.records.merges != 1 {
			t.Errorf("%d and %d batches", a.records.merges, b.records.merges)
		}
	})
}

func TestSync_SkippedForEqualDigests(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		a.records.fill(1, 10, 300)
		b.records.fill(1, 10, 300)
		start := time.Now()
		if err := query(t, a, b); err != nil {
			t.Fatal(err)
		}
		if a.records.merges+b.records.merges != 0 || time.Since(start) > 8*latency {
			t.Errorf("%d batches in %v", a.records.merges+b.records.merges, time.Since(start))
		}
	})
}

func TestSync_RemovalBlocksQuery(t *testing.T) {
	for name, asker := range map[string]int{"from removed peer": 1, "to removed peer": 0} {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				a, gone := f.nodes[0], f.nodes[1]
				gone.c.Member = func(certs.ID) bool { return true }
				gone.records.fill(1, 1, 100) // stands for the removal record
				a.records.merge = func(context.Context, [][]byte) error {
					f.set(func() {
						delete(f.members, gone.id)
						f.removed[gone.id] = "lost"
					})
					return nil
				}
				for _, n := range f.nodes {
					n.answer = func(context.Context, certs.ID, wire.Query) (wire.Answer, error) {
						t.Error("the query reached the handler")
						return wire.Answer{}, nil
					}
				}
				err := query(t, f.nodes[asker], f.nodes[1-asker])
				if err == nil {
					t.Error("the query succeeded")
				}
				if removed, ok := errors.AsType[*RemovedError](err); asker == 1 && (!ok || removed.Why != "lost") {
					t.Errorf("got %v", err)
				}
				synctest.Wait()
				if len(a.conns.of(gone.id)) != 0 {
					t.Error("still connected")
				}
			})
		})
	}
}

func TestSync_RequestsWaitOnBothSides(t *testing.T) {
	for name, dialler := range map[string]int{"asked by the dialler": 0, "asked by the other": 1} {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				a, b := f.nodes[0], f.nodes[1]
				b.records.fill(1, 1, 100)
				release := make(chan struct{})
				a.records.merge = func(ctx context.Context, _ [][]byte) error {
					select {
					case <-release:
					case <-ctx.Done():
					}
					return ctx.Err()
				}
				f.nodes[dialler].SendPacket(f.nodes[1-dialler].id, nil) // connects
				time.Sleep(time.Second)
				for _, pair := range [][2]*node{{a, b}, {b, a}} {
					start := time.Now()
					err := query(t, pair[0], pair[1])
					took := time.Since(start)
					busy := errors.Is(err, &wire.Refusal{Code: wire.Busy})
					if !busy || took < settleTimeout || took > settleTimeout+time.Second {
						t.Errorf("%v after %v", err, took)
					}
				}
				if _, _, err := a.Offer(t.Context(), b.id, testOffer()); !errors.Is(err, &wire.Refusal{Code: wire.Busy}) {
					t.Errorf("offer: %v", err)
				}
				close(release)
				time.Sleep(time.Second)
				if err := errors.Join(query(t, a, b), query(t, b, a)); err != nil {
					t.Error(err)
				}
				if n := len(a.conns.of(b.id)); n != 1 {
					t.Errorf("%d connections", n)
				}
			})
		})
	}
}

func TestSync_RetriesAfterFailure(t *testing.T) {
	for name, failing := range map[string]int{"at the dialler": 0, "at the other": 1} {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				a, b := f.nodes[0], f.nodes[1]
				a.records.fill(1, 1, 100)
				b.records.fill(2, 1, 100)
				left := 2
				f.nodes[failing].records.merge = func(context.Context, [][]byte) error {
					if left--; left >= 0 {
						return errors.New("disk on fire")
					}
					return nil
				}
				if err := query(t, a, b); err != nil {
					t.Error(err)
				}
				if left != -1 || a.records.Digest() != b.records.Digest() {
					t.Errorf("%d left", left)
				}
			})
		})
	}
}

func TestSyncRecords_ExchangesNewRecords(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		for seed, pair := range [][2]*node{{a, b}, {b, a}} {
			a.records.fill(10+seed, 20, 500)
			b.records.fill(20+seed, 20, 500)
			if err := pair[0].SyncRecords(t.Context(), pair[1].id); err != nil {
				t.Fatal(err)
			}
			if a.records.Digest() != b.records.Digest() {
				t.Errorf("%d and %d records", len(a.records.All()), len(b.records.All()))
			}
		}
		b.records.fill(30, 1, 100)
		a.records.merge = func(context.Context, [][]byte) error { return errors.New("disk on fire") }
		if err := b.SyncRecords(t.Context(), a.id); !errors.Is(err, &wire.Refusal{Code: wire.Internal}) {
			t.Errorf("got %v", err)
		}
		b.records.fill(31, 1, 100)
		if err := a.SyncRecords(t.Context(), b.id); err == nil {
			t.Error("SyncRecords succeeded although Merge failed")
		}
	})
}

func TestSync_OneExchangePerPeer(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		if err := query(t, a, b); err != nil {
			t.Fatal(err)
		}
		a.records.fill(1, 1, 100)
		b.records.merge = func(context.Context, [][]byte) error {
			time.Sleep(time.Second)
			return nil
		}
		var busy, fine int
		results := make(chan error)
		for range 10 {
			go func() {
				l := newLink(a.conns.best(b.id).conn, b.id, true) // a separate link bypasses the syncing semaphore
				results <- a.syncRecords(t.Context(), l)
			}()
		}
		for range 10 {
			switch err := <-results; {
			case err == nil:
				fine++
			case errors.Is(err, &wire.Refusal{Code: wire.Busy}):
				busy++
			default:
				t.Error(err)
			}
		}
		if fine != 1 || busy != 9 {
			t.Errorf("%d succeeded and %d were busy, want 1 and 9", fine, busy)
		}
	})
}

func TestSync_RejectsInvalidExchange(t *testing.T) {
	for name, lines := range map[string][]wire.Message{
		"wrong message type": {wire.Hello{}},
		"too much data": slices.Repeat([]wire.Message{
			wire.RecordPage{Records: slices.Repeat([][]byte{make([]byte, 120)}, 500), More: true},
		}, 71),
		"a record over 1 KiB": {wire.RecordPage{Records: [][]byte{make([]byte, 1025)}}},
	} {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				a, b := f.nodes[0], f.nodes[1]
				if err := query(t, a, b); err != nil {
					t.Fatal(err)
				}
				w, err := openFrameStream(t.Context(), a.conns.best(b.id), wire.KindRecords)
				if err != nil {
					t.Fatal(err)
				}
				for _, m := range lines {
					if err := w.send(m); err != nil {
						break
					}
				}
				for err == nil {
					_, err = w.receive()
				}
				if _, ok := errors.AsType[*wire.ProtocolError](classify(b.id, err)); !ok || b.records.merges != 0 {
					t.Errorf("got %v, %d batches taken", err, b.records.merges)
				}
				w.abandon(wire.CodeCancelled)
				if err := a.SyncRecords(t.Context(), b.id); err != nil {
					t.Errorf("afterwards: %v", err)
				}
			})
		})
	}
}

func TestPing_BypassesHandler(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		b.answer = func(context.Context, certs.ID, wire.Query) (wire.Answer, error) {
			t.Error("the handler was asked")
			return wire.Answer{}, nil
		}
		for range 2 {
			p, err := a.Ping(t.Context(), b.id)
			if err != nil || p.Addr != b.addr || p.TCP || p.RTT < 2*latency || p.RTT > 3*latency {
				t.Errorf("%+v, %v", p, err)
			}
		}
		f.set(func() { delete(f.members, b.id) })
		if _, err := a.Ping(t.Context(), b.id); !errors.Is(err, certs.ErrNotMember) {
			t.Errorf("got %v", err)
		}
	})
}

// An exchange that only the acceptor fails to store ends the dialler's retries.
func TestSync_AcceptorRecoversFromFullDisk(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		dialler, acceptor := f.nodes[0], f.nodes[1]
		dialler.records.fill(1, 1, 100)
		fullUntil := time.Now().Add(3 * time.Second)
		acceptor.records.merge = func(context.Context, [][]byte) error {
			if time.Now().Before(fullUntil) {
				return errors.New("the disk is full")
			}
			return nil
		}
		dialler.SendPacket(acceptor.id, nil) // connects
		time.Sleep(time.Second)
		if err := acceptor.SyncRecords(t.Context(), dialler.id); err == nil {
			t.Error("the records were stored")
		}
		err := query(t, acceptor, dialler)
		for err != nil && time.Since(fullUntil) < time.Minute {
			time.Sleep(time.Second)
			err = query(t, acceptor, dialler)
		}
		if err != nil {
			t.Error(err)
		}
	})
}
