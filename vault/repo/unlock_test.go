package repo

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

func TestUnlock_RemovesOnlyTheLocksOfOtherAppliances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.plantLock(format.Lock{Time: time.Now(), Hostname: "laptop"})
		f.plantLock(format.Lock{Time: time.Now(), Hostname: "nas-a", Owner: "other"})
		f.read(func(ctx context.Context, _ *Reader) error {
			for i, dry := range []bool{true, false} {
				got, err := f.Unlock(ctx, dry)
				f.must(err)
				if len(got.Removed) != 1 || got.Removed[0].Host != "nas-a" || len(got.Kept) != 1 {
					t.Errorf("dry=%t: got %+v", dry, got)
				}
				if locks := f.memory.Handles(backend.Lock); len(locks) != 3-i {
					t.Errorf("dry=%t: left %v", dry, locks)
				}
			}
			return nil
		})
	})
}

func TestUnlock_ReportsAHolderThatLocksAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		lock := func() { f.plantLock(format.Lock{Time: time.Now(), Exclusive: true, Owner: "other"}) }
		lock()
		time.AfterFunc(time.Second, lock)
		_, err := f.Unlock(t.Context(), false)
		expectLocked(t, err)
	})
}

// slowDeleter takes four seconds to delete a file other than a lock.
type slowDeleter struct{ backend.Backend }

func (s slowDeleter) Remove(ctx context.Context, h backend.Handle) error {
	if h.Kind != backend.Lock {
		time.Sleep(4 * time.Second)
	}
	return s.Backend.Remove(ctx, h)
}

func TestUnlock_StopsALivePrune(t *testing.T) {
	for after := time.Second; after < time.Minute; after += 9 * time.Second {
		synctest.Test(t, func(t *testing.T) {
			f := inMemory(t)
			files := seeds(1, 9, 1)
			for _, seed := range files {
				f.forget(f.backup(seed))
			}
			holder := f.client(slowDeleter{f.memory}, "")
			pruned := make(chan error, 1)
			go func() { pruned <- holder.tryPrune() }()
			time.Sleep(after)
			_, err := f.Unlock(t.Context(), false)
			f.must(err)
			if len(pruned) == 0 {
				t.Errorf("the prune still runs after an unlock at %v", after)
			}
			f.backup(files...) // needs the very blobs that the prune was deleting
			expectError(t, <-pruned, ErrLockLost)
			f.expectRestores()
		})
	}
}
