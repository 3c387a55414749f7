package shaper

import (
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

// fakeDevice supplies a forwarder's input and records its output.
type fakeDevice struct {
	in  chan []byte
	out []time.Duration // delivery time of each packet, relative to the start
	got [][]byte
	at  time.Time
}

func (e *fakeDevice) Read(p []byte) (int, error) {
	data, ok := <-e.in
	if !ok {
		return 0, io.EOF
	}
	return copy(p, data), nil
}

func (e *fakeDevice) Write(p []byte) (int, error) {
	e.out, e.got = append(e.out, time.Since(e.at)), append(e.got, p)
	return len(p), nil
}

// withForwarder runs a forwarder with profile p in a synctest bubble until use returns.
func withForwarder(t *testing.T, p Profile, use func(w *forwarder, e *fakeDevice)) {
	t.Helper()
	synctest.Test(t, func(*testing.T) {
		e := &fakeDevice{in: make(chan []byte), at: time.Now()}
		w := newForwarder(e, e, rand.New(rand.NewPCG(1, 1)))
		w.set(p)
		done := make(chan struct{})
		go w.receive()
		go w.deliver(done)
		use(w, e)
		close(e.in)
		close(done)
	})
}

// settle advances virtual time by d and waits until all other goroutines block.
func settle(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestForwarder_DeliversWhenDue(t *testing.T) {
	withForwarder(t, Profile{Delay: 25 * time.Millisecond, Rate: 100_000}, func(w *forwarder, e *fakeDevice) {
		for range 3 {
			e.in <- make([]byte, 125) // 10 ms each
		}
		settle(time.Second)
		for i, want := range []time.Duration{35 * time.Millisecond, 45 * time.Millisecond, 55 * time.Millisecond} {
			if i >= len(e.out) || e.out[i] != want {
				t.Fatalf("delivered at %v", e.out)
			}
		}
		if c := w.count(); c != (Counts{Packets: 3, Bytes: 375}) {
			t.Errorf("counts are %+v", c)
		}
	})
}

func TestForwarder_OutageDropsPacketsInFlight(t *testing.T) {
	withForwarder(t, Profile{Delay: 25 * time.Millisecond}, func(w *forwarder, e *fakeDevice) {
		e.in <- []byte("under way")
		synctest.Wait()
		w.set(Profile{Down: true})
		settle(100 * time.Millisecond)
		e.in <- []byte("during")
		settle(100 * time.Millisecond)
		w.set(Profile{})
		e.in <- []byte("after")
		settle(100 * time.Millisecond)
		if len(e.got) != 1 || string(e.got[0]) != "after" {
			t.Errorf("delivered %q", e.got)
		}
		if c := w.count(); c != (Counts{Packets: 1, Bytes: 5, Cut: 2}) {
			t.Errorf("counts are %+v", c)
		}
	})
}

func TestForwarder_ProfileChangeKeepsDeliveryTimes(t *testing.T) {
	withForwarder(t, Profile{Delay: time.Second}, func(w *forwarder, e *fakeDevice) {
		e.in <- []byte("slow")
		synctest.Wait()
		w.set(Profile{})
		e.in <- []byte("fast")
		settle(2 * time.Second)
		if len(e.got) != 2 || string(e.got[0]) != "fast" {
			t.Errorf("delivered %q", e.got)
		}
	})
}

func TestDelayQueue_IsBounded(t *testing.T) {
	var f delayQueue
	n := 0
	for f.add(time.Unix(1, 0), make([]byte, 1<<20)) {
		n++
	}
	if n != maxFlight>>20 {
		t.Errorf("the queue accepted %d MiB", n)
	}
	if data, _ := f.next(time.Unix(2, 0)); len(data) != 1<<20 || !f.add(time.Unix(1, 0), data) {
		t.Error("delivering a packet did not free its space")
	}
}
