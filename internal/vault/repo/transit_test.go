package repo

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/internal/support/throttle"
)

func TestWrite_DoesNotWaitForTheLimitOfAnotherWriter(t *testing.T) {
	const files, fileBytes, slowLimit, startDelay, slack = 20, 1 << 20, 100 << 10, 10 * time.Second, 3 * time.Second
	for name, limit := range map[string]int64{"unlimited": 0, "same limit": slowLimit, "higher limit": 10 * slowLimit} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := inMemory(t)
				write := func(firstSeed int, limit int64) {
					began := time.Now()
					err := f.Write(throttle.With(t.Context(), throttle.New(limit)), func(ctx context.Context, w *Writer) error {
						_, err := writeSnapshot(ctx, w, seeds(firstSeed, firstSeed+2*files, 2))
						return err
					})
					allowed := slack
					if limit > 0 {
						allowed += files * fileBytes * time.Second / time.Duration(limit)
					}
					if took := time.Since(began); err != nil || took > allowed {
						t.Errorf("a write with the limit %d took %s, want at most %s; error: %v", limit, took, allowed, err)
					}
				}
				var slow sync.WaitGroup
				slow.Go(func() { write(fileBytes, slowLimit) })
				time.Sleep(startDelay)
				write(fileBytes+2*files, limit)
				slow.Wait()
			})
		})
	}
}
