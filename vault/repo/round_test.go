package repo

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/test/support/backendtest"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

const latency = 50 * time.Millisecond

// backupTogether runs a small backup for each context at once, on distant storage. It returns their errors.
func (f *fixture) backupTogether(contexts ...context.Context) []error {
	f.memory.SetHook(func(ctx context.Context, _ backendtest.Op, _ backend.Handle) error { return sleep(ctx, latency) })
	defer f.memory.SetHook(nil)
	filesOf := func(i int) []int { return []int{1, 2 + i} }
	ids := make([]format.ID, len(contexts))
	errs := make([]error, len(contexts))
	var sessions sync.WaitGroup
	for i, ctx := range contexts {
		sessions.Go(func() {
			errs[i] = f.Write(ctx, func(ctx context.Context, w *Writer) (err error) {
				w.OnShare(func() {})
				time.Sleep(time.Duration(i+1) * time.Millisecond) // the first one leads
				ids[i], err = writeSnapshot(ctx, w, filesOf(i))
				return err
			})
		})
		synctest.Wait()
	}
	sessions.Wait()
	for i, err := range errs {
		if err == nil {
			f.expected[ids[i]] = filesOf(i)
		}
	}
	return errs
}

func TestRound_SharesLockPacksAndIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sessions, shared = 20, 12
		f := inMemory(t)
		f.memory.TakeCounts()
		f.must(errors.Join(f.backupTogether(slices.Repeat([]context.Context{t.Context()}, sessions)...)...))
		if got := f.memory.TakeCounts().Requests(); got != 2*sessions+shared {
			t.Errorf("took %d requests, want two for each snapshot and %d for all", got, shared)
		}
		if locks := f.memory.Handles(backend.Lock); len(locks) > 0 {
			t.Errorf("locks are left: %v", locks)
		}
		f.expectSound()
	})
}

func TestRound_SurvivesKillAtEveryRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base := inMemory(t)
		for requests, isDone := 0, false; !isDone; requests++ {
			f := base.client(base.memory.Clone(), "")
			f.memory.KillAfter(requests)
			isDone = errors.Join(f.backupTogether(t.Context(), t.Context(), t.Context())...) == nil
			f.memory.Revive()
			f.expectSound()
		}
	})
}

func TestRound_CancelledSessionFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base := inMemory(t)
		for after, isDone := latency/2, false; !isDone; after += latency {
			f := base.client(base.memory.Clone(), "")
			doomed, cancel := context.WithTimeout(t.Context(), after)
			errs := f.backupTogether(doomed, t.Context(), doomed, t.Context())
			cancel()
			f.must(errors.Join(errs[1], errs[3]))
			f.expectSound()
			isDone = errs[0] == nil
		}
	})
}

func TestRound_ExpectedSessionsShareItForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.options.ExpectsSession = func() bool { return true }
		f.restart()
		f.backup(1)
		nothing := func(context.Context, *Reader) error { return nil }
		f.memory.Unplug()
		f.read(nothing)
		time.Sleep(roundLifetime)
		expectError(t, f.Read(t.Context(), nothing), backend.ErrUnavailable)
		f.memory.Revive()

		f.read(nothing)
		f.prune()
		f.expectRestores()
		f.EndRound(t.Context())
		if locks := f.memory.Handles(backend.Lock); len(locks) > 0 {
			t.Errorf("locks are left: %v", locks)
		}
	})
}
