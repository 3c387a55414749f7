package plan

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/internal/parse"
)

// MaxKeepCount limits each count in a Keep. More snapshots of one share slow btrfs down.
const MaxKeepCount = 9999

// Keep is the retention policy for a share's snapshots. The zero value keeps only the newest.
type Keep struct {
	Last                           int // number of most recent snapshots
	Hourly, Daily, Weekly, Monthly int // number of hours, days, ISO weeks and months that keep a snapshot
	// MinAge is the minimum time that each snapshot is kept, or 0. It comes from the grant, not the
	// task, and is not part of the text form.
	MinAge time.Duration

	Yearly int // number of years that keep a snapshot

	// SteadySince is when the local clock last jumped, or zero. Time before it does not count towards
	// MinAge. It is not part of the text form.
	SteadySince time.Time

	// ByAge makes periods without a snapshot count, so that daily=30 reaches back about 30 days from the newest
	// snapshot, however few there are. It is not part of the text form.
	ByAge bool
}

// DefaultKeep returns the target retention of a new task.
func DefaultKeep() Keep { return Keep{Last: 24, Hourly: 24, Daily: 14, Weekly: 8, Monthly: 6} }

// Reach returns how far back the periods of k go, apart from the recent snapshots that Last keeps.
func (k Keep) Reach() (reach time.Duration) {
	for _, r := range k.rules() {
		const maxHours = 100 * 366 * 24 // a Duration cannot hold 9,999 years
		reach = max(reach, time.Duration(min(*r.count*r.hours(), maxHours))*time.Hour)
	}
	return reach
}

// ParseKeep reads a list of rules such as "last=24,hourly=24,daily=7,weekly=4,monthly=12,yearly=3",
// in any order. "24" is short for last=24. A duration such as "30d" or "1 year" stands for rules that keep
// a thinned history of at least that length. Counts are up to 9999, and one must be above 0.
func ParseKeep(text string) (Keep, error) {
	typed, err := parseRules(text)
	return typed.expanded(), err
}

// ParseMinimum reads the history that a full place must keep, in the syntax of ParseKeep. Its rules go by age, and a
// duration adds no count of recent snapshots. Otherwise "30d" would cover all of a sparse history.
func ParseMinimum(text string) (Keep, error) {
	typed, err := parseRules(text)
	if err != nil {
		return Keep{}, err
	}
	minimum := typed.expanded()
	minimum.Last = typed.counts.Last
	minimum.ByAge = true
	return minimum, nil
}

// typedRules is a policy as its text has it.
type typedRules struct {
	counts    Keep
	durations []int // the indexes of the rules that were given as durations
	off       []int // the indexes of the rules that were given as 0
}

// expanded returns the policy with counts in place of the durations.
func (t typedRules) expanded() Keep {
	keep := t.counts.expand(t.durations)
	for _, i := range t.off {
		*keep.rules()[i].count = 0
	}
	return keep
}

func parseRules(text string) (typedRules, error) {
	rest := parse.Normalize(text)
	if rest == "" {
		return typedRules{}, errors.New("parse keep: empty; give a number or last=24,daily=7")
	}
	var typed typedRules
	rules := typed.counts.rules()
	for rest != "" {
		m := keepRule.FindStringSubmatch(rest)
		if m == nil {
			return typedRules{}, fmt.Errorf("parse keep %.80q: give rules such as last=24,daily=7", text)
		}
		rest = rest[len(m[0]):]
		name := cmp.Or(m[1], m[4], "last")
		i := slices.IndexFunc(rules, func(r rule) bool { return r.isNamed(name) })
		switch n, err := parseCount(cmp.Or(m[2], m[3])); {
		case i < 0:
			return typedRules{}, fmt.Errorf("parse keep %.80q: %.20q is not one of last, hourly, daily, weekly, monthly, yearly", text, name)
		case *rules[i].count != 0 || slices.Contains(typed.off, i):
			return typedRules{}, fmt.Errorf("parse keep %.80q: %s is given twice", text, name)
		case m[2] == "0":
			typed.off = append(typed.off, i)
		case err != nil:
			return typedRules{}, fmt.Errorf("parse keep %.80q: %s: %w", text, name, err)
		default:
			*rules[i].count = n
		}
		if unit := m[4]; unit != "" && unit != rules[i].name {
			typed.durations = append(typed.durations, i)
		}
	}
	if typed.counts == (Keep{}) {
		return typedRules{}, fmt.Errorf("parse keep %.80q: give a count above 0", text)
	}
	return typed, nil
}

