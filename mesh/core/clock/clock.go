// Package clock notices when the wall clock jumps, so that no protection expires because of a wrong time.
package clock

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state"
)

// While the daemon is stopped or the machine sleeps, only the wall clock measures time. These limits say
// how much of it is believed.
const (
	maxStepBack     = time.Hour
	maxGap          = 48 * time.Hour
	maxConfirmedGap = 180 * 24 * time.Hour // if the clock of another member agrees
	maxDisagreement = time.Hour
	maxBetweenGaps  = 31 * 24 * time.Hour // for a gap to count as a repetition of the previous one
)

// maxStepsKept limits the stored steps back.
const maxStepsKept = 4

// Deps are the dependencies of a Watch.
type Deps struct {
	Store *state.Store
	Log   *slog.Logger
	Now   func() time.Time // the wall clock
}

// Watch compares the wall clock with the time that has really passed. It is safe for concurrent use.
type Watch struct {
	Deps

	load sync.Once

	mu          sync.Mutex
	seen        time.Time // the last reading of the wall clock
	seenAt      time.Time // the monotonic time of that reading
	steadySince time.Time
	beforeGap   time.Time // steadySince before a gap that a member can still confirm; otherwise zero
	lastGap     state.ClockGap

	stepsBack []model.StepBack // replaced, but never modified
}

// New returns a Watch. It does no I/O.
func New(d Deps) *Watch { return &Watch{Deps: d} }

// Read returns the time, and since when the clock has been steady.
func (w *Watch) Read() model.Clock {
	w.load.Do(w.restore)
	reading, jump := w.advance()
	if jump != 0 {
		w.Log.Warn("the clock jumped; pins and minimum ages start again", "by", jump.Round(time.Second).String())
		w.store()
	}
	return reading
}

// restore continues from the stored reading. Without one, the past cannot be measured.
func (w *Watch) restore() {
	me, err := state.Read(w.Store, (*state.Tx).Appliance)
	if err != nil {
		w.Log.Warn("last reading of the clock not read", "err", err)
	}
	now := w.Now().Round(0)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen = cmp.Or(me.ClockSeen, now)
	w.seenAt = time.Now()
	w.steadySince = cmp.Or(me.ClockSteadySince, now)
	w.stepsBack = me.ClockStepsBack
	w.lastGap = me.ClockGap
}

// advance takes a reading. It also returns the size of a jump since the previous one, or zero.
func (w *Watch) advance() (reading model.Clock, jump time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.Now().Round(0) // without its monotonic part
	unexplained := now.Sub(w.seen.Add(time.Since(w.seenAt)))
	w.seen = now
	w.seenAt = time.Now()
	isUnusual := unexplained < -maxStepBack || unexplained > maxGap
	if isUnusual {
		jump = w.noteStep(unexplained, now)
	}
	return model.Clock{Now: now, SteadySince: w.steadySince, StepsBack: w.stepsBack}, jump
}

// noteStep records an unusual step that has led to the reading now. It returns the step if it is a jump, and zero if it is
// believed. The caller holds mu.
func (w *Watch) noteStep(step time.Duration, now time.Time) (jump time.Duration) {
	previous := w.lastGap
	isGap := step > 0 && step <= maxConfirmedGap
	w.lastGap = state.ClockGap{}
	if isGap {
		w.lastGap = state.ClockGap{End: now, Length: step}
	}
	if isGap && repeats(w.lastGap, previous) {
		return 0
	}
	w.stepsBack = w.stepsAfter(step, now)
	w.beforeGap = time.Time{}
	if isGap {
		w.beforeGap = w.steadySince
	}
	w.steadySince = now
	return step
}

// repeats reports whether gap follows previous closely, and is hardly longer. That is a machine which is switched off regularly, as
// on weekends. Nothing would ever expire on it if each gap were a jump.
func repeats(gap, previous state.ClockGap) bool {
	between := gap.End.Add(-gap.Length).Sub(previous.End)
	return between <= maxBetweenGaps && gap.Length <= previous.Length+maxGap
}

// stepsAfter returns the steps back as of a jump that has led to the reading now. The caller holds mu.
func (w *Watch) stepsAfter(jump time.Duration, now time.Time) []model.StepBack {
	steps := slices.Clone(w.stepsBack)
	if jump > 0 {
		if last := len(steps) - 1; last >= 0 && jump >= steps[last].By-maxDisagreement { // it corrects that step
			return steps[:last]
		}
		return steps
	}
	step := model.StepBack{Last: now.Add(-jump), By: -jump}
	if step.By > maxGap { // it may correct the previous jump, before which the clock was right
		step.First = w.steadySince
	}
	steps = append(steps, step)
	return steps[max(len(steps)-maxStepsKept, 0):]
}

// Hear takes the time that another member has just reported. If it agrees, the last gap was real.
func (w *Watch) Hear(memberTime time.Time) {
	agrees := memberTime.Sub(w.Read().Now).Abs() <= maxDisagreement
	w.mu.Lock()
	confirmed := agrees && !w.beforeGap.IsZero()
	if confirmed {
		w.steadySince = w.beforeGap
		w.beforeGap = time.Time{}
	}
	w.mu.Unlock()
	if confirmed {
		w.store()
	}
}

func (w *Watch) store() {
	if err := w.Store.Update(w.put); err != nil {
		w.Log.Warn("reading of the clock not stored", "err", err)
	}
}

// Save stores the current reading, from which the next start measures the time that the daemon was stopped.
func (w *Watch) Save() error {
	w.Read()
	return w.Store.Update(w.put)
}

func (w *Watch) put(tx *state.Tx) error {
	w.mu.Lock()
	seen, steadySince, stepsBack, lastGap := w.seen, w.steadySince, w.stepsBack, w.lastGap
	w.mu.Unlock()
	return tx.ChangeAppliance(func(me *state.Appliance) {
		me.ClockSeen = seen
		me.ClockSteadySince = steadySince
		me.ClockStepsBack = stepsBack
		me.ClockGap = lastGap
	})
}
