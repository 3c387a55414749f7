package alert

import (
	"fmt"
	"math"
	"net/http"
	"strconv"
	"time"
)

// Limits of the pause that a server can ask for.
const (
	minRetryAfter = time.Second
	maxRetryAfter = 15 * time.Minute
)

// busyError is the refusal of a server that asks for a pause.
type busyError struct {
	error
	retryAfter time.Duration // 0 if the server did not say how long
}

// refusal returns the error for an unsuccessful response. reason is the quotation of its body, and may be empty.
func refusal(response *http.Response, reason string, now time.Time) error {
	err := fmt.Errorf("the server answered %d %s", response.StatusCode, http.StatusText(response.StatusCode))
	if reason != "" {
		err = fmt.Errorf("%w: %s", err, reason)
	}
	header := response.Header.Get("Retry-After")
	if response.StatusCode != http.StatusTooManyRequests && header == "" {
		return err
	}
	return &busyError{err, parseRetryAfter(header, now)}
}

// parseRetryAfter reads a date or a number of seconds, which some services give with a fraction. It returns 0 for anything else.
func parseRetryAfter(header string, now time.Time) time.Duration {
	if date, err := http.ParseTime(header); err == nil {
		return min(max(date.Sub(now), minRetryAfter), maxRetryAfter)
	}
	seconds, err := strconv.ParseFloat(header, 64)
	if err != nil || math.IsNaN(seconds) {
		return 0
	}
	seconds = min(max(seconds, minRetryAfter.Seconds()), maxRetryAfter.Seconds())
	return time.Duration(seconds * float64(time.Second))
}
