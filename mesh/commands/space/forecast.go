package space

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
)

// Trend says how the use of a pool develops.
type Trend string

// The trends. The values appear in JSON.
const (
	TrendUnknown Trend = "unknown" // there is not enough history
	TrendSteady  Trend = "steady"  // it will not be full within five years
	TrendGrowing Trend = "growing"
	TrendFull    Trend = "full" // only the reserve is left
)

// Forecast says when a pool will be full.
type Forecast struct {
	Trend       Trend `json:"trend"`
	BytesPerDay int64 `json:"bytes_per_day,omitempty"`
	FullInDays  int64 `json:"full_in_days,omitempty"` // only for TrendGrowing; rounded down
}

const (
	day  = 24 * time.Hour
	week = 7 * day

	minSampleGap = 5 * time.Hour // keeps restarts from crowding out the history
	maxSampleAge = 30 * day
	minSamples   = 6
	minSlopes    = 3
	minSpan      = 3 * day
	horizonDays  = 5 * 365
)

// forecast extrapolates the median growth over a day or a week, which a single event such as a first copy
// hardly affects.
func forecast(samples []state.SpaceSample, space btrfs.Space, now time.Time) Forecast {
	if space.Free <= pools.Reserve(space) {
		return Forecast{Trend: TrendFull}
	}
	samples = current(samples, now)
	if len(samples) < minSamples || samples[len(samples)-1].At.Sub(samples[0].At) < minSpan {
		return Forecast{Trend: TrendUnknown}
	}
	period := day
	if samples[len(samples)-1].At.Sub(samples[0].At) >= 3*week {
		period = week // also covers a pool that grows once a week
	}
	var slopes []float64
	for i, earlier := range samples {
		j := slices.IndexFunc(samples[i:], func(s state.SpaceSample) bool { return s.At.Sub(earlier.At) >= period-time.Hour })
		if j >= 0 {
			later := samples[i+j]
			days := float64(later.At.Sub(earlier.At)) / float64(day)
			slopes = append(slopes, (float64(later.UsedBytes)-float64(earlier.UsedBytes))/days)
		}
	}
	if len(slopes) < minSlopes {
		return Forecast{Trend: TrendUnknown}
	}
	slices.Sort(slopes)
	perDay := slopes[len(slopes)/2]
	room := float64(space.Free - pools.Reserve(space))
	if perDay*horizonDays < room {
		return Forecast{Trend: TrendSteady, BytesPerDay: int64(perDay)}
	}
	return Forecast{Trend: TrendGrowing, BytesPerDay: int64(perDay), FullInDays: int64(room / perDay)}
}

// FullAt returns when a growing pool will be full, and the zero time for the other trends.
func (f Forecast) FullAt(now time.Time) time.Time {
	if f.Trend != TrendGrowing {
		return time.Time{}
	}
	return now.AddDate(0, 0, int(f.FullInDays))
}

// Forecast returns the forecast of a local pool from its stored samples. It reads no disk of the pool.
func (svc *Service) Forecast(pool btrfs.UUID, space btrfs.Space) (Forecast, error) {
	histories, err := svc.histories()
	if err != nil {
		return Forecast{}, err
	}
	return forecast(histories[pool].Samples, space, svc.Now()), nil
}

// current omits the samples that are too old, and those from a clock that was ahead.
func current(samples []state.SpaceSample, now time.Time) []state.SpaceSample {
	return seq.Filter(samples, func(s state.SpaceSample) bool { return !s.At.After(now) && now.Sub(s.At) <= maxSampleAge })
}

// histories returns the stored histories by pool, without those in the format of a later release.
func (svc *Service) histories() (map[btrfs.UUID]state.SpaceHistory, error) {
	stored, err := state.Read(svc.Store, (*state.Tx).SpaceHistories)
	if err != nil {
		return nil, fmt.Errorf("read the history of the pools: %w", err)
	}
	histories := map[btrfs.UUID]state.SpaceHistory{}
	for _, h := range stored {
		if h.Version == state.SpaceHistoryVersion {
			histories[h.Pool] = h
		}
	}
	return histories, nil
}

// Sample stores the present use of each pool, which the kernel knows without reading a disk. Call it together
// with other writes to the database, so that it wakes no disk by itself.
func (svc *Service) Sample(ctx context.Context) error {
	histories, err := svc.histories()
	if err != nil {
		return err
	}
	now := svc.Now()
	for _, disk := range svc.Pools.All(ctx) {
		samples := current(histories[disk.UUID].Samples, now)
		if len(samples) > 0 && now.Sub(samples[len(samples)-1].At) < minSampleGap {
			continue
		}
		space, err := disk.Space()
		if err != nil {
			return err
		}
		samples = append(samples, state.SpaceSample{At: now, UsedBytes: used(space)})
		history := state.SpaceHistory{Version: state.SpaceHistoryVersion, Pool: disk.UUID, Samples: samples}
		if err := svc.Store.Update(func(tx *state.Tx) error { return tx.PutSpaceHistory(history) }); err != nil {
			return fmt.Errorf("store the use of pool %s: %w", disk.Name, err)
		}
	}
	return nil
}
