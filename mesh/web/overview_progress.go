package web

import (
	"strings"
	"time"

	"btrmesh/mesh/control"
)

// showProgressAfter keeps the routine runs, which take moments, from moving the page.
const showProgressAfter = 3 * time.Second

// overallProgress is the one progress bar of the overview.
type overallProgress struct {
	Percent                    int // -1 if unknown
	Left, Amounts, Runs, Ready string
}

func (l locale) progressOf(st control.Status) *overallProgress {
	p := st.Progress
	if p == nil || !p.FirstCopy && l.Now.Sub(p.StartedAt) < showProgressAfter {
		return nil
	}
	shown := overallProgress{Percent: -1, Left: "Copying", Amounts: l.Amount(p.DoneBytes) + " so far"}
	atLeast := ""
	if p.Unmeasured > 0 {
		atLeast = "at least "
	}
	if p.TotalBytes > p.DoneBytes {
		shown.Percent = int(100 * float64(p.DoneBytes) / float64(p.TotalBytes))
		shown.Amounts = l.Amount(p.DoneBytes) + " of " + atLeast + l.Amount(p.TotalBytes)
	}
	if left, isKnown := p.Remaining(); isKnown && shown.Percent >= 0 {
		shown.Left = "About " + l.Span(left) + " left"
		shown.Ready = "Should finish " + l.When(l.Now.Add(left))
		if p.Unmeasured > 0 {
			shown.Left = "At least " + l.Span(left) + " left"
			shown.Ready = "Not every share is measured yet"
		}
	}
	runs := []string{l.Number(p.Running) + " running at " + l.Rate(p.BytesPerSecond)}
	if p.Waiting > 0 {
		runs = append(runs, l.Number(p.Waiting)+" waiting")
	}
	shown.Runs = strings.Join(runs, ", ")
	return &shown
}
