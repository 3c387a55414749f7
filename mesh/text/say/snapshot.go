package say

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/glossary"
)

// Pin describes a pin: "pinned until 2027-01-24 10:00:00 (before the upgrade)".
func (s Style) Pin(p control.Pin) string {
	text := "pinned"
	switch p.Kind {
	case control.PinGuard:
		text = "pinned by the guard"
	case control.PinBaseline:
		text = "guard baseline"
	case control.PinUndo:
		text = "kept to undo a restore"
	case control.PinPath:
		text = "path in use"
	case control.PinSource:
		text = "pinned by its source"
	case control.PinManual:
	}
	if !p.Until.IsZero() {
		text += " until " + s.Moment(p.Until)
	}
	if p.Note != "" {
		text += " (" + p.Note + ")"
	}
	if p.Routine {
		text += " (routine change)"
	}
	return text
}

// KeptBy lists the problem, the pins and the other reasons to keep a snapshot, and the parts that it lacks.
func (s Style) KeptBy(c control.SnapshotCopy) phrase.Text {
	text := cmp.Or(phrase.Join(s.reasonsToKeep(c), ", "), "expired")
	if len(c.MissingParts) > 0 {
		text += phrase.Sprintf(" (%s)", LacksParts(c.MissingParts))
	}
	return text
}

func (s Style) reasonsToKeep(c control.SnapshotCopy) (parts []phrase.Text) {
	if c.Problem != "" {
		parts = append(parts, c.Problem)
	}
	for _, pin := range c.Pins {
		parts = append(parts, phrase.Of(s.Pin(pin)))
	}
	for _, reason := range c.KeptBy {
		if !slices.ContainsFunc(parts, func(part phrase.Text) bool { return strings.HasPrefix(part.String(), reason) }) {
			parts = append(parts, phrase.Of(reason))
		}
	}
	return parts
}

// KeptAnywhere sums up KeptBy for all copies of a snapshot. It names the reasons that retention's daily work does not explain.
func (s Style) KeptAnywhere(copies []control.SnapshotCopy) phrase.Text {
	var notes []phrase.Text
	isKept := false
	for _, c := range copies {
		isKept = isKept || len(c.KeptBy) > 0 || len(c.Pins) > 0
		place := glossary.Address(s.Self, c.Appliance+":"+c.Pool)
		c.Pins = seq.Filter(c.Pins, func(p control.Pin) bool { return p.Kind != control.PinBaseline })
		c.KeptBy = seq.Filter(c.KeptBy, func(reason string) bool { return !isRoutineReason(reason) })
		if c.Problem != "" {
			c.Problem += phrase.Sprintf(" in %s", phrase.PlaceAt(place))
		}
		if len(c.MissingParts) > 0 {
			notes = append(notes, phrase.Sprintf("%s %s", place, LacksParts(c.MissingParts)))
		}
		notes = append(notes, s.reasonsToKeep(c)...)
	}
	switch {
	case len(notes) > 0:
		slices.Sort(notes)
		return phrase.Join(slices.Compact(notes), ", ")
	case isKept:
		return "retention"
	}
	return "expired"
}

func isRoutineReason(reason string) bool {
	isRule := slices.ContainsFunc(setting.KeepRules(), func(rule plan.KeepRule) bool { return rule.Name == reason })
	return isRule || slices.Contains([]string{"newest", "oldest", "base", "guard baseline", "nested part"}, reason)
}

// LacksParts names the nested subvolumes that a restore point lacks.
func LacksParts(paths []string) string {
	const shown = 3
	if len(paths) > shown {
		return fmt.Sprintf("lacks %s and %d more", strings.Join(paths[:shown], ", "), len(paths)-shown)
	}
	return "lacks " + strings.Join(paths, ", ")
}
