package traffic

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"btrmesh/state"
)

func newService(t *testing.T) *Service {
	t.Helper()
	store, err := state.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})
	return New(Deps{Store: store, Log: slog.New(slog.DiscardHandler)})
}

func run(side state.Side, end state.RunState, kind state.Kind, size int64, ended time.Time) state.Run {
	r := state.Run{
		Side: side, State: end, Kind: kind,
		StreamBytes: size,
		Ended:       ended,
	}
	return r
}

func flush(t *testing.T, svc *Service) {
	t.Helper()
	if err := svc.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func wantTotal(t *testing.T, svc *Service, bounds []time.Time, index int, want Total) {
	t.Helper()
	totals, err := svc.Totals(bounds)
	if err != nil {
		t.Fatal(err)
	}
	want.Start = bounds[index]
	if totals[index] != want {
		t.Errorf("total %d = %+v, want %+v", index, totals[index], want)
	}
}

func TestTotals_GroupsByLocalPeriod(t *testing.T) {
	svc := newService(t)
	now := time.Date(2027, time.March, 1, 0, 30, 0, 0, time.FixedZone("east", 2*3600))
	svc.Count(run(state.Send, state.Done, state.Full, 100, now.Add(-time.Hour)))
	svc.Count(run(state.Send, state.Done, state.Incremental, 10, now))
	flush(t, svc)
	svc.Count(run(state.Receive, state.Done, state.Incremental, 7, now))
	svc.Count(run(state.Send, state.Failed, state.Incremental, 1, now))
	svc.Count(run(state.Send, state.Done, state.Unchanged, 0, now))

	check := func(svc *Service) {
		for _, bounds := range [][]time.Time{LastHours(now, 24), LastDays(now, 30), LastMonths(now, 12)} {
			wantTotal(t, svc, bounds, len(bounds)-3, Total{SentBytes: 100, Succeeded: 1})
			wantTotal(t, svc, bounds, len(bounds)-2, Total{SentBytes: 11, ReceivedBytes: 7, Succeeded: 2, Failed: 1})
		}
	}
	check(svc)
	flush(t, svc)
	check(svc)
	check(New(svc.Deps))
}

func TestFlush_KeepsBoundedHistory(t *testing.T) {
	svc := newService(t)
	now := time.Date(2027, time.March, 1, 12, 0, 0, 0, time.UTC)
	for age := 1; age <= daysKept; age++ {
		svc.Count(run(state.Send, state.Done, state.Full, 1, now.AddDate(0, 0, -age)))
	}
	flush(t, svc)
	svc.Count(run(state.Send, state.Done, state.Full, 1, now))
	flush(t, svc)
	wantTotal(t, svc, LastDays(now, daysKept+1), 0, Total{})
	wantTotal(t, svc, LastDays(now, daysKept+1), 1, Total{SentBytes: 1, Succeeded: 1})

	writes := svc.Store.Updates()
	flush(t, svc)
	if svc.Store.Updates() != writes {
		t.Error("a flush without new runs wrote to the store")
	}
}

// damagedOn has one run on each day, except that its own day cannot be decoded.
type damagedOn time.Time

func (d damagedOn) Traffic(at time.Time) (state.Traffic, bool, error) {
	if at.Equal(time.Time(d)) {
		return state.Traffic{}, false, &state.CorruptError{Key: "traffic", Err: io.ErrUnexpectedEOF}
	}
	return state.Traffic{Version: state.TrafficVersion, Day: at, Hours: []state.TrafficHour{{Succeeded: 1}}}, true, nil
}

func TestStoredHours_SkipsDamagedDayAndLogsItOnce(t *testing.T) {
	first := time.Date(2027, time.March, 1, 0, 0, 0, 0, time.UTC)
	var log strings.Builder
	svc := New(Deps{Log: slog.New(slog.NewTextHandler(&log, nil))})
	for range 2 {
		hours, err := svc.storedHours(damagedOn(first), first, first.Add(2*day))
		if want := (Total{Start: first.Add(day), Succeeded: 1}); err != nil || len(hours) != 1 || hours[0] != want {
			t.Errorf("hours = %+v, %v; want only %+v", hours, err, want)
		}
	}
	if strings.Count(log.String(), "2027-03-01") != 1 {
		t.Errorf("log = %q, want the day once", log.String())
	}
}
