package say

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"btrmesh/mesh/core/control"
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
func (s Style) KeptBy(c control.SnapshotCopy) string {
	var parts []string
	if c.Problem != "" {
		parts = append(parts, c.Problem)
	}
	for _, pin := range c.Pins {
		parts = append(parts, s.Pin(pin))
	}
	for _, reason := range c.KeptBy {
		if !slices.ContainsFunc(parts, func(part string) bool { return strings.HasPrefix(part, reason) }) {
			parts = append(parts, reason)
		}
	}
	text := cmp.Or(strings.Join(parts, ", "), "expired")
	if len(c.MissingParts) > 0 {
		text += " (" + LacksParts(c.MissingParts) + ")"
	}
	return text
}

// LacksParts names the nested subvolumes that a restore point lacks.
func LacksParts(paths []string) string {
	const shown = 3
	if len(paths) > shown {
		return fmt.Sprintf("lacks %s and %d more", strings.Join(paths[:shown], ", "), len(paths)-shown)
	}
	return "lacks " + strings.Join(paths, ", ")
}
