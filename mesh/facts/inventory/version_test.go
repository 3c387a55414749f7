package inventory

import (
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/core/plan"
	"btrmesh/state/task"
)

// checkedReport has a task and a copy that are checked every minute, last at the time of the report.
func checkedReport(at time.Time) Report {
	settings := task.Settings{EverySeconds: 60}
	return Report{
		At: at, Pools: []Pool{{Name: "tank", Complete: true}},
		Tasks:  []Task{{Name: "photos", Settings: settings, AsOf: at}},
		Copies: []Copy{{State: Intact, Settings: settings, AsOf: at, ObservedAt: at}},
	}
}

func TestVersionOf_IgnoresOnlyChecks(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	before, err := versionOf(checkedReport(start))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		change func(*Report)
		same   bool
	}{
		"later checks": {func(*Report) {}, true},
		"a busy pool":  {func(r *Report) { r.Pools[0].Busy = true }, true},
		"late task":    {func(r *Report) { r.Tasks[0].AsOf = start }, false},
		"late copy":    {func(r *Report) { r.Copies[0].AsOf = start }, false},
		"new snapshot": {func(r *Report) { r.Copies[0].Snapshot = btrfs.UUID{1} }, false},
		"damage":       {func(r *Report) { r.Copies[0].State = Damaged }, false},
		"lost copy":    {func(r *Report) { r.Copies = nil }, false},
		"unread pool":  {func(r *Report) { r.Pools[0].Complete = false }, false},
	} {
		r := checkedReport(start.Add(time.Hour))
		c.change(&r)
		if after, err := versionOf(r); err != nil || (after == before) != c.same {
			t.Errorf("%s: version %x became %x (%v)", name, before, after, err)
		}
	}
}

func TestConfirmed_EndsWithLastContact(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	heard := start.Add(time.Hour)
	r := checkedReport(start)
	r.Copies = append(r.Copies, Copy{Settings: r.Copies[0].Settings, AsOf: start.Add(-time.Hour)}, Copy{Offline: true, ObservedAt: start})
	for _, silence := range []time.Duration{0, 25 * time.Second, 2 * time.Minute} {
		now := heard.Add(silence)
		got := r.confirmed(heard, now)
		if late := plan.Late(now.Sub(got.Copies[0].AsOf), time.Minute); late != (silence > maxScanAge) {
			t.Errorf("after a silence of %v: late is %v", silence, late)
		}
		if !got.Copies[0].ObservedAt.Equal(heard.Add(-maxScanAge)) || !got.At.Equal(start) {
			t.Errorf("observed at %v, read at %v", got.Copies[0].ObservedAt, got.At)
		}
		if !got.Copies[1].AsOf.Equal(r.Copies[1].AsOf) || !got.Copies[2].ObservedAt.Equal(start) {
			t.Errorf("a late or offline copy was confirmed: %+v", got.Copies[1:])
		}
	}
}

func TestWatchers_DismissedWhileScansHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ws watchers
		defer ws.stall()
		ws.expectScan(maxScanAge)
		began := time.Now()
		w := ws.add(certs.ID{1}, 7)
		ws.announce(7)
		if result := <-w.result; result.Changed || time.Since(began) != maxScanAge {
			t.Errorf("%+v after %v", result, time.Since(began))
		}
		if len(ws.add(certs.ID{1}, 7).result) == 0 {
			t.Error("a watch was accepted without a recent scan")
		}
		ws.expectScan(maxScanAge)
		w = ws.add(certs.ID{1}, 7)
		ws.announce(9)
		if result := <-w.result; !result.Changed {
			t.Error("a change was not announced")
		}
	})
}
