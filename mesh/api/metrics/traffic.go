package metrics

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"btrmesh/state"
)

// ActiveRun is a run in progress. For an incoming run, Source names the sending appliance.
type ActiveRun struct {
	Run    state.Run
	Source string
}

// byteCounters counts the bytes transferred in one direction.
type byteCounters struct{ stream, data, meta *prometheus.CounterVec }

// byteTotals holds the bytes of one run.
type byteTotals struct{ stream, data, meta int64 }

type runID struct {
	side       state.Side
	peer, task string
	number     uint64
}

func idOf(rec state.Run) runID { return runID{rec.Side, rec.Peer.String(), rec.Task, rec.Number} }

// traffic counts each byte of a run once, while it runs or when it ends. It is safe for concurrent use.
type traffic struct {
	sent, received byteCounters

	mu      sync.Mutex
	counted map[runID]byteTotals // of runs in progress
}

func newTraffic(sent, received byteCounters) *traffic {
	return &traffic{sent: sent, received: received, counted: map[runID]byteTotals{}}
}

// update counts the progress of the active runs. It lists them under the lock, because a run that
// finished in between would be counted twice.
func (t *traffic) update(active func() []ActiveRun) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, a := range active() {
		if a.Run.StreamBytes > 0 { // a run without data may never be recorded
			t.countLocked(a.Run, a.Source)
		}
	}
}

func (t *traffic) finish(rec state.Run, source string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.countLocked(rec, source)
	delete(t.counted, idOf(rec))
}

func (t *traffic) countLocked(rec state.Run, source string) {
	counters, labels := t.sent, []string{rec.Task}
	if rec.Side == state.Receive {
		counters, labels = t.received, []string{source, rec.Share}
	}
	raise := func(counter *prometheus.CounterVec, counted, total int64) int64 {
		total = max(total, counted) // a run that starts over reports less
		counter.WithLabelValues(sanitizeLabels(labels)...).Add(float64(total - counted))
		return total
	}
	before := t.counted[idOf(rec)]
	t.counted[idOf(rec)] = byteTotals{
		stream: raise(counters.stream, before.stream, rec.StreamBytes),
		data:   raise(counters.data, before.data, rec.DataBytes),
		meta:   raise(counters.meta, before.meta, rec.MetaOutBytes+rec.MetaInBytes),
	}
}
