package warning

import (
	"errors"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
)

func TestPolls_OnlyLastingFailureIsCritical(t *testing.T) {
	var p polls
	now := time.Now()
	poll := func(err error) []control.Condition {
		now = now.Add(Interval)
		p.begin(now, now.UTC())
		p.end(err)
		return p.withFailure(nil, now)
	}
	if !p.isStale(now) {
		t.Error("conditions are current before the first check")
	}
	poll(nil)
	corrupt := errors.New("task photos is corrupt")
	for range maxPollFailure / Interval {
		if got := poll(corrupt); len(got) > 0 || p.isStale(now) {
			t.Fatalf("after a brief failure: %+v", got)
		}
	}
	got := poll(corrupt)
	if len(got) != 1 || got[0].Level != control.Critical || !strings.Contains(got[0].Text.String(), corrupt.Error()) || !p.isStale(now) {
		t.Errorf("after a lasting failure: %+v", got)
	}
	if got := poll(nil); len(got) > 0 || p.isStale(now.Add(time.Hour)) {
		t.Errorf("after a success: %+v", got)
	}
}
