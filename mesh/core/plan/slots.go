package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"btrmesh/certs"
)

// LongRun is the duration above which a run counts as long. Long runs must not block short ones.
const LongRun = 2 * time.Minute

// long reports whether a run of t is expected to be long: it is the first run, or the previous or
// current run exceeded LongRun.
func (t Task) long(now time.Time) bool { return !t.Replicated || t.Took > LongRun || t.slow(now) }

// slow reports whether the current run of t has exceeded LongRun.
func (t Task) slow(now time.Time) bool { return t.Running && now.Sub(t.LastStart) > LongRun }

// resource limits the concurrent runs of a target, a pool or this appliance. If long runs hold all
// slots, one extra slot is available to a short run.
type resource struct {
	limit   int    // 0: none
	spare   int    // further slots, one for each place that would otherwise wait for slow runs to others
	what    string // message suffix, such as " to nas-b"
	running []string
	long    int    // number of long runs in running
	slow    int    // number of those that have exceeded LongRun already
	waiting int    // tasks that were refused
	reason  string // the part of a refusal that depends on running; empty until needed
}

func (r *resource) take(name string, long bool) {
	r.running = append(r.running, name)
	r.reason = ""
	if long {
		r.long++
	}
}

// full reports whether a run must wait.
func (r *resource) full(long bool) bool {
	n := len(r.running)
	express := !long && n <= r.limit+r.spare && r.long == n
	return r.limit > 0 && n >= r.limit && !express
}

// admitsIdlePlace reports whether the first run of a place gets a spare slot.
func (r *resource) admitsIdlePlace() bool {
	return r.slow >= r.limit && len(r.running) < r.limit+r.spare
}

// refuse counts another waiting task and returns the reason for its wait, and its position in line.
func (r *resource) refuse() (reason string, position int) {
	r.waiting++
	if r.reason == "" {
		run := "run"
		if len(r.running) > 1 {
			run = "runs"
		}
		names := strings.Join(slices.Sorted(slices.Values(r.running)), ", ")
		r.reason = fmt.Sprintf("waits for %s of %s%s (%d at a time), ", run, names, r.what, r.limit)
	}
	return r.reason + humanize.Ordinal(r.waiting) + " in line", r.waiting
}

// slots counts runs against the limits of a View.
type slots struct {
	view      View
	now       time.Time
	resources map[any]*resource // keyed by place, pool name, or nil for the appliance
	needed    map[way][]*resource
}

// way determines the resources of a run.
type way struct {
	to   place
	pool string
}

// place is another appliance, whose pools share a link, or one pool or vault of this one.
type place struct {
	peer  certs.ID
	local string
}

// newSlots returns the slots with the running tasks of v in them.
func newSlots(v View, now time.Time) *slots {
	s := &slots{view: v, now: now, resources: map[any]*resource{}, needed: map[way][]*resource{}}
	for _, t := range v.Tasks {
		if t.Running && !t.Stuck {
			s.take(t)
		}
	}
	return s
}

// of returns the resources in which a run of t needs a slot. The most specific comes first, since
// it gives the most useful reason for a wait.
func (s *slots) of(t Task) []*resource {
	key := way{place{t.Peer, t.LocalPlace}, t.PoolName}
	if known := s.needed[key]; known != nil {
		return known
	}
	s.needed[key] = []*resource{
		s.resource(key.to, resource{limit: s.view.MaxPerPeer, what: " to " + cmp.Or(t.LocalPlace, t.PeerName)}),
		s.resource(t.PoolName, resource{limit: s.view.MaxPerPool, spare: s.view.MaxPerPool, what: " from pool " + t.PoolName}),
		s.resource(nil, resource{limit: s.view.MaxRunning, spare: s.view.MaxRunning}),
	}
	return s.needed[key]
}

func (s *slots) resource(key any, unused resource) *resource {
	if s.resources[key] == nil {
		s.resources[key] = &unused
	}
	return s.resources[key]
}

func (s *slots) take(t Task) {
	for _, r := range s.of(t) {
		r.take(t.Name, t.long(s.now))
		if t.slow(s.now) {
			r.slow++
		}
	}
}

// refuse returns why t must wait and its position in line, or "" if every resource has a free slot.
func (s *slots) refuse(t Task) (reason string, position int) {
	needed := s.of(t)
	isPlaceIdle := len(needed[0].running) == 0
	for _, r := range needed {
		isExempt := isPlaceIdle && r.admitsIdlePlace()
		if r.full(t.long(s.now)) && !isExempt {
			return r.refuse()
		}
	}
	return "", 0
}

// Incoming is a run that a pool receives.
type Incoming struct {
	Name string        // task name
	Full bool          // a full rather than incremental transfer
	For  time.Duration // time since the run started
}

// Admit returns why a pool that is receiving the given runs cannot accept another, or "" if it can.
// A pool accepts limit runs at once. If all are long, it accepts one more, unless that is a first
// run, which has no base snapshot.
func Admit(here []Incoming, first bool, limit int) string {
	r := resource{limit: limit}
	for _, in := range here {
		r.take(in.Name, in.Full || in.For > LongRun)
	}
	if !r.full(first) {
		return ""
	}
	slices.Sort(r.running)
	return fmt.Sprintf("%d runs already, %s (%d at a time)", len(r.running), strings.Join(r.running, ", "), limit)
}
