package repo

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/internal/memory"
	"btrmesh/test/support/backendtest"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// withBudget reopens the repository with a new budget.
func (f *fixture) withBudget() *memory.Budget {
	f.options.Memory = memory.NewBudget()
	f.restart()
	return f.options.Memory
}

func (f *fixture) expectNoLoan() {
	f.t.Helper()
	all, isFree := f.options.Memory.Borrow(memory.Total)
	if !isFree {
		f.t.Error("a loan has outlasted its session")
	}
	all.Return()
}

func (f *fixture) largestPack() (bytes int64) {
	f.t.Helper()
	f.must(f.storage.List(f.t.Context(), backend.Pack, func(file backend.Info) error {
		bytes = max(bytes, file.Size)
		return nil
	}))
	return bytes
}

func TestSessions_WorkWithoutLoans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		release, err := f.withBudget().Claim(t.Context(), memory.Total)
		f.must(err)
		files := seeds(1<<20, 1<<20+2*30, 2) // more than the small ring holds
		f.backup(files...)
		if size := f.largestPack(); size > slowPackSize {
			t.Errorf("without a loan, a pack has %d bytes", size)
		}
		f.loadFiles(files, func(*Reader) {})
		release()

		files = seeds(2<<20, 2<<20+2*10, 2)
		f.backup(files...)
		if size := f.largestPack(); size <= slowPackSize {
			t.Errorf("with free memory, the largest pack has %d bytes", size)
		}
		f.loadFiles(files, func(*Reader) {})
		f.expectNoLoan()
		f.expectSound()
	})
}

func TestWrite_YieldsMemoryToAClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const blobsBefore, maxBlobs = 10, 200
		f := inMemory(t)
		budget := f.withBudget()
		f.must(f.Write(t.Context(), func(ctx context.Context, w *Writer) error {
			granted := make(chan func(), 1)
			began := time.Now()
			for i := 0; len(granted) == 0 && i < maxBlobs; i++ {
				if i == blobsBefore {
					go func() {
						release, _ := budget.Claim(t.Context(), memory.Total)
						granted <- release
					}()
				}
				_, err := w.Save(ctx, format.DataBlob, content(1<<20+2*i))
				f.must(err)
				synctest.Wait()
				if i == blobsBefore && len(granted) > 0 {
					t.Error("the open packs have no loan")
				}
			}
			(<-granted)()
			if waited := time.Since(began); waited > 0 {
				t.Errorf("the claim waited %v for a running session", waited)
			}
			return nil
		}))
		f.expectNoLoan()
	})
}

func TestWrite_ReturnsItsLoansAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, &abandoning{Backend: backendtest.NewMemory(), packs: map[backend.Handle][]byte{}})
		f.withBudget()
		_, err := f.tryBackup(seeds(1<<20, 1<<20+2*40, 2)...)
		expectError(t, err, backend.ErrUnavailable)
		f.expectNoLoan()
	})
}