// keepRule matches "daily=7" or "7 days" and the separator after it.
var keepRule = regexp.MustCompile(`^(?:([a-z]+) ?[=: ] ?(\d+)|(\d+)(?: ?([a-z]+))?)(?: ?[,;] ?| |$)`)

// Union returns the policy with the higher count of k and other for each rule.
func (k Keep) Union(other Keep) Keep {
	others := other.rules()
	for i, r := range k.rules() {
		*r.count = max(*r.count, *others[i].count)
	}
	return k
}

// Covers reports whether no count of k is lower than that of other.
func (k Keep) Covers(other Keep) bool { return k.Union(other) == k }

// parseCount reads plain digits: signs and leading zeros are typing errors.
func parseCount(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || strconv.Itoa(n) != s || n < 1 || n > MaxKeepCount {
		return 0, fmt.Errorf("%q is not a number from 1 to %d", s, MaxKeepCount)
	}
	return n, nil
}

// String formats k for ParseKeep. The zero Keep yields "last=0", which ParseKeep rejects.
func (k Keep) String() string {
	var parts []string
	for _, r := range k.rules() {
		if *r.count > 0 {
			parts = append(parts, fmt.Sprintf("%s=%d", r.name, *r.count))
		}
	}
	if len(parts) == 0 {
		return "last=0"
	}
	return strings.Join(parts, ",")
}

// rule keeps the newest snapshot in each of the count most recent time buckets.
type rule struct {
	name   string
	count  *int                  // points into a Keep
	bucket func(Snapshot) string // nil: each snapshot is a bucket of its own
	period time.Duration         // of the longest bucket
}

// isNamed reports whether name is the name of r or of its period.
func (r rule) isNamed(name string) bool {
	return name == r.name || (r.bucket != nil && parse.TimeUnit(name) == parse.TimeUnit(r.name))
}

func (k *Keep) rules() []rule {
	const day = 24 * time.Hour
	return []rule{
		{"last", &k.Last, nil, 0},
		{"hourly", &k.Hourly, utcHour, time.Hour},
		{"daily", &k.Daily, layout("20060102"), day + time.Hour},
		{"weekly", &k.Weekly, isoWeek, 7*day + time.Hour},
		{"monthly", &k.Monthly, layout("200601"), 32 * day},
		{"yearly", &k.Yearly, layout("2006"), 367 * day},
	}
}

// KeepRule describes one rule of a Keep.
type KeepRule struct {
	Name   string        // in the text form, such as daily
	Count  int           // 0 if the policy lacks the rule
	Period time.Duration // at least the longest period that keeps one snapshot; 0 for the rule that keeps the most recent
}

// Rules returns all rules, from the shortest period to the longest.
func (k Keep) Rules() []KeepRule {
	var list []KeepRule
	for _, r := range k.rules() {
		list = append(list, KeepRule{Name: r.name, Count: *r.count, Period: r.period})
	}
	return list
}

// utcHour ignores the time zone, in which an hour repeats when daylight saving time ends.
func utcHour(s Snapshot) string { return s.Taken.UTC().Format("2006010215") }

// localTime returns the time of s as the source's wall clock showed it.
func (s Snapshot) localTime() time.Time {
	return s.Taken.UTC().Add(time.Duration(s.UTCOffset) * time.Second)
}

func layout(l string) func(Snapshot) string {
	return func(s Snapshot) string { return s.localTime().Format(l) }
}

func isoWeek(s Snapshot) string {
	year, week := s.localTime().ISOWeek()
	return fmt.Sprintf("%dW%d", year, week)
}
