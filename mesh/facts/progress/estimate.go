package progress

import (
	"slices"
	"time"
)

// A rate is the mean over at least rateWindow and minSamples. On a slow line, a target reports a chunk only now and then.
const (
	rateWindow = time.Minute
	minSamples = 20

	// atLimit is the fraction of a limit from which that limit is the bottleneck.
	atLimit         = 0.8
	longestEstimate = 1000 * 24 * time.Hour
)

// traffic counts the bytes that have travelled, before and after compression.
type traffic struct{ data, wire int64 }

func (t traffic) plus(other traffic) traffic {
	return traffic{t.data + other.data, t.wire + other.wire}
}

// speed is traffic per second.
type speed struct{ data, wire float64 }

type sample struct {
	at    time.Time
	moved traffic
}

// meter computes a speed from a total that grows in steps. The zero value is ready to use.
type meter struct{ samples []sample }

// rate records the total at now. It returns zero until that has grown.
func (m *meter) rate(now time.Time, moved traffic) speed {
	m.record(sample{now, moved})
	if len(m.samples) < 2 {
		return speed{}
	}
	first := m.samples[0]
	last := m.samples[len(m.samples)-1]
	span := last.at.Sub(first.at)
	usualGap := span / time.Duration(len(m.samples)-1)
	seconds := (span + max(now.Sub(last.at)-usualGap, 0)).Seconds() // a standstill lowers the rate
	return speed{float64(last.moved.data-first.moved.data) / seconds, float64(last.moved.wire-first.moved.wire) / seconds}
}

func (m *meter) record(s sample) {
	if len(m.samples) == 0 {
		m.samples = []sample{s}
		return
	}
	switch last := m.samples[len(m.samples)-1]; {
	case s.moved.data < last.moved.data: // a run has started again
		m.samples = []sample{s}
	case len(m.samples) == 1 && s.moved == last.moved: // nothing has been sent yet
		m.samples = []sample{s}
	case s.moved.data > last.moved.data && s.at.Sub(last.at) >= sampleInterval:
		m.samples = append(m.samples, s)
	}
	for len(m.samples) > minSamples && s.at.Sub(m.samples[1].at) >= rateWindow {
		m.samples = m.samples[1:]
	}
}

// remaining estimates the time for the bytes that the tasks have left. It returns 0 if it cannot.
func remaining(unfinished []work, left map[string]int64, rate speed) time.Duration {
	if rate.data <= 0 {
		return 0
	}
	var seconds float64
	if areAtOwnLimits(unfinished, rate) {
		seconds = secondsAtOwnLimits(unfinished, left) * rate.wire / rate.data
	} else {
		for _, bytes := range left {
			seconds += float64(bytes) / rate.data
		}
	}
	return time.Duration(min(seconds, longestEstimate.Seconds()) * float64(time.Second))
}

// areAtOwnLimits reports whether the limits of the tasks decide the speed. The last run then does not speed up when
// it has the line to itself.
func areAtOwnLimits(unfinished []work, rate speed) bool {
	var sum int64
	for _, w := range unfinished {
		if w.limit == 0 {
			return false
		}
		if w.stage == running {
			sum += w.limit
		}
	}
	return sum > 0 && rate.wire >= atLimit*float64(sum)
}

// secondsAtOwnLimits returns the time without compression, if each waiting task follows the run that ends first.
// At least one task must be running.
func secondsAtOwnLimits(unfinished []work, left map[string]int64) float64 {
	var ends, waiting []float64
	for _, w := range unfinished {
		seconds := float64(left[w.task.Name]) / float64(w.limit)
		if w.stage == running {
			ends = append(ends, seconds)
		} else {
			waiting = append(waiting, seconds)
		}
	}
	for _, seconds := range waiting {
		slices.Sort(ends)
		ends[0] += seconds
	}
	return slices.Max(ends)
}
