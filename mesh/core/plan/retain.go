package plan

import (
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/quantity"
)

// clockSlack is how far in the future the newest snapshot may be before Retain distrusts the clock.
const clockSlack = time.Hour

// longestCredibleGap is the longest time between two snapshots that is not taken for a jump of the clock.
const longestCredibleGap = 400 * 24 * time.Hour

// Verdict records whether a snapshot is kept, and why.
type Verdict struct {
	Snapshot
	Keep    bool
	Reasons []string // empty unless Keep: "base", "last", "daily", "younger than 30d"
}

// Retain applies k to the snapshots of one share in one pool and returns a Verdict for each, oldest
// first. It keeps:
//
//   - the snapshots in pins, which maps UUIDs to reasons, such as being a task's base
//     or in use by a run;
//   - the newest snapshot;
//   - writable or modified snapshots, which only the operator may delete;
//   - snapshots younger than k.MinAge. Age counts from Received, since the source
//     controls Taken, unless the local clock was wrong at the time of receipt;
//   - the snapshots that the counts in k select: the newest in each recent hour, day,
//     week, month and year. Periods without a snapshot do not count, so these rules do not
//     depend on now and delete nothing merely because time passes. The first period after a
//     jump of the source's clock does not count either, so a jump displaces no snapshot. Keep.ByAge
//     shortens these rules;
//   - the last k.Last snapshots, and as many interim ones among them;
//   - the oldest snapshot, while one of those periods has an unused slot.
//
// If the newest snapshot is more than an hour ahead of now, a clock is or was wrong, and Retain
// keeps everything with the reason "clock" until the next snapshot.
//
// Retain is idempotent, unless it drops the only snapshot whose time shows that the clock jumped. The next call
// then counts the periods on both sides of the jump as one history.
func Retain(k Keep, snaps []Snapshot, pins map[btrfs.UUID]string, now time.Time) []Verdict {
	all := make([]Verdict, 0, len(snaps))
	for _, s := range oldestFirst(snaps) {
		v := Verdict{Snapshot: s}
		v.judge(k, pins, now)
		all = append(all, v)
	}
	unusedPeriods := false
	eraStarts := findEraStarts(all)
	var ages []time.Duration
	if k.ByAge {
		ages = findAges(all, eraStarts)
	}
	for _, r := range k.rules() {
		unusedPeriods = r.apply(all, eraStarts, ages) || unusedPeriods
	}
	oldest := slices.IndexFunc(all, Verdict.usable)
	if unusedPeriods && oldest >= 0 && !all[oldest].Keep {
		all[oldest].keep("oldest")
	}
	if newest := newestUsable(all); newest != nil {
		if !newest.Keep {
			newest.keep("newest")
		}
		for i := range all {
			if newest.Taken.Sub(now) > clockSlack && !all[i].Keep {
				all[i].keep("clock")
			}
		}
	}
	return all
}

// judge applies the rules that do not depend on other snapshots.
func (v *Verdict) judge(k Keep, pins map[btrfs.UUID]string, now time.Time) {
	if reason, pinned := pins[v.UUID]; pinned {
		v.keep(reason)
	}
	if !v.usable() {
		v.keep("modified")
	}
	if k.MinAge > 0 && !k.hasReachedMinAge(v.Snapshot, now) {
		v.keep("younger than " + quantity.Duration(k.MinAge))
	}
}

func (k Keep) hasReachedMinAge(s Snapshot, now time.Time) bool {
	if k.SteadySince.IsZero() {
		return now.Sub(s.since(now)) >= k.MinAge
	}
	return model.Clock{Now: now, SteadySince: k.SteadySince}.HasElapsed(s.since(now), k.MinAge)
}

// since returns the time from which the snapshot's age counts.
func (s Snapshot) since(now time.Time) time.Time {
	clockWasAhead := s.Received.After(now)
	clockWasBehind := s.Taken.After(s.Received) && !s.Taken.After(now)
	if s.Received.IsZero() || clockWasAhead || clockWasBehind {
		return s.Taken
	}
	return s.Received
}

func (v *Verdict) keep(reason string) {
	v.Keep = true
	v.Reasons = append(v.Reasons, reason)
}

// findEraStarts returns, for each snapshot, the index of the first one since the source's clock last jumped.
func findEraStarts(all []Verdict) []int {
	starts := make([]int, len(all))
	for i := 1; i < len(all); i++ {
		previous, s := all[i-1], all[i]
		gap := s.Taken.Sub(previous.Taken)
		sourceSawJump := previous.Era != 0 && s.Era != 0 && previous.Era != s.Era
		starts[i] = starts[i-1]
		if sourceSawJump || gap < -clockSlack || gap > longestCredibleGap {
			starts[i] = i
		}
	}
	return starts
}

// findAges returns the time from each snapshot to the newest usable one. A jump of the clock adds nothing.
func findAges(all []Verdict, eraStarts []int) []time.Duration {
	ages := make([]time.Duration, len(all))
	hasNewer := false
	for i := len(all) - 1; i > 0; i-- {
		hasNewer = hasNewer || all[i].usable()
		ages[i-1] = ages[i]
		if hasNewer && eraStarts[i] != i {
			ages[i-1] += all[i].Taken.Sub(all[i-1].Taken)
		}
	}
	return ages
}

// period is one time bucket of a rule. Equal times of different eras are different periods.
type period struct {
	eraStart int
	bucket   string
}

// apply marks the snapshots that r keeps, newest first. Modified snapshots do not count. If ages is not nil, r
// ends with the first snapshot that is as old as its last period.
func (r rule) apply(all []Verdict, eraStarts []int, ages []time.Duration) (unusedPeriods bool) {
	filled := map[period]bool{}
	count := 0
	interim := 0
	for i := range slices.Backward(all) {
		v := &all[i]
		if count == *r.count {
			return false
		}
		if !v.usable() {
			continue
		}
		if r.bucket == nil && v.Interim {
			interim++
			if interim <= *r.count {
				v.keep(r.name)
			}
			continue
		}
		followsJump := false
		if r.bucket != nil {
			p := period{eraStarts[i], r.bucket(v.Snapshot)}
			if filled[p] {
				continue
			}
			filled[p] = true
			followsJump = p.eraStart > 0 && p.bucket == r.bucket(all[p.eraStart].Snapshot)
		}
		if !followsJump {
			count++
		}
		v.keep(r.name)
		if ages != nil && r.bucket != nil && int(ages[i]/r.period) >= *r.count-1 {
			return false
		}
	}
	return r.bucket != nil && count < *r.count
}

// newestUsable returns the verdict of the newest unmodified snapshot, or nil.
func newestUsable(all []Verdict) *Verdict {
	for i := range slices.Backward(all) {
		if all[i].usable() {
			return &all[i]
		}
	}
	return nil
}
