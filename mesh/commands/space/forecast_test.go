package space

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/state"
)

func TestForecast(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name    string
		samples int
		end     time.Time
		used    func(i int) int
		want    Forecast
	}{
		{"none", 0, now, nil, Forecast{Trend: TrendUnknown}},
		{"two days", 9, now, func(i int) int { return i * 25 }, Forecast{Trend: TrendUnknown}},
		{"growing", 20, now, func(i int) int { return i * 25 }, Forecast{TrendGrowing, 100, 45}},
		{"shrinking", 20, now, func(i int) int { return 5000 - i*25 }, Forecast{Trend: TrendSteady, BytesPerDay: -100}},
		{"one large copy", 20, now, func(i int) int { return i / 10 * 4000 }, Forecast{Trend: TrendSteady}},
		{"growing every night", 40, now, func(i int) int { return i / 4 * 100 }, Forecast{TrendGrowing, 100, 45}},
		{"too old", 20, now.Add(-40 * day), func(i int) int { return i * 25 }, Forecast{Trend: TrendUnknown}},
		{"from the future", 20, now.Add(40 * day), func(i int) int { return i * 25 }, Forecast{Trend: TrendUnknown}},
	} {
		var samples []state.SpaceSample
		for i := range c.samples {
			samples = append(samples, state.SpaceSample{At: c.end.Add(time.Duration(i+1-c.samples) * 6 * time.Hour), UsedBytes: uint64(c.used(i))})
		}
		if got := forecast(samples, btrfs.Space{Total: 10_000, Free: 5000}, now); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}
