package plan

import "time"

const (
	minBackoff = 5 * time.Second
	maxBackoff = 10 * time.Minute
)

// Backoff returns the retry delay after the given number of consecutive failures, or 0 if there are
// none. With random uniform in [0,1), the delay is uniform between 5 s and a ceiling ("full
// jitter"), so that tasks that failed together do not retry together. The ceiling starts at 10 s
// and doubles with each failure, up to the task's interval or 10 minutes, whichever is shorter.
func Backoff(failures int, every time.Duration, random float64) time.Duration {
	if failures <= 0 {
		return 0
	}
	ceiling := minBackoff << min(failures, 8) // 5 s << 8 is beyond 10 min
	span := min(ceiling, longestBackoff(every)) - minBackoff
	return minBackoff + time.Duration(random*float64(span))
}

// longestBackoff returns the maximum Backoff for a task with the given interval.
func longestBackoff(every time.Duration) time.Duration {
	return min(max(every, minBackoff), maxBackoff)
}

// Bounds of the delay before retrying a busy target.
const (
	minBusyDelay = 5 * time.Second
	maxBusyDelay = 30 * time.Second
)

// BusyRetry returns how long to wait before a target that was busy is asked
// again: 5 to 30 s. random is uniform in [0,1).
func BusyRetry(random float64) time.Duration {
	return minBusyDelay + time.Duration(random*float64(maxBusyDelay-minBusyDelay))
}

// minSlack is the minimum time allowed for the run itself before a task counts as late.
const minSlack = time.Minute

// Lag returns how old the newest committed state is, and false if nothing was
// ever committed. A freshAt ahead of now (the clock was set back) is a lag of 0.
func Lag(freshAt, now time.Time) (time.Duration, bool) {
	if freshAt.IsZero() {
		return 0, false
	}
	return max(0, now.Sub(freshAt)), true
}

// Late reports whether lag exceeds the interval by more than half an interval or one minute,
// whichever is longer. The slack is needed because lag grows until a run commits.
func Late(lag, every time.Duration) bool {
	return lag-every > max(every/2, minSlack)
}

// LateAfter returns the longest lag that is not Late.
func LateAfter(every time.Duration) time.Duration { return every + max(every/2, minSlack) }

// Critical reports whether lag exceeds three intervals. It implies Late for intervals of 30 s or
// more, and so for all tasks.
func Critical(lag, every time.Duration) bool {
	return lag-every-every > every // 3*every could overflow
}
