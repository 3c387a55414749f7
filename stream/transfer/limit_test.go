package transfer

import (
	"context"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"
)

func TestPaced_SharesLimitFairly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared, own := NewLimit(), NewLimit()
		shared.SetLimit(1e6)
		begun := time.Now()
		var sent [2]int
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		var all sync.WaitGroup
		for i := range sent {
			all.Go(func() {
				for err := error(nil); err == nil; {
					var n int
					n, err = Paced(ctx, io.Discard, []*rate.Limiter{shared, own}, make([]byte, 100_000))
					sent[i] += n
				}
			})
		}
		all.Wait()
		most := 10.0 * 1e6 * overhead / (overhead + 1)
		if got := float64(sent[0] + sent[1]); got < 0.95*most || got > 1.05*most {
			t.Errorf("%.0f bytes in %v, want %.0f", got, time.Since(begun), most)
		}
		if sent[0] < sent[1]*9/10 || sent[1] < sent[0]*9/10 {
			t.Errorf("one run got %d, the other %d", sent[0], sent[1])
		}
	})
}

func TestPaced_SpeedsUpWhenLimitIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLimit()
		l.SetLimit(1e6)
		time.AfterFunc(time.Second, func() { l.SetLimit(rate.Inf) })
		begun := time.Now()
		if n, err := Paced(t.Context(), io.Discard, []*rate.Limiter{l}, make([]byte, 100e6)); n != 100e6 || err != nil {
			t.Error(n, err)
		}
		if took := time.Since(begun); took > 1100*time.Millisecond {
			t.Errorf("took %v", took)
		}
	})
}
