package apiview

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestProgress(t *testing.T) {
	start := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	active := func(done, total int64) *control.Run {
		return &control.Run{Record: control.Record{Started: start, AppliedBytes: done, EstimateBytes: total}, BytesPerSecond: new(10.0)}
	}
	ended := func(bytes int64, after time.Duration) *control.Run {
		return &control.Run{Record: control.Record{Ended: start.Add(after), AppliedBytes: bytes}, Result: control.ResultOK}
	}
	for name, c := range map[string]struct {
		work []Work
		want control.Progress
	}{
		"first copies": {
			[]Work{
				{InFirstBatch: true, ShareBytes: 100, Last: ended(1, -time.Hour)},
				{InFirstBatch: true, NeedsFirst: true, Active: active(50, 200)},
				{InFirstBatch: true, NeedsFirst: true, ShareBytes: 300},
			},
			control.Progress{FirstCopy: true, Running: 1, Waiting: 1, DoneBytes: 150, TotalBytes: 600, BytesPerSecond: 10},
		},
		"unknown sizes": {
			[]Work{{Active: active(5, 0)}, {NeedsFirst: true}},
			control.Progress{FirstCopy: true, Running: 1, Waiting: 1, Unmeasured: 2, DoneBytes: 5, TotalBytes: 5, BytesPerSecond: 10},
		},
		"a finished run keeps its part of the bar": {
			[]Work{{Active: active(30, 20)}, {Active: active(0, 40)}, {Last: ended(7, time.Second)}, {Last: ended(9, -time.Second)}},
			control.Progress{Running: 2, DoneBytes: 37, TotalBytes: 77, BytesPerSecond: 20},
		},
	} {
		c.want.StartedAt = start
		if got := Progress(c.work); got == nil || *got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
	if got := Progress([]Work{{NeedsFirst: true}}); got != nil {
		t.Errorf("without an active run: %+v", got)
	}
}
