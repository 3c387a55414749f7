// Package traffic keeps hourly totals of the runs for longer than their records are kept. It keeps them for 400 days, and
// stores them once a minute.
package traffic

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"btrmesh/state"
)

const (
	// FlushInterval is the time between two calls of Flush. A crash loses the totals of at most this long.
	FlushInterval = time.Minute

	daysKept = 400
	day      = 24 * time.Hour
)

// Total sums up the runs that ended in a period.
type Total struct {
	Start                    time.Time
	SentBytes, ReceivedBytes int64
	Succeeded, Failed        int64 // runs
}

func (t *Total) add(other Total) {
	t.SentBytes += other.SentBytes
	t.ReceivedBytes += other.ReceivedBytes
	t.Succeeded += other.Succeeded
	t.Failed += other.Failed
}

// Deps are the dependencies of a Service.
type Deps struct {
	Store *state.Store
	Log   *slog.Logger
}

// Service counts runs in memory and stores the totals in batches, so that runs do not compete for one
// record. It is safe for concurrent use.
type Service struct {
	Deps

	storing chan struct{}      // held while totals move to the store, so that readers count them once
	damaged map[time.Time]bool // the days that were logged as damaged; guarded by storing

	mu      sync.Mutex
	pending map[time.Time]Total // by hour, in UTC
}

// New returns a Service.
func New(d Deps) *Service {
	return &Service{Deps: d, storing: make(chan struct{}, 1), damaged: map[time.Time]bool{}, pending: map[time.Time]Total{}}
}

// Count adds a run that has ended. A run that had nothing to send does not count.
func (svc *Service) Count(run state.Run) {
	var t Total
	if run.Side == state.Send {
		t.SentBytes = run.StreamBytes
	} else {
		t.ReceivedBytes = run.StreamBytes
	}
	switch {
	case run.State == state.Failed:
		t.Failed = 1
	case run.State == state.Done && (run.Kind == state.Full || run.Kind == state.Incremental):
		t.Succeeded = 1
	}
	if t != (Total{}) && !run.Ended.IsZero() {
		t.Start = run.Ended.UTC().Truncate(time.Hour)
		svc.note(t)
	}
}

func (svc *Service) note(hours ...Total) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for _, t := range hours {
		t.add(svc.pending[t.Start])
		svc.pending[t.Start] = t
	}
}

// Flush stores the runs that were counted since the last call. It writes nothing if there are none.
func (svc *Service) Flush(context.Context) error {
	svc.storing <- struct{}{}
	defer func() { <-svc.storing }()
	svc.mu.Lock()
	hours := slices.Collect(maps.Values(svc.pending))
	clear(svc.pending)
	svc.mu.Unlock()
	if len(hours) == 0 {
		return nil
	}
	err := svc.Store.Update(func(tx *state.Tx) error {
		for _, hour := range hours {
			if err := store(tx, hour); err != nil {
				return err
			}
		}
		return tx.TrimTraffic(daysKept, hours[0].Start.Truncate(day))
	})
	if err != nil {
		svc.note(hours...)
		return fmt.Errorf("store the totals of the runs: %w", err)
	}
	return nil
}

// store adds an hour to the record of its day. It replaces a damaged record, and leaves that of a later
// release alone.
func store(tx *state.Tx, hour Total) error {
	stored, found, err := tx.Traffic(hour.Start.Truncate(day))
	if _, isDamaged := errors.AsType[*state.CorruptError](err); err != nil && !isDamaged {
		return err
	}
	if found && stored.Version != state.TrafficVersion {
		return nil
	}
	stored.Version = state.TrafficVersion
	stored.Day = hour.Start.Truncate(day)
	number := uint8(hour.Start.Hour())
	i := slices.IndexFunc(stored.Hours, func(h state.TrafficHour) bool { return h.Hour == number })
	if i < 0 {
		i = len(stored.Hours)
		stored.Hours = append(stored.Hours, state.TrafficHour{Hour: number})
	}
	h := &stored.Hours[i]
	h.SentBytes += hour.SentBytes
	h.ReceivedBytes += hour.ReceivedBytes
	h.Succeeded += hour.Succeeded
	h.Failed += hour.Failed
	return tx.PutTraffic(stored)
}

