package setting

import (
	"fmt"
	"time"

	"btrmesh/mesh/core/plan"
	"btrmesh/state/task"
)

// outlookYears is how far back Outlook looks.
const outlookYears = 100

// History is what a retention policy keeps once a task has run for long enough, if every run finds a change.
type History struct {
	Snapshots int
	Oldest    time.Time
	Truncated bool // the policy reaches back further than 100 years, and keeps more than Snapshots
}

// Outlook applies a retention policy to the runs that the schedule of s would have had until now. Days and longer
// periods are those of the location of now.
func Outlook(policy string, s task.Settings, now time.Time) (History, error) {
	keep, err := plan.ParseKeep(policy)
	if err != nil {
		return History{}, err
	}
	runs, err := pastRunsOf(s, now)
	if err != nil {
		return History{}, err
	}
	// A rule can keep only the last run of each of its periods, so the runs between those are left out.
	var history History
	seen := map[int64]bool{}
	var candidates []plan.Snapshot
	horizon := now.AddDate(-outlookYears, 0, 0)
	for _, rule := range periodsOf(keep) {
		end := now.Add(time.Second)
		for range rule.count {
			at := runs.before(end)
			if at.Before(horizon) {
				history.Truncated = true
				break
			}
			if !seen[at.Unix()] {
				seen[at.Unix()] = true
				_, offset := at.Zone()
				candidates = append(candidates, plan.Snapshot{Taken: at, UTCOffset: offset, ReadOnly: true})
			}
			end = rule.start(at)
		}
	}
	for _, v := range plan.Retain(keep, candidates, nil, now) {
		if !v.Keep {
			continue
		}
		if history.Snapshots == 0 {
			history.Oldest = v.Taken
		}
		history.Snapshots++
	}
	return history, nil
}

// periodRule is one count of a policy, with the function that returns the start of the period around a time.
type periodRule struct {
	count int
	start func(time.Time) time.Time
}

func periodsOf(keep plan.Keep) []periodRule {
	midnight := func(t time.Time, month time.Month, day int) time.Time {
		return time.Date(t.Year(), month, day, 0, 0, 0, 0, t.Location())
	}
	sinceMonday := func(t time.Time) int { return (int(t.Weekday()) + 6) % 7 }
	return []periodRule{
		{keep.Last, func(t time.Time) time.Time { return t }},
		{keep.Hourly, func(t time.Time) time.Time { return t.Truncate(time.Hour) }},
		{keep.Daily, func(t time.Time) time.Time { return midnight(t, t.Month(), t.Day()) }},
		{keep.Weekly, func(t time.Time) time.Time { return midnight(t, t.Month(), t.Day()-sinceMonday(t)) }},
		{keep.Monthly, func(t time.Time) time.Time { return midnight(t, t.Month(), 1) }},
		{keep.Yearly, func(t time.Time) time.Time { return midnight(t, time.January, 1) }},
	}
}

// pastRuns is a schedule that is followed backwards.
type pastRuns struct {
	calendar plan.Calendar // zero for an interval
	interval time.Duration // for a calendar, its longest gap
	last     time.Time     // a run of an interval
}

func pastRunsOf(s task.Settings, now time.Time) (pastRuns, error) {
	if err := checkSchedule(&s); err != nil {
		return pastRuns{}, err
	}
	runs := pastRuns{interval: time.Duration(s.EverySeconds) * time.Second, last: now.Truncate(time.Second)}
	if s.Schedule == "" {
		return runs, nil
	}
	calendar, err := plan.ParseCalendar(s.Schedule)
	if err != nil {
		return pastRuns{}, fmt.Errorf("parse schedule: %w", err)
	}
	runs.calendar = calendar
	return runs, nil
}

// before returns the last run before end.
func (r pastRuns) before(end time.Time) time.Time {
	if r.calendar.IsZero() {
		if r.last.Before(end) {
			return r.last
		}
		return r.last.Add(-r.last.Sub(end).Truncate(r.interval) - r.interval)
	}
	// A calendar only looks forward, so bisect for the latest time whose next run is still before end.
	const clockChange = 2 * time.Hour
	low, high := end.Add(-2*r.interval-clockChange), end
	for high.Sub(low) > time.Minute/2 {
		middle := low.Add(high.Sub(low) / 2)
		if r.calendar.Next(middle).Before(end) {
			low = middle
		} else {
			high = middle
		}
	}
	return r.calendar.Next(low)
}

// MaxKeepCount limits the count of each rule of a retention policy.
const MaxKeepCount = plan.MaxKeepCount

// KeepRules returns the rules that a retention policy can have, from the shortest period to the longest.
func KeepRules() []plan.KeepRule { return plan.Keep{}.Rules() }

// KeepCounts returns KeepRules with the counts of a policy.
func KeepCounts(policy string) ([]plan.KeepRule, error) {
	k, err := plan.ParseKeep(policy)
	if err != nil {
		return nil, err
	}
	return k.Rules(), nil
}
