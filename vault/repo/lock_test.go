package repo

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/internal/machine/container"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

func expectLocked(t *testing.T, err error) {
	t.Helper()
	if _, ok := errors.AsType[*LockedError](err); !ok {
		t.Fatalf("got error %v, want a LockedError", err)
	}
}

func (f *fixture) plantLock(lock format.Lock) {
	f.t.Helper()
	file, err := format.NewCodec(f.key).EncodeLock(lock)
	f.must(err)
	f.memory.Put(handle(backend.Lock, format.Hash(file)), file)
}

func (f *fixture) tryPrune() error {
	_, err := f.Prune(f.t.Context(), PruneOptions{})
	return err
}

func TestJudgeLock(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	shared := func(age time.Duration) format.Lock { return format.Lock{Time: now.Add(-age)} }
	exclusive := func(age time.Duration) format.Lock { return format.Lock{Time: now.Add(-age), Exclusive: true} }
	tests := []struct {
		name                 string
		other                otherLock
		read, write, destroy verdict
	}{
		{"shared", otherLock{Lock: shared(0)}, compatible, compatible, conflicting},
		{"exclusive", otherLock{Lock: exclusive(0)}, conflicting, conflicting, conflicting},
		{"ours", otherLock{Lock: exclusive(0), ours: true}, leftOver, leftOver, leftOver},
		{"dead process", otherLock{Lock: exclusive(0), holderDied: true}, compatible, compatible, compatible},
		{"old, or a slow clock", otherLock{Lock: exclusive(time.Hour)}, compatible, conflicting, conflicting},
		{"old and unchanged", otherLock{Lock: exclusive(time.Hour), watched: watchFor}, compatible, stale, stale},
		{"unchanged but young", otherLock{Lock: exclusive(staleAfter), watched: staleAfter}, conflicting, conflicting, conflicting},
		{"fast clock", otherLock{Lock: exclusive(-time.Hour), watched: watchFor}, conflicting, conflicting, conflicting},
		{"fast clock, unchanged", otherLock{Lock: shared(-time.Hour), watched: time.Hour}, compatible, stale, stale},
		{"unreadable", otherLock{watched: watchFor}, compatible, compatible, conflicting},
		{"unreadable, unchanged", otherLock{watched: time.Hour}, compatible, stale, stale},
	}
	for _, test := range tests {
		got := []verdict{judgeLock(test.other, reading, now), judgeLock(test.other, writing, now), judgeLock(test.other, deleting, now)}
		if want := []verdict{test.read, test.write, test.destroy}; !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", test.name, got, want)
		}
	}
}

func TestLock_LiveHolderWithWrongClockKeepsIt(t *testing.T) {
	for _, skew := range []time.Duration{0, -48 * time.Hour, 48 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			f := inMemory(t)
			holder := f.client(f.memory, "")
			holder.options.Now = func() time.Time { return time.Now().Add(skew) }
			holder.restart()
			f.must(holder.Write(t.Context(), func(ctx context.Context, w *Writer) error {
				for range 12 {
					expectLocked(t, f.tryPrune())
					time.Sleep(7*time.Minute + time.Second)
				}
				_, err := writeSnapshot(ctx, w, []int{1})
				return err
			}))
			f.prune()
		})
	}
}

func TestLock_StaleLockIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.backup(1)
		f.plantLock(format.Lock{Time: time.Now().Add(-time.Hour), Exclusive: true, Hostname: "elsewhere", PID: 1})
		f.expectRestores()
		expectLocked(t, f.tryPrune())
		time.Sleep(watchFor)
		f.restart()
		f.prune()
		if locks := f.memory.Handles(backend.Lock); len(locks) > 0 {
			t.Errorf("left %v", locks)
		}
	})
}

func TestLock_ProcessOnThisHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		const impossiblePID = 1<<22 + 1
		host, err := os.Hostname()
		f.must(err)
		f.plantLock(format.Lock{Time: time.Now(), Exclusive: true, Hostname: host, PID: impossiblePID})
		f.prune()
		f.plantLock(format.Lock{Time: time.Now(), Hostname: host, PID: os.Getpid()})
		expectLocked(t, f.tryPrune())
	})
}

