// Package memory shares one budget among the large buffers of a process.
//
// Work that cannot do with less, such as decoding a picture, makes a claim and waits for it. Work that is only faster with
// more, such as a transfer, asks for a loan, and continues with small buffers if that is refused. A borrower never waits, so
// there is no deadlock, and one that hangs does not stop the others.
package memory

import (
	"context"
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

// Total is the size of a Budget in bytes. It fits a progressive JPEG of 24 megapixels.
const Total = 192 << 20

// patience is the time after the last loan from which a claim no longer waits for loans. A storage that hangs may keep
// them for hours.
const patience = 20 * time.Second

// Budget divides Total among claims and loans. It is safe for concurrent use.
type Budget struct {
	claims *semaphore.Weighted // admits them in order

	mu         sync.Mutex
	wanted     int64 // by all claims, granted or not
	claimed    int64 // by those that wait for no other claim
	lent       int64
	lastLoan   time.Time
	repaid     chan struct{} // closed when a loan is returned; nil if no claim waits
	hasGarbage bool          // the buffers of a returned loan may still be resident
}

// NewBudget returns an unused Budget.
func NewBudget() *Budget { return &Budget{claims: semaphore.NewWeighted(Total)} }

// Claim waits until bytes, at most Total, are available. No loan can delay it by more than 20 seconds; the budget is then
// exceeded. The caller must call release once, after it has dropped its buffers.
func (b *Budget) Claim(ctx context.Context, bytes int64) (release func(), _ error) {
	b.add(&b.wanted, bytes)
	if err := b.claims.Acquire(ctx, bytes); err != nil {
		b.add(&b.wanted, -bytes)
		return nil, err
	}
	b.add(&b.claimed, bytes)
	free := func() {
		b.add(&b.claimed, -bytes)
		b.add(&b.wanted, -bytes)
		b.claims.Release(bytes)
	}
	if err := b.awaitLoans(ctx); err != nil {
		free()
		return nil, err
	}
	if bytes < collectFrom {
		return free, nil
	}
	if b.takeGarbage() {
		runtime.GC() // a sync.Pool outlasts one collection
		debug.FreeOSMemory()
	}
	return func() {
		runtime.GC()
		free()
	}, nil
}

// collectFrom is the size from which a claim does not wait for the garbage collector to free the buffers before and after it.
const collectFrom = 16 << 20

func (b *Budget) add(total *int64, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	*total += bytes
}

func (b *Budget) takeGarbage() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	had := b.hasGarbage
	b.hasGarbage = false
	return had
}

func (b *Budget) awaitLoans(ctx context.Context) error {
	for {
		repaid, deadline := b.overdraft()
		if repaid == nil {
			return nil
		}
		select {
		case <-repaid:
		case <-time.After(time.Until(deadline)):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// overdraft returns a channel and a time to wait for, or nil if the claims and loans fit.
func (b *Budget) overdraft() (repaid <-chan struct{}, deadline time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.claimed+b.lent <= Total {
		return nil, time.Time{}
	}
	if b.repaid == nil {
		b.repaid = make(chan struct{})
	}
	return b.repaid, b.lastLoan.Add(patience)
}

// Loan is a part of a Budget. The zero value is no loan. It must have one owner at a time.
type Loan struct {
	budget *Budget
	bytes  int64
}

// Borrow lends bytes if no claim needs them. It does not wait. A nil Budget lends any amount.
func (b *Budget) Borrow(bytes int64) (_ Loan, isGranted bool) {
	if b == nil {
		return Loan{bytes: bytes}, true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.wanted+b.lent+bytes > Total {
		return Loan{}, false
	}
	b.lent += bytes
	b.lastLoan = time.Now()
	return Loan{budget: b, bytes: bytes}, true
}

// IsZero reports whether l holds nothing.
func (l *Loan) IsZero() bool { return l.bytes == 0 }

// Return ends the loan. It may be repeated.
func (l *Loan) Return() {
	b, bytes := l.budget, l.bytes
	*l = Loan{}
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lent -= bytes
	b.hasGarbage = true
	if b.repaid != nil {
		close(b.repaid)
		b.repaid = nil
	}
}
