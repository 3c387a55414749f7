package main

import (
	"math"
	"slices"
	"sync"
	"time"
)

// The model of a spinning disk. It has not been compared with a real one.
const (
	diskBytesPerSecond = 150e6
	halfTurn           = 4200 * time.Microsecond // at 7,200 turns a minute
	shortestSeek       = time.Millisecond
	longestSeek        = 8 * time.Millisecond
	trackBytes         = 1 << 20 // a shorter gap ahead passes under the head without a seek
	cacheSegments      = 16      // stretches of recently passed data that stay in the drive's cache
	segmentBytes       = 2 << 20
	writeCacheBytes    = 32 << 20
	diskPatience       = 500 * time.Millisecond // a read that has waited this long goes first
)

type diskSpan struct{ start, end int64 }

type diskRequest struct {
	diskSpan
	arrived time.Time
	done    chan struct{} // nil for a write, which the cache acknowledges at once
}

// spindle delays requests as a spinning disk would. It stores no data, and is safe for concurrent use.
type spindle struct {
	size int64

	mu        sync.Mutex
	changed   *sync.Cond
	queue     []diskRequest
	cached    []diskSpan
	head      int64
	dirty     int64 // bytes in the write cache
	seeks     int64
	isStopped bool
}

func newSpindle(size int64) *spindle {
	d := &spindle{size: size}
	d.changed = sync.NewCond(&d.mu)
	return d
}

// read returns a channel that is closed once a range has been read.
func (d *spindle) read(span diskSpan) <-chan struct{} {
	r := diskRequest{span, time.Now(), make(chan struct{})}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queue = append(d.queue, r)
	d.changed.Broadcast()
	return r.done
}

// write blocks while the write cache is full.
func (d *spindle) write(span diskSpan) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.dirty > writeCacheBytes {
		d.changed.Wait()
	}
	d.dirty += span.end - span.start
	d.queue = append(d.queue, diskRequest{diskSpan: span})
	d.changed.Broadcast()
}

// flush blocks until the write cache is empty.
func (d *spindle) flush() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.dirty > 0 {
		d.changed.Wait()
	}
}

func (d *spindle) seekCount() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.seeks
}

// stop makes spin return once the queue is empty.
func (d *spindle) stop() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isStopped = true
	d.changed.Broadcast()
}

// spin serves the requests until stop is called.
func (d *spindle) spin() {
	const maxCredit = 5 * time.Millisecond
	var owed time.Duration // sleeps are inexact, so their error is carried over
	for {
		r, cost, isRunning := d.take()
		if !isRunning {
			return
		}
		owed += cost
		if owed > time.Millisecond {
			began := time.Now()
			time.Sleep(owed) //nolint:forbidigo // milliseconds, which a disk cannot cancel either
			owed = max(owed-time.Since(began), -maxCredit)
		}
		d.finish(r)
	}
}

// take waits for a request, moves the head, and returns the time that this takes.
func (d *spindle) take() (r diskRequest, cost time.Duration, isRunning bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for len(d.queue) == 0 {
		if d.isStopped {
			return diskRequest{}, 0, false
		}
		d.changed.Wait()
	}
	r = d.next()
	return r, d.serve(r), true
}

func (d *spindle) finish(r diskRequest) {
	if r.done != nil {
		close(r.done)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dirty -= r.end - r.start
	d.changed.Broadcast()
}

// next removes a request from the queue. The head sweeps upwards, and then starts again at the lowest request.
func (d *spindle) next() diskRequest {
	ahead := func(r diskRequest) int64 { return (r.start - d.head + d.size) % d.size }
	best := 0
	for i, r := range d.queue {
		isOverdue := r.done != nil && time.Since(r.arrived) > diskPatience
		if d.isCached(r) || isOverdue {
			best = i
			break
		}
		if ahead(r) < ahead(d.queue[best]) {
			best = i
		}
	}
	r := d.queue[best]
	d.queue = slices.Delete(d.queue, best, best+1)
	return r
}

func (d *spindle) isCached(r diskRequest) bool {
	return r.done != nil && slices.ContainsFunc(d.cached, func(s diskSpan) bool { return s.start <= r.start && r.end <= s.end })
}

func (d *spindle) serve(r diskRequest) time.Duration {
	if d.isCached(r) {
		return 0
	}
	wait, seeks := d.positioning(r)
	if seeks || len(d.cached) == 0 {
		d.seeks++
		d.cached = append(d.cached[max(0, len(d.cached)-cacheSegments+1):], r.diskSpan)
	}
	last := &d.cached[len(d.cached)-1]
	*last = diskSpan{max(last.start, r.end-segmentBytes), r.end}
	d.head = r.end
	return wait + transferTime(r.end-r.start)
}

// positioning returns the time until the head is at the start of r.
func (d *spindle) positioning(r diskRequest) (wait time.Duration, seeks bool) {
	gap := r.start - d.head
	if 0 <= gap && gap <= trackBytes {
		return transferTime(gap), false
	}
	distance := math.Sqrt(math.Abs(float64(gap)) / float64(d.size))
	return halfTurn + shortestSeek + time.Duration(distance*float64(longestSeek-shortestSeek)), true
}

func transferTime(bytes int64) time.Duration {
	return time.Duration(float64(bytes) / diskBytesPerSecond * float64(time.Second))
}
