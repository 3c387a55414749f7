package progress

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/state"
)

const (
	// togetherWithin is the time within which new tasks count as created together.
	togetherWithin = time.Minute
	// Routine runs end sooner than this, and are not worth measuring.
	measureChangesAfter = 2 * time.Second
)

// batch is the runs to one place since it was last idle.
type batch struct {
	began     time.Time         // monotonic
	startedAt time.Time         // of its first run, by the wall clock
	endedRuns map[string]uint64 // the number of each task's last run that end has counted
	finished  map[string]int64  // the bytes of each task's successful runs
	firstCopy map[string]bool   // the tasks whose first copy is, or will be, in finished
	moved     traffic           // by the runs that have ended
	meter     meter
	sizes     map[sizeKey]size
	wanted    []measurement // the sizes that the last update lacked
}

// measurement asks what a run of a task would send on top of parent, which is zero for a first copy.
type measurement struct {
	task   state.Task
	parent btrfs.UUID
}

type sizeKey struct {
	task   string
	parent btrfs.UUID
}

func (m measurement) key() sizeKey { return sizeKey{m.task.Name, m.parent} }

// size is the result of a measurement.
type size struct {
	bytes   int64
	isKnown bool // false if the measurement has failed
}

func newBatch(now time.Time) *batch {
	return &batch{
		began: now, endedRuns: map[string]uint64{}, finished: map[string]int64{}, firstCopy: map[string]bool{}, sizes: map[sizeKey]size{},
	}
}

// end counts a run that has ended.
func (b *batch) end(task string, run transfer) {
	b.startedAt = cmp.Or(b.startedAt, run.started)
	b.endedRuns[task] = run.number
	b.moved = b.moved.plus(run.moved)
	if run.succeeded {
		b.finished[task] += run.done
		b.firstCopy[task] = b.firstCopy[task] || run.isFull
	}
}

// update sums up the tasks of the place. It reports false if their copies are neither under way nor paused.
func (b *batch) update(all []work, now time.Time) (Place, bool) {
	isActive := slices.ContainsFunc(all, func(w work) bool { return w.stage == running || w.stage == queued && w.task.Failures == 0 })
	p := Place{LeftBytes: map[string]int64{}, Paused: !isActive && slices.ContainsFunc(all, work.hasBegun)}
	b.wanted = nil
	if !isActive {
		b.meter = meter{}
	}
	if !isActive && !p.Paused {
		return Place{}, false
	}
	b.recallFirstCopies(all)
	moved := b.moved
	var unfinished []work
	for _, w := range all {
		p.DoneBytes += b.finished[w.task.Name]
		p.TotalBytes += b.finished[w.task.Name]
		isCounted := w.stage == running && w.transfer.number <= b.endedRuns[w.task.Name]
		if !w.isUnfinished() || isCounted {
			continue
		}
		b.add(&p, w, now)
		moved = moved.plus(w.transfer.moved)
		unfinished = append(unfinished, w)
	}
	p.StartedAt = b.startedAt
	if isActive {
		rate := b.meter.rate(now, moved)
		p.BytesPerSecond = rate.data
		p.Remaining = remaining(unfinished, p.LeftBytes, rate)
	}
	return p, len(unfinished) > 0
}

// add adds an unfinished task to p.
func (b *batch) add(p *Place, w work, now time.Time) {
	b.startedAt = cmp.Or(b.startedAt, w.transfer.started)
	if w.lacksCopy() {
		b.firstCopy[w.task.Name] = true
		p.FirstCopy = true
	}
	if w.stage == running {
		p.Running++
	} else {
		p.Waiting++
	}
	total := b.totalOf(w, now)
	if !total.isKnown {
		p.Unmeasured++
	}
	left := max(total.bytes-w.transfer.done, 0)
	p.LeftBytes[w.task.Name] = left
	p.DoneBytes += w.transfer.done
	p.TotalBytes += w.transfer.done + left
}

// totalOf returns the size of the present or next run of a task.
func (b *batch) totalOf(w work, now time.Time) size {
	switch {
	case w.transfer.estimate > 0:
		return size{bytes: w.transfer.estimate, isKnown: true}
	case w.lacksCopy(), w.task.FullRequested, w.transfer.isFull:
		return b.sizeOf(measurement{task: w.task})
	case now.Sub(b.began) < measureChangesAfter:
		return size{}
	}
	return b.sizeOf(measurement{task: w.task, parent: w.task.Base})
}

// sizeOf returns the result of a measurement, and asks for it if there is none.
func (b *batch) sizeOf(m measurement) size {
	found, isMeasured := b.sizes[m.key()]
	if !isMeasured {
		b.wanted = append(b.wanted, m)
	}
	return found
}

// recallFirstCopies counts the first copies that belong to the unfinished ones, but ended before this batch began.
func (b *batch) recallFirstCopies(all []work) {
	var oldest time.Time
	for _, w := range all {
		if w.isUnfinished() && w.lacksCopy() && (oldest.IsZero() || w.task.Created.Before(oldest)) {
			oldest = w.task.Created
		}
	}
	for _, w := range all {
		isTogether := !oldest.IsZero() && oldest.Sub(w.task.Created) <= togetherWithin
		hasEndedLater := w.task.CommittedAt.After(oldest)
		if !isTogether || !hasEndedLater || w.lacksCopy() || w.stage == running || b.firstCopy[w.task.Name] {
			continue
		}
		if found := b.sizeOf(measurement{task: w.task}); found.isKnown {
			b.finished[w.task.Name] = found.bytes
			b.firstCopy[w.task.Name] = true
		}
	}
}
