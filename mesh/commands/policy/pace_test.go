package policy

import (
	"math"
	"testing"
	"time"

	"btrmesh/internal/bandwidth"
	"btrmesh/mesh/core/plan"
)

func TestPace_Seconds(t *testing.T) {
	const hour = 3600
	night, err := plan.ParseWindow("22:00-06:00")
	if err != nil {
		t.Fatal(err)
	}
	noon := time.Date(2026, time.June, 1, 12, 0, 0, 0, time.UTC)
	perTask := plan.Hours{Limit: 10}
	nightly := plan.Hours{Limit: 1, Window: night}
	for name, c := range map[string]struct {
		pace  Pace
		sizes []int64
		want  float64
	}{
		"no limit":            {Pace{}, []int64{100}, 0},
		"only the place":      {Pace{Place: bandwidth.Limit{BytesPerSecond: 10}}, []int64{100, 300}, 40},
		"two tasks at a time": {Pace{Task: perTask}, []int64{100, 100, 100, 100}, 20},
		"one large share":     {Pace{Task: perTask}, []int64{1000, 10, 10}, 100},
		"both limits":         {Pace{Task: perTask, Place: bandwidth.Limit{BytesPerSecond: 16}}, []int64{80, 180}, 20},
		"a second night":      {Pace{Task: nightly}, []int64{9 * hour}, 35 * hour},
		"a hundred nights":    {Pace{Task: nightly}, []int64{800 * hour}, 2400 * hour},
		"slower by day":       {Pace{Task: plan.Hours{Limit: 10, Window: night, Outside: 1}}, []int64{20 * hour}, 11 * hour},
	} {
		if got := c.pace.Seconds(c.sizes, noon); math.Abs(got-c.want) > c.want/50 {
			t.Errorf("%s: %.0f seconds, want %.0f", name, got, c.want)
		}
	}
}
