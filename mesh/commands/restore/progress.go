package restore

import (
	"fmt"

	"btrmesh/internal/machine/openfiles"
	"btrmesh/mesh/core/operation"
)

// Progress reports to the followers of an operation. The zero value, for a dry run, reports nothing.
type Progress struct{ o *operation.Operation }

// ProgressOf returns the Progress of an operation.
func ProgressOf(o *operation.Operation) Progress { return Progress{o} }

// Step names the work in progress.
func (p Progress) Step(format string, args ...any) {
	if p.o != nil {
		p.o.SetStep(fmt.Sprintf(format, args...))
	}
}

// Percent returns a function that reports how much of a share is done.
func (p Progress) Percent(share, verb string) func(done, total int64) {
	last := int64(-1)
	return func(done, total int64) {
		if now := 100 * done / max(total, 1); now != last {
			last = now
			p.Count(func() int64 { return 0 }) // a transfer before it has ended
			p.Step("%s: %d%% %s", share, now, verb)
		}
	}
}

// Search reports how far a search for open files has got.
func (p Progress) Search(share string, files openfiles.Checked) {
	p.Count(func() int64 { return 0 }) // a transfer before it has ended
	p.Step("%s: %s", share, files)
}

// Count sets the function that tells the bytes of the present step.
func (p Progress) Count(bytes func() int64) {
	if p.o != nil {
		p.o.CountWith(bytes)
	}
}
