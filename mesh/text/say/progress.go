package say

import (
	"fmt"
	"time"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// PlaceFigures returns the fields of a place's progress line: "38%", "1.3 TiB of 3.4 TiB", "110 MiB/s", "about 5h34m left".
func (s Style) PlaceFigures(p control.PlaceProgress) []string {
	of, about := " of ", "about "
	if p.Unmeasured > 0 {
		of, about = " of at least ", "at least "
	}
	figures := []string{s.Units.Size(p.DoneBytes) + " so far"}
	if f, isKnown := p.Fraction(); isKnown {
		figures = []string{fmt.Sprintf("%d%%", int(f*100)), s.Units.Size(p.DoneBytes) + of + s.Units.Size(p.TotalBytes)}
	}
	if p.Paused {
		return append(figures, "paused until its window opens")
	}
	if p.BytesPerSecond > 0 {
		figures = append(figures, s.Units.Rate(p.BytesPerSecond))
	}
	if left, isKnown := p.Remaining(); isKnown {
		figures = append(figures, about+quantity.Duration(max(left.Round(time.Second), time.Second))+" left")
	}
	return figures
}
