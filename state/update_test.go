package state

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

func TestUpdate_RunsWritersOnceInArrivalOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := memory(t)
		release := make(chan struct{})
		var want, got []int
		var writers sync.WaitGroup
		for writer := range 20 {
			want = append(want, writer)
			writers.Go(func() {
				err := s.Update(func(tx *Tx) error {
					err := count(tx)
					if writer == 0 {
						<-release
					}
					got = append(got, writer)
					return err
				})
				if err != nil {
					t.Error(err)
				}
			})
			synctest.Wait()
		}
		if n := nextRun(t, s); n != 0 { // readers do not wait
			t.Errorf("%d writers overtook the first", n)
		}
		close(release)
		writers.Wait()
		if !slices.Equal(got, want) {
			t.Errorf("the writers ran in the order %v", got)
		}
	})
}

// An HTTP server recovers from the panic of a handler, so the daemon keeps running.
func TestUpdate_ContinuesAfterPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := memory(t)
		func() {
			defer func() { _ = recover() }()
			_ = s.Update(func(*Tx) error { panic("a fault") })
		}()
		update(t, s, count)
	})
}

// BenchmarkUpdate measures a burst of 32 concurrent writers on disk.
func BenchmarkUpdate(b *testing.B) {
	const burst = 32
	for _, tasks := range []int{1, burst} {
		b.Run(fmt.Sprint("tasks=", tasks), func(b *testing.B) {
			s, _, err := Open(filepath.Join(b.TempDir(), "state"), "", slog.New(slog.DiscardHandler))
			if err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				var writers sync.WaitGroup
				for writer := range burst {
					writers.Go(func() {
						if err := s.Update(func(tx *Tx) error { return countRun(tx, fmt.Sprint("task-", writer%tasks)) }); err != nil {
							b.Error(err)
						}
					})
				}
				writers.Wait()
			}
			if err := s.Close(); err != nil {
				b.Error(err)
			}
		})
	}
}
