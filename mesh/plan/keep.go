package plan

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// maxKeepCount limits each count in a Keep. More snapshots of one share slow btrfs down.
const maxKeepCount = 9999

// Keep is the retention policy for a share's snapshots. The zero value keeps only the newest.
type Keep struct {
	Last                           int // number of most recent snapshots
	Hourly, Daily, Weekly, Monthly int // number of UTC hours, days, ISO weeks and months that keep a snapshot
	// MinAge is the minimum time that each snapshot is kept, or 0. It comes from the grant, not the
	// task, and is not part of the text form.
	MinAge time.Duration
}

// DefaultKeep returns the default target retention, last=24,daily=7,weekly=4.
func DefaultKeep() Keep { return Keep{Last: 24, Daily: 7, Weekly: 4} }

// ParseKeep reads "24", which is last=24, or any subset of
// "last=24,hourly=24,daily=7,weekly=4,monthly=12" in any order. Numbers are
// decimal, 1 to 9999.
func ParseKeep(text string) (Keep, error) {
	var k Keep
	if text == "" {
		return k, errors.New("parse keep: empty; give a number or last=24,daily=7")
	}
	for part := range strings.SplitSeq(text, ",") {
		name, number, found := strings.Cut(part, "=")
		if !found {
			name, number = "last", part
		}
		i := slices.IndexFunc(k.rules(), func(r rule) bool { return r.name == name })
		switch n, err := parseCount(number); {
		case i < 0:
			return Keep{}, fmt.Errorf("parse keep %q: %q is not one of last, hourly, daily, weekly, monthly", text, name)
		case err != nil:
			return Keep{}, fmt.Errorf("parse keep %q: %s: %w", text, name, err)
		case *k.rules()[i].count != 0:
			return Keep{}, fmt.Errorf("parse keep %q: %s is given twice", text, name)
		default:
			*k.rules()[i].count = n
		}
	}
	return k, nil
}

// parseCount reads plain digits: signs and leading zeros are typing errors.
func parseCount(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || strconv.Itoa(n) != s || n < 1 || n > maxKeepCount {
		return 0, fmt.Errorf("%q is not a number from 1 to %d", s, maxKeepCount)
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
	count  *int                   // points into a Keep
	bucket func(time.Time) string // nil: each snapshot is a bucket of its own
}

func (k *Keep) rules() []rule {
	return []rule{
		{"last", &k.Last, nil},
		{"hourly", &k.Hourly, layout("2006010215")},
		{"daily", &k.Daily, layout("20060102")},
		{"weekly", &k.Weekly, isoWeek},
		{"monthly", &k.Monthly, layout("200601")},
	}
}

func layout(l string) func(time.Time) string {
	return func(t time.Time) string { return t.UTC().Format(l) }
}

func isoWeek(t time.Time) string {
	year, week := t.UTC().ISOWeek()
	return fmt.Sprintf("%dW%d", year, week)
}
