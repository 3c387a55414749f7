package traffic

import (
	"bytes"
	"encoding/binary"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"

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
	r := state.Run{Side: side, State: end, Kind: kind}
	r.StreamBytes = size
	r.Ended = ended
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

// storeWithDamagedDay returns a store whose totals of a day cannot be decoded.
func storeWithDamagedDay(t *testing.T, at time.Time) *state.Store {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := filepath.Join(t.TempDir(), "state")
	store, _, err := state.Open(dir, "", slog.New(slog.DiscardHandler))
	check(err)
	check(store.Update(func(tx *state.Tx) error { return tx.PutTraffic(state.Traffic{Version: state.TrafficVersion, Day: at}) }))
	check(store.Close())

	db, err := badger.Open(badger.DefaultOptions(dir).WithCompression(options.None).WithLogger(nil))
	check(err)
	check(db.Update(func(tx *badger.Txn) error {
		keys := tx.NewIterator(badger.IteratorOptions{})
		defer keys.Close()
		for keys.Rewind(); keys.Valid(); keys.Next() {
			if bytes.HasSuffix(keys.Item().Key(), binary.BigEndian.AppendUint64(nil, uint64(at.Unix()))) {
				return tx.Set(keys.Item().KeyCopy(nil), []byte("damaged"))
			}
		}
		return badger.ErrKeyNotFound
	}))
	check(db.Close())

	store, _, err = state.Open(dir, "", slog.New(slog.DiscardHandler))
	check(err)
	t.Cleanup(func() { check(store.Close()) })
	return store
}

func TestTotals_SkipsDamagedDay(t *testing.T) {
	now := time.Date(2027, time.March, 2, 12, 0, 0, 0, time.UTC)
	var log strings.Builder
	svc := New(Deps{Store: storeWithDamagedDay(t, now.Truncate(day).Add(-day)), Log: slog.New(slog.NewTextHandler(&log, nil))})
	svc.Count(run(state.Send, state.Done, state.Full, 100, now))
	flush(t, svc)

	wantTotal(t, svc, LastDays(now, 2), 0, Total{})
	wantTotal(t, svc, LastDays(now, 2), 1, Total{SentBytes: 100, Succeeded: 1})
	if strings.Count(log.String(), "2027-03-01") != 1 {
		t.Errorf("log = %q, want the day once", log.String())
	}
}
