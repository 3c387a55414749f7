package receive

import (
	"testing"
	"time"
)

func TestPace_BoundsOverhead(t *testing.T) {
	p := pace{bytes: checkpointBytes, every: checkpointEvery}
	for took, want := range map[time.Duration]time.Duration{
		0: 5 * time.Second, 150 * time.Millisecond: 5 * time.Second, time.Second: 33 * time.Second,
	} {
		if got := p.pause(took); got != want {
			t.Errorf("pause(%v) = %v, want %v", took, got, want)
		}
	}
}
