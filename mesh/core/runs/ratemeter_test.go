package runs

import (
	"testing"
	"time"
)

func TestRateMeter_AveragesLastTenSeconds(t *testing.T) {
	start := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	var m RateMeter
	at := func(seconds int, bytes int64) float64 {
		return m.Rate(start.Add(time.Duration(seconds)*time.Second), bytes)
	}
	for _, c := range []struct {
		seconds int
		bytes   int64
		want    float64
	}{
		{0, 0, 0},
		{0, 5, 0},
		{1, 100, 100},
		{2, 200, 100},
		{12, 200, 0},
		{13, 300, 100. / 11},
		{60, 300, 0},
		{61, 1300, 1000. / 48},
	} {
		if got := at(c.seconds, c.bytes); got < c.want*0.99 || got > c.want*1.01+0.001 {
			t.Errorf("at %d s: %g bytes/s, want %g", c.seconds, got, c.want)
		}
	}
	if len(m.Seen) > 3 {
		t.Errorf("%d samples are kept", len(m.Seen))
	}
}
