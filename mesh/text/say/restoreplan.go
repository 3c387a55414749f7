package say

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/glossary"
)

// RestorePlan describes a plan as an indented table, followed by the space that it needs. p may be nil.
func (s Style) RestorePlan(p *control.RestorePlan) []string {
	if p == nil || len(p.Parts) == 0 {
		return s.restoreSpace(p)
	}
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	write := func(cells ...string) {
		for i := range cells {
			cells[i] = strings.ReplaceAll(shell.Plain(cells[i]), "\t", " ")
		}
		_, _ = fmt.Fprintln(table, "  "+strings.Join(cells, "\t")) // a Builder does not fail
	}
	write("SHARE", "AS OF", "FROM", "SIZE", "ACTION")
	for _, part := range p.Parts {
		taken, size := "-", "-"
		if part.Snapshot != "" {
			taken = s.Moment(part.TakenAt)
		}
		if part.SizeBytes > 0 {
			size = s.Units.Size(part.SizeBytes)
		}
		write(part.Share, taken, cmp.Or(glossary.Address(s.Self, part.From), "-"), size, PartAction(part))
	}
	_ = table.Flush()
	return append(strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n"), s.restoreSpace(p)...)
}

// RestorePlanWithGaps is like RestorePlan, and also names the places that were not searched.
func (s Style) RestorePlanWithGaps(p *control.RestorePlan) []phrase.Text {
	lines := phrase.Each(s.RestorePlan(p))
	for _, gap := range cmp.Or(p, &control.RestorePlan{}).Gaps {
		lines = append(lines, phrase.Sprintf("  %s was not searched: ", phrase.Place(gap.Appliance, gap.Pool))+gap.Reason)
	}
	return lines
}

func (s Style) restoreSpace(p *control.RestorePlan) (lines []string) {
	for _, space := range cmp.Or(p, &control.RestorePlan{}).Space {
		line := fmt.Sprintf("  needs %s in pool %s, which has %s free", s.Units.Size(space.NeedBytes), space.Pool, s.Units.Size(space.FreeBytes))
		if !space.Fits() {
			line += ": that is not enough"
		}
		lines = append(lines, line)
	}
	return lines
}

var partActions = map[control.PartAction]string{
	control.PartCreate: "create", control.PartInPlace: "restore in place", control.PartKeep: "leave as it is",
	control.PartEmpty: "leave empty (excluded)", control.PartMissing: "no copy found",
}

// PartAction says what a restore does with a subvolume, and what speaks against its snapshot.
func PartAction(p control.RestorePart) string {
	text := cmp.Or(partActions[p.Action], string(p.Action))
	if p.Gap == control.GapPaused && p.Action == control.PartEmpty {
		text = "leave empty (paused)"
	}
	if p.Gap == control.GapIgnoredFiles {
		text += "; without ignored files"
	}
	if p.Alarm {
		text += "; after a mass change"
	}
	if p.Damage {
		text += "; damage found"
	}
	if p.NewerWork {
		text += "; newer work elsewhere"
	}
	return text
}

// TestedPlace describes the recovery test of one place in a sentence.
func (s Style) TestedPlace(p control.TestedPlace) phrase.Text {
	if len(p.Failures) > 0 {
		return phrase.Sprintf("%s did not pass.", phrase.PlaceAt(p.Place))
	}
	var shares []string
	var bytes int64
	for _, part := range cmp.Or(p.Restore, &control.RestorePlan{}).Parts {
		if part.Snapshot != "" {
			shares = append(shares, part.Pool+":"+part.Share)
			bytes += part.SizeBytes
		}
	}
	return phrase.Sprintf("%s passed: restored and discarded %s, %s.", phrase.PlaceAt(p.Place), CountShares(shares), s.Units.Size(bytes))
}

// LastRecoveryTest continues the name of a place.
func LastRecoveryTest(t control.LastRecoveryTest, now time.Time) string {
	passed := "passed " + quantity.Ago(now.Sub(t.PassedAt))
	switch {
	case t.FailedAt.IsZero():
		return passed
	case t.PassedAt.IsZero():
		return "failed " + quantity.Ago(now.Sub(t.FailedAt))
	}
	return "failed " + quantity.Ago(now.Sub(t.FailedAt)) + ", last " + passed
}
