package web

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/sharecount"
)

const (
	colouredShares     = 5
	capacityCardPlaces = 6
	hatchedDays        = 182
)

// poolUse is the capacity bar of one pool.
type poolUse struct {
	control.Pool
	Size, Free int64 // zero if unknown
	IsStale    bool  // as last seen
	Outlook    string
	IsUrgent   bool // it is full within a year
	Segments   []useSegment
}

// useSegment is a part of a bar. X and Width are percentages.
type useSegment struct {
	Label    string
	Bytes    int64
	Colour   int // of the classes s1 to s6
	X, Width float64
}

// Used returns the bytes that are not free.
func (u poolUse) Used() int64 { return max(0, u.Size-u.Free) }

// UsedPercent returns the width of the used part of the bar.
func (u poolUse) UsedPercent() float64 { return u.percent(float64(u.Used())) }

// GrowthPercent returns the width of the part that the next six months will use.
func (u poolUse) GrowthPercent() float64 {
	return u.percent(max(0, min(float64(u.GrowthBytesPerDay)*hatchedDays, float64(u.Free))))
}

func (u poolUse) percent(bytes float64) float64 {
	return math.Round(1000*bytes/float64(max(u.Size, 1))) / 10
}

// PoolUse returns the bar of a pool, without segments.
func (l locale) PoolUse(p control.Pool) poolUse {
	u := poolUse{Pool: p, Size: orZero(p.SizeBytes), Free: orZero(p.FreeBytes), IsStale: !p.AsOf.IsZero()}
	if !model.IsVault(p.Name) { // a vault has no forecast
		u.Outlook, u.IsUrgent = l.fillOutlook(p.Trend, p.FullAt)
	}
	return u
}

// fillOutlook says when a pool will be full, and whether that is within a year.
func (l locale) fillOutlook(trend string, fullAt time.Time) (text string, isUrgent bool) {
	const month, year = 30 * day, 365 * day
	switch left := fullAt.Sub(l.Now); {
	case trend == control.TrendFull:
		return "Full", true
	case trend != control.TrendSteady && trend != control.TrendGrowing:
		return "No forecast yet", false
	case trend == control.TrendSteady, left > 2*year:
		return "Room for over 2 years", false
	case left > year:
		return "Room for over a year", false
	case left >= 2*month:
		return "Full in about " + l.Count(int64(left/month), "month"), true
	default:
		return "Full in about " + l.Count(max(1, int64(left.Round(day)/day)), "day"), true
	}
}

// shareSplit holds the measured use of pools by share.
type shareSplit struct {
	pools   map[poolName]control.PoolSpace
	bytes   map[poolName]map[string]int64 // by the label of a share
	largest []string                      // labels; the position decides the colour
}

// splitByShare counts a share and its copies under one label, together with the shares inside it.
func splitByShare(self string, measured []control.PoolSpace) shareSplit {
	split := shareSplit{pools: map[poolName]control.PoolSpace{}, bytes: map[poolName]map[string]int64{}}
	sizes := map[string]int64{}
	for _, pool := range measured {
		name := poolName{pool.Appliance, pool.Pool}
		split.pools[name] = pool
		split.bytes[name] = bytesByShare(self, pool)
		for label, bytes := range split.bytes[name] {
			sizes[label] = max(sizes[label], bytes)
		}
	}
	split.largest = slices.SortedFunc(maps.Keys(sizes), func(a, b string) int {
		return cmp.Or(cmp.Compare(sizes[b], sizes[a]), cmp.Compare(a, b))
	})
	split.largest = split.largest[:min(len(sizes), colouredShares)]
	return split
}

func bytesByShare(self string, pool control.PoolSpace) map[string]int64 {
	labelled := map[string]int64{}
	for _, use := range pool.Uses {
		s := sharecount.OfUse(pool.Pool, use)
		label := cmp.Or(s.PartOf, s.Name)
		if source := cmp.Or(s.Pool, self); source != self {
			label += " from " + source
		}
		labelled[label] += use.UsedBytes
	}
	return labelled
}

// poolUses returns the bars of a place. A disk that is away shows its last measurement.
func (l locale) poolUses(p storagePlace, split shareSplit) (uses []poolUse) {
	pools := p.Pools
	if len(pools) == 0 && p.Kind == diskPlace {
		pools = []control.Pool{{Appliance: p.Host.Name, Name: p.Name}}
	}
	for _, pool := range pools {
		name := poolName{pool.Appliance, pool.Name}
		if p.Disk.State == control.DiskAway {
			pool.Problem = ""
		}
		u := l.PoolUse(pool)
		if last, isKnown := split.pools[name]; u.Size == 0 && isKnown {
			u.Size = last.SizeBytes
			u.Free = last.FreeBytes
			u.IsStale = true
			u.Outlook, u.IsUrgent = l.fillOutlook(last.Trend, last.FullAt)
		}
		u.Segments = u.divide(split.largest, split.bytes[name])
		uses = append(uses, u)
	}
	return uses
}

// divide splits the used part of the bar. The measurement may be older than the sizes, so it is cut to fit.
func (u poolUse) divide(labels []string, measured map[string]int64) (segments []useSegment) {
	var sum int64
	add := func(label string, colour int, bytes int64) {
		if bytes = min(bytes, u.Used()-sum); bytes > 0 {
			segments = append(segments, useSegment{label, bytes, colour, u.percent(float64(sum)), u.percent(float64(bytes))})
			sum += bytes
		}
	}
	for i, label := range labels {
		add(label, i+1, measured[label])
	}
	rest := "other"
	if len(segments) == 0 {
		rest = "used"
	}
	add(rest, colouredShares+1, u.Used())
	return segments
}

// capacityCard is the data of the Overview's card "Space".
type capacityCard struct {
	Rows        []capacityCardRow
	HasForecast bool
	Omitted     int
}

type capacityCardRow struct {
	Place storagePlace
	Name  string
	Use   poolUse
}

// capacityCardOf shows the pools that fill soonest. They keep the order of the places, so that an update moves no row.
func (l locale) capacityCardOf(st control.Status, vaults []control.Vault) capacityCard {
	var rows []capacityCardRow
	for _, p := range placesIn(st, vaults) {
		for _, pool := range p.Pools {
			row := capacityCardRow{p, p.Name, l.PoolUse(pool)}
			if len(p.Pools) > 1 {
				row.Name = fmt.Sprintf("%s, pool %s", p.Name, pool.Name)
			}
			rows = append(rows, row)
		}
		if len(p.Pools) == 0 {
			rows = append(rows, capacityCardRow{Place: p, Name: p.Name})
		}
	}
	order := make([]int, len(rows))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(i, j int) int {
		a, b := rows[i].Use, rows[j].Use
		return cmp.Or(cmp.Compare(a.daysLeft(l.Now), b.daysLeft(l.Now)), cmp.Compare(int(b.UsedPercent()), int(a.UsedPercent())))
	})
	order = order[:min(len(order), capacityCardPlaces)]
	slices.Sort(order)
	card := capacityCard{Omitted: len(rows) - len(order)}
	for _, i := range order {
		card.Rows = append(card.Rows, rows[i])
		card.HasForecast = card.HasForecast || rows[i].Use.GrowthPercent() > 0
	}
	return card
}

func (u poolUse) daysLeft(now time.Time) int64 {
	switch u.Trend {
	case control.TrendFull:
		return math.MinInt64
	case control.TrendGrowing:
		return int64(u.FullAt.Sub(now).Round(day) / day)
	}
	return math.MaxInt64
}
