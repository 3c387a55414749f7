package memory

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func borrow(t *testing.T, b *Budget, bytes int64) Loan {
	t.Helper()
	loan, isGranted := b.Borrow(bytes)
	if !isGranted {
		t.Fatalf("a loan of %d bytes is refused", bytes)
	}
	return loan
}

// claimLater returns a channel that receives the release function of a claim.
func claimLater(t *testing.T, b *Budget, bytes int64) chan func() {
	t.Helper()
	granted := make(chan func(), 1)
	go func() {
		release, err := b.Claim(t.Context(), bytes)
		if err != nil {
			t.Error(err)
		}
		granted <- release
	}()
	synctest.Wait()
	return granted
}

func TestBudget_WaitingClaimStopsLoans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget()
		first, second := borrow(t, b, Total/2), borrow(t, b, Total/2)
		granted := claimLater(t, b, Total-1)
		first.Return()
		first.Return()
		synctest.Wait()
		if _, isGranted := b.Borrow(1); isGranted || len(granted) > 0 {
			t.Fatalf("while half is lent, %d claims are granted, and a loan: %v", len(granted), isGranted)
		}
		began := time.Now()
		second.Return()
		release := <-granted
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the claim waited %v after the last return", waited)
		}
		rest := borrow(t, b, 1)
		rest.Return()
		release()
		borrow(t, b, Total)
	})
}

func TestBudget_StuckLoanDelaysClaimsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget()
		borrow(t, b, Total/2)
		began := time.Now()
		first, second := claimLater(t, b, Total), claimLater(t, b, Total)
		release := <-first
		synctest.Wait()
		if len(second) > 0 {
			t.Error("two claims exceed the budget")
		}
		release()
		if _, isGranted := b.Borrow(1); isGranted {
			t.Error("a loan slips in between two claims")
		}
		(<-second)()
		if waited := time.Since(began); waited != patience {
			t.Errorf("the claims waited %v, want %v", waited, patience)
		}
	})
}

func TestBudget_CancelledClaimKeepsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget()
		loan := borrow(t, b, 1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := b.Claim(ctx, Total); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("the claim ends with %v", err)
		}
		loan.Return()
		(<-claimLater(t, b, Total))()
		borrow(t, b, Total)
	})
}