// Totals returns one Total for each period between two successive bounds, which must ascend.
func (svc *Service) Totals(bounds []time.Time) ([]Total, error) {
	hours, err := svc.hours(bounds[0], bounds[len(bounds)-1])
	if err != nil {
		return nil, fmt.Errorf("read the totals of the runs: %w", err)
	}
	totals := make([]Total, len(bounds)-1)
	for i := range totals {
		totals[i].Start = bounds[i]
	}
	for _, hour := range hours {
		i, isBound := slices.BinarySearchFunc(bounds, hour.Start, time.Time.Compare)
		if !isBound {
			i--
		}
		if i >= 0 && i < len(totals) {
			totals[i].add(hour)
		}
	}
	return totals, nil
}

// hours returns the pending totals, and the stored ones of the days from first to last.
func (svc *Service) hours(first, last time.Time) ([]Total, error) {
	svc.storing <- struct{}{}
	defer func() { <-svc.storing }()
	svc.mu.Lock()
	hours := slices.Collect(maps.Values(svc.pending))
	svc.mu.Unlock()
	stored, err := state.Read(svc.Store, func(tx *state.Tx) ([]Total, error) { return svc.storedHours(tx, first, last) })
	return append(hours, stored...), err
}

// dayReader is the part of a *state.Tx that reads totals.
type dayReader interface {
	Traffic(day time.Time) (state.Traffic, bool, error)
}

// storedHours returns the stored totals of the days from first to last. It skips a damaged day.
func (svc *Service) storedHours(days dayReader, first, last time.Time) ([]Total, error) {
	var hours []Total
	for at := first.UTC().Truncate(day); at.Before(last); at = at.Add(day) {
		stored, _, err := days.Traffic(at)
		if _, isDamaged := errors.AsType[*state.CorruptError](err); isDamaged {
			svc.noteDamage(at, err)
			continue
		}
		if err != nil {
			return nil, err
		}
		if stored.Version != state.TrafficVersion {
			continue
		}
		for _, h := range stored.Hours {
			hours = append(hours, Total{
				Start:     at.Add(time.Duration(h.Hour) * time.Hour),
				SentBytes: h.SentBytes, ReceivedBytes: h.ReceivedBytes, Succeeded: h.Succeeded, Failed: h.Failed,
			})
		}
	}
	return hours, nil
}

// noteDamage logs a day once, because an open page reads the totals repeatedly.
func (svc *Service) noteDamage(at time.Time, err error) {
	if !svc.damaged[at] {
		svc.damaged[at] = true
		svc.Log.Warn("damaged totals skipped", "day", at.Format(time.DateOnly), "err", err)
	}
}

// LastHours returns the bounds of n hours, the last of which contains now. They are hours of UTC, as the
// stored totals are.
func LastHours(now time.Time, n int) []time.Time {
	return bounds(n, func(offset int) time.Time { return now.Truncate(time.Hour).Add(time.Duration(offset) * time.Hour) })
}

// LastDays returns the bounds of n days in the time zone of now, the last of which contains now.
func LastDays(now time.Time, n int) []time.Time {
	return bounds(n, func(offset int) time.Time {
		return time.Date(now.Year(), now.Month(), now.Day()+offset, 0, 0, 0, 0, now.Location())
	})
}

// LastMonths is like LastDays for months.
func LastMonths(now time.Time, n int) []time.Time {
	return bounds(n, func(offset int) time.Time {
		return time.Date(now.Year(), now.Month()+time.Month(offset), 1, 0, 0, 0, 0, now.Location())
	})
}

// bounds returns the starts of the periods from offset 1-n to offset 1.
func bounds(n int, start func(offset int) time.Time) []time.Time {
	list := make([]time.Time, n+1)
	for i := range list {
		list[i] = start(i + 1 - n)
	}
	return list
}
