package say

import (
	"fmt"
	"strings"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// percent formats progress as " 61%". It returns "" if the progress is unknown.
func percent(r *control.Run) string {
	if r == nil {
		return ""
	}
	f, ok := r.Fraction()
	if !ok {
		return ""
	}
	return fmt.Sprintf(" %d%%", int(f*100))
}

// Advance says how far a run has come: "61%, 39.3 of ~64.0 GiB, 105 MiB/s, ETA 4m01s".
func (s Style) Advance(r control.Run) string {
	parts := []string{s.Units.Size(r.AppliedBytes)}
	if known := percent(&r); known != "" {
		parts = []string{known[1:], s.Units.Of(min(r.AppliedBytes, r.EstimateBytes), r.EstimateBytes)}
	}
	if r.BytesPerSecond != nil {
		parts = append(parts, s.Units.Rate(*r.BytesPerSecond))
	}
	if r.AtLimit {
		parts = append(parts, "at the limit of "+s.Limit(r.LimitBytesPerSecond))
	}
	if left := eta(r); left != Unknown {
		parts = append(parts, "ETA "+left)
	}
	return strings.Join(parts, ", ")
}

// Figures returns the fields of a progress line: "67.2%", "43.0 GiB / ~64.0 GiB", "103 MiB/s", "ETA 3m28s".
// For a waiting run it returns the reason.
func (s Style) Figures(r control.Run) []string {
	if r.Reason != "" {
		return []string{withReason(control.StateWaiting, r.Reason)}
	}
	list := []string{s.Units.Size(r.AppliedBytes)}
	if f, ok := r.Fraction(); ok {
		list = []string{
			fmt.Sprintf("%.1f%%", f*100),
			s.Units.Size(min(r.AppliedBytes, r.EstimateBytes)) + " / ~" + s.Units.Size(r.EstimateBytes),
		}
	}
	rate := Unknown
	if r.BytesPerSecond != nil {
		rate = s.Units.Rate(*r.BytesPerSecond)
	}
	list = append(list, rate)
	if r.AtLimit {
		list = append(list, "at the limit of "+s.Limit(r.LimitBytesPerSecond))
	}
	return append(list, "ETA "+eta(r))
}

// eta formats the remaining time: ">2d" beyond two days, "-" if unknown.
func eta(r control.Run) string {
	left, ok := r.Remaining()
	switch {
	case !ok:
		return Unknown
	case left > 48*time.Hour:
		return ">2d"
	}
	return quantity.Duration(left.Truncate(time.Second))
}

// Run describes the progress or result of a run. For a failed run it names the later run that caught up.
func (s Style) Run(r control.Run) string {
	text := withReason(r.Result, r.Reason)
	switch received := r.Side == control.ReceiveSide; {
	case !r.Result.Final() && r.Reason != "":
		return withReason(control.StateWaiting, r.Reason)
	case !r.Result.Final() && received:
		return string(control.StateReceiving) + percent(&r)
	case !r.Result.Final():
		text = string(control.StateSending) + percent(&r)
	case received && r.Result == control.ResultOK:
		return "ok, committed"
	case received:
		return text
	}
	if r.ResumedBytes > 0 && r.Result.Final() {
		text += "; resumed from " + s.Units.Size(r.ResumedBytes)
	}
	if r.Result == control.ResultOK {
		text += s.saved(r)
	}
	if r.MadeUpBy != 0 {
		text += fmt.Sprintf("; %d made up for it", r.MadeUpBy)
	}
	return text + Together(r)
}

// Together names the others that shared the send with r. It returns "" if there were none.
func Together(r control.Run) string {
	return Prefixed("; sent together with ", strings.Join(r.Together, ", "))
}

// Done summarizes a successful run: "full, 64.1 GiB in 10m38s, mean 103 MiB/s (data 41.7 GiB, zstd 1.54×; meta
// 21.3 KiB)".
func (s Style) Done(r control.Run) phrase.Text {
	took, meta := Lasting(r.TookSeconds), "meta "+s.Units.Size(r.SourceMetaBytes())
	if r.Result == control.ResultUnchanged {
		return phrase.Sprintf("nothing had changed, %s (%s)", took, meta)
	}
	if r.Kind == control.RunLocal {
		return phrase.Sprintf("took snapshot %s", phrase.Snapshot(r.Snapshot))
	}
	text := fmt.Sprintf("%s, %s in %s", r.Kind, s.Units.Size(r.StreamBytes), took)
	if r.BytesPerSecond != nil {
		text += ", mean " + s.Units.Rate(*r.BytesPerSecond)
	}
	text += " (data " + s.Units.Size(r.DataBytes)
	if r.StreamBytes > r.DataBytes {
		text += Prefixed(", ", compression(r))
	}
	return phrase.Sprintf("%s; %s%s)", text, meta, s.saved(r))
}

// saved formats the data that deltas left out as "; delta saved 31.7 MiB". It returns "" if there was none.
func (s Style) saved(r control.Run) string {
	if r.SavedBytes == 0 {
		return ""
	}
	return "; delta saved " + s.Units.Size(r.SavedBytes)
}

// Streams describes the metadata and data traffic of a run.
func (s Style) Streams(r control.Run) string {
	text := fmt.Sprintf("meta %s out, %s in; data %s out", s.Units.Size(r.MetaOutBytes), s.Units.Size(r.MetaInBytes),
		s.Units.Size(r.DataBytes))
	if r.Lanes > 0 {
		text += " over " + quantity.Count(int64(r.Lanes), strings.TrimSpace(r.LaneKind+" lane"))
	}
	if ratio := compression(r); ratio != "" {
		text += " (" + ratio + ")"
	}
	return text
}

// compression formats the ratio as "zstd 1.54×". It returns "" if no data was sent.
func compression(r control.Run) string {
	if r.DataBytes == 0 {
		return ""
	}
	return fmt.Sprintf("zstd %.2f×", float64(r.StreamBytes)/float64(r.DataBytes))
}

// Lanes formats the data connections as "2 quic". It returns "" if no data was sent.
func Lanes(r control.Run) string {
	if r.Lanes == 0 {
		return ""
	}
	return strings.TrimSpace(fmt.Sprint(r.Lanes, " ", r.LaneKind))
}

// LanesReason explains the choice of data connections and counts those that were replaced.
func LanesReason(r control.Run) string {
	if r.LanesReplaced == 0 {
		return r.LanesWhy
	}
	return r.LanesWhy + "; " + quantity.Count(int64(r.LanesReplaced), "lane") + " replaced"
}
