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
	minRetryAfter     = time.Second
	maxRetryAfter     = 15 * time.Minute
	defaultRetryAfter = 10 * time.Second
)

// busyError is the refusal of a server that asks for a pause.
type busyError struct {
	error
	retryAfter time.Duration
}

// refusal returns the error for an unsuccessful response.
func refusal(response *http.Response, now time.Time) error {
	err := fmt.Errorf("the server answered %d %s", response.StatusCode, http.StatusText(response.StatusCode))
	header := response.Header.Get("Retry-After")
	if response.StatusCode != http.StatusTooManyRequests && header == "" {
		return err
	}
	return &busyError{err, parseRetryAfter(header, now)}
}

// parseRetryAfter reads a date or a number of seconds, which some services give with a fraction.
func parseRetryAfter(header string, now time.Time) time.Duration {
	if date, err := http.ParseTime(header); err == nil {
		return min(max(date.Sub(now), minRetryAfter), maxRetryAfter)
	}
	seconds, err := strconv.ParseFloat(header, 64)
	if err != nil || math.IsNaN(seconds) {
		return defaultRetryAfter
	}
	seconds = min(max(seconds, minRetryAfter.Seconds()), maxRetryAfter.Seconds())
	return time.Duration(seconds * float64(time.Second))
}
