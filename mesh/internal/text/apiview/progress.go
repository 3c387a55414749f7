package apiview

import (
	"time"

	"btrmesh/mesh/control"
)

// Work is the state of one task, for the overall progress of its source or target.
type Work struct {
	Active, Last *control.Run // either may be nil
	NeedsFirst   bool         // it has no copy yet, and is on the way to one
	InFirstBatch bool         // it was created with the first copies that are under way
	ShareBytes   int64        // 0: not known
}

// Progress sums up work. It returns nil if no run is active.
func Progress(work []Work) *control.Progress {
	var p control.Progress
	for _, w := range work {
		if w.Active != nil && (p.StartedAt.IsZero() || w.Active.Started.Before(p.StartedAt)) {
			p.StartedAt = w.Active.Started
		}
	}
	for _, w := range work {
		done, total, isKnown := w.bytes(p.StartedAt)
		p.DoneBytes += done
		p.TotalBytes += max(done, total)
		p.FirstCopy = p.FirstCopy || w.NeedsFirst
		if !isKnown {
			p.Unmeasured++
		}
		switch {
		case w.Active != nil:
			p.Running++
			if rate := w.Active.BytesPerSecond; rate != nil {
				p.BytesPerSecond += *rate
			}
		case w.NeedsFirst:
			p.Waiting++
		}
	}
	if p.Running == 0 {
		return nil
	}
	return &p
}

// bytes returns the share of w in a progress that began at start.
func (w Work) bytes(start time.Time) (done, total int64, isKnown bool) {
	switch {
	case w.Active != nil && w.Active.EstimateBytes > 0 && (w.NeedsFirst || !w.InFirstBatch):
		return w.Active.AppliedBytes, w.Active.EstimateBytes, true
	case w.NeedsFirst:
		if w.Active != nil {
			done = w.Active.AppliedBytes
		}
		return done, w.ShareBytes, w.ShareBytes > 0
	case w.Active != nil && w.InFirstBatch: // it catches up after its first copy
		return w.ShareBytes + w.Active.AppliedBytes, w.ShareBytes + w.Active.EstimateBytes, true
	case w.Active != nil:
		return w.Active.AppliedBytes, 0, false
	case w.InFirstBatch && w.ShareBytes > 0:
		return w.ShareBytes, w.ShareBytes, true
	case w.Last != nil && w.Last.Result == control.ResultOK && (w.InFirstBatch || w.Last.Ended.After(start)):
		return w.Last.AppliedBytes, w.Last.AppliedBytes, true
	default:
		return 0, 0, true
	}
}