func TestLock_ProcessOutsideTheContainer(t *testing.T) {
	t.Setenv(container.Variable, "btrmesh")
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		const invisiblePID = 1<<22 + 1
		host, err := os.Hostname()
		f.must(err)
		f.plantLock(format.Lock{Time: time.Now(), Hostname: host, PID: invisiblePID})
		expectLocked(t, f.tryPrune())
	})
}

func TestLock_OwnLeftoverDoesNotBlock(t *testing.T) {
	for _, loss := range []string{"cache", "boot"} {
		synctest.Test(t, func(t *testing.T) {
			f := inMemory(t)
			f.must(f.session(t.Context(), deleting, func(context.Context, *Reader) error {
				f.memory.KillAfter(0)
				return nil
			}))
			f.memory.Revive()
			if loss == "cache" {
				f.must(os.RemoveAll(f.options.CacheDir))
			}
			f.restart()
			if loss == "boot" {
				f.locker.mark = "after a reboot"
			}
			f.backup(1)
			if locks := f.memory.Handles(backend.Lock); len(locks) > 0 {
				t.Errorf("left %v", locks)
			}
		})
	}
}

func TestLock_LossEndsTheSession(t *testing.T) {
	works := []func(context.Context, *Writer) error{
		func(ctx context.Context, _ *Writer) error {
			<-ctx.Done()
			return ctx.Err()
		},
		func(ctx context.Context, w *Writer) error {
			_, err := writeSnapshot(ctx, w, []int{1})
			return err
		},
	}
	for _, work := range works {
		synctest.Test(t, func(t *testing.T) {
			f := inMemory(t)
			err := f.Write(t.Context(), func(ctx context.Context, w *Writer) error {
				f.memory.Delete(f.memory.Handles(backend.Lock)[0])
				return work(ctx, w)
			})
			expectError(t, err, ErrLockLost)
			if files := slices.Concat(f.memory.Handles(backend.Index), f.memory.Handles(backend.Snapshot)); len(files) > 0 {
				t.Errorf("wrote %v without the lock", files)
			}
			f.backup(1)
		})
	}
}

func TestPrune_WaitsForSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		pruned := make(chan error, 1)
		f.read(func(context.Context, *Reader) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			_, err := f.Prune(ctx, PruneOptions{})
			expectError(t, err, context.DeadlineExceeded)
			go func() { pruned <- f.tryPrune() }()
			synctest.Wait()
			f.backup(1)
			if locks := f.memory.Handles(backend.Lock); len(locks) != 1 || len(pruned) > 0 {
				t.Errorf("the locks are %v, and %d prunes have ended", locks, len(pruned))
			}
			return nil
		})
		f.must(<-pruned)
		f.must(f.session(t.Context(), deleting, func(ctx context.Context, _ *Reader) error {
			ctx, cancel := context.WithTimeout(ctx, time.Hour)
			defer cancel()
			expectError(t, f.Read(ctx, nil), context.DeadlineExceeded)
			return nil
		}))
	})
}

// laggingLocks lists no lock file before a time.
type laggingLocks struct {
	backend.Backend
	until time.Time
}

func (l laggingLocks) List(ctx context.Context, kind backend.Kind, visit func(backend.Info) error) error {
	if kind == backend.Lock && time.Now().Before(l.until) {
		return nil
	}
	return l.Backend.List(ctx, kind, visit)
}

func TestLock_IsSeenInAListingThatLags(t *testing.T) {
	for _, purpose := range []access{writing, deleting} {
		synctest.Test(t, func(t *testing.T) {
			f := inMemory(t)
			f.plantLock(format.Lock{Time: time.Now(), Exclusive: true})
			late := f.client(laggingLocks{f.memory, time.Now().Add(150 * time.Millisecond)}, "")
			expectLocked(t, late.session(t.Context(), purpose, func(context.Context, *Reader) error { return nil }))
		})
	}
}

func TestRemoveKeys_ExcludesOtherPrograms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		remove := func(ctx context.Context, _ *Reader) error { return f.RemoveKeys(ctx, nil) }
		f.read(remove)
		f.plantLock(format.Lock{Time: time.Now()})
		expectLocked(t, f.Read(t.Context(), remove))
	})
}
