package main

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"btrmesh/mesh/core/control"
)

func TestProgress_ThrottlesWithoutTerminal(t *testing.T) {
	var printed []int64
	var c progressBar
	start := time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC)
	for second := range int64(100) {
		p := control.Run{EstimateBytes: 1000}
		if second >= 40 {
			p.AppliedBytes = second - 40 + 95 // the first tenth at 45 s
		}
		fraction, _ := p.Fraction()
		if c.due(fraction, start.Add(time.Duration(second)*time.Second)) {
			printed = append(printed, second)
		}
	}
	if diff := cmp.Diff([]int64{30, 45, 75}, printed); diff != "" {
		t.Error(diff)
	}
}

func TestProgress_FormatsKnownFields(t *testing.T) {
	s := &session{err: screen{width: 100}}
	full := control.Run{
		Task: "photos-nas-b", Share: "photos", AppliedBytes: 46179488366,
		EstimateBytes: 68719476736, Peer: "nas-b", BytesPerSecond: new(float64(103 << 20)),
	}
	for name, c := range map[string]struct {
		p    control.Run
		want string
	}{
		"all":         {full, "photos → nas-b  [████████████████░░░░░░░░]  67.2%  43.0 GiB / ~64.0 GiB  103 MiB/s  ETA 3m28s"},
		"no estimate": {control.Run{Task: "vm", AppliedBytes: 1024}, "vm  1.0 KiB  -  ETA -"},
		"waiting": {
			control.Run{Task: "vm", Reason: "nas-b is offline"},
			"vm  waiting: nas-b is offline",
		},
		"over estimate": {
			control.Run{Task: "vm", AppliedBytes: 20, EstimateBytes: 10},
			"vm  [████████████████████████]  100.0%  10 B / ~10 B  -  ETA -",
		},
		"slower than 2 d": {control.Run{
			Task: "vm", EstimateBytes: 1 << 40,
			BytesPerSecond: new(1.0),
		}, "vm  [░░░░░░░░░░░░░░░░░░░░░░░░]  0.0%  0 B / ~1.0 TiB  1 B/s  ETA >2d"},
	} {
		if got := s.barLine(c.p); got != c.want {
			t.Errorf("%s: line is %q, want %q", name, got, c.want)
		}
	}
	s.err.width = 70
	if got, want := s.barLine(full), "photos → nas-b  67.2%  43.0 GiB / ~64.0 GiB  103 MiB/s  ETA 3m28s"; got != want {
		t.Errorf("narrow line is %q, want %q", got, want)
	}
}
