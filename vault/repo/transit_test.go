package repo

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/internal/throttle"
	"btrmesh/vault/backend"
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

func TestWrite_UsesSmallPacksOutsideTheTransit(t *testing.T) {
	const files, fileBytes, highLimit = 40, 1 << 20, 5 * slowRate
	for name, c := range map[string]struct {
		sharedLimit, ownLimit int64
		wantSmall             bool
	}{
		"no limit":            {},
		"high shared limit":   {sharedLimit: highLimit},
		"own limit is higher": {sharedLimit: highLimit, ownLimit: 2 * highLimit},
		"low shared limit":    {sharedLimit: slowRate / 2, wantSmall: true},
		"only an own limit":   {ownLimit: highLimit, wantSmall: true},
		"own limit is lower":  {sharedLimit: 2 * highLimit, ownLimit: highLimit, wantSmall: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := inMemory(t)
				f.options.Limit = throttle.New(c.sharedLimit)
				f.restart()
				f.must(f.Write(throttle.With(t.Context(), throttle.New(c.ownLimit)), func(ctx context.Context, w *Writer) error {
					_, err := writeSnapshot(ctx, w, seeds(fileBytes, fileBytes+2*files, 2))
					return err
				}))
				var largest int
				for _, pack := range f.memory.Handles(backend.Pack) {
					largest = max(largest, len(f.memory.Get(pack)))
				}
				if areSmall := largest <= slowPackSize; areSmall != c.wantSmall {
					t.Errorf("the largest pack has %d bytes; want small packs: %t", largest, c.wantSmall)
				}
			})
		})
	}
}
