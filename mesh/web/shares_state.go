package web

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/text/say"
)

// problemWords names the states of shares whose codes are not plain words.
var problemWords = map[string]string{
	"pending": "First copy", "incomplete": "Partly copied", "displaced": "Replaced", "diverged": "Changed after failover",
	"undecided": "Needs your decision", "uncovered": "Files without a copy",
	"split": "Live in two places", "source_offline": "Pool unavailable", "source_damaged": "Damaged files",
	"orphaned": "Appliance lost", "restoring": "Partly restored", "offline": "Copy offline",
}

// problemOf returns the badge of a share that is not safe.
func problemOf(p control.Protection) (word string, t tone) {
	word = cmp.Or(problemWords[p.State], say.Capital(strings.ReplaceAll(p.State, "_", " ")))
	lacksPart := len(p.Omits) > 0 ||
		slices.ContainsFunc(p.Copies, func(c control.Copy) bool { return c.Health.Reason == copystate.ReasonMissingParts })
	if p.State == "incomplete" && !lacksPart { // its copies are whole, and a nested subvolume has a problem of its own
		word = "Partly at risk"
	}
	if p.State == "pending" && p.Level != control.Critical {
		return word, busy
	}
	return word, levelTones[p.Level]
}

// hasTroubledCopy reports whether a copy of a share has a problem, even if the share is safe without it.
func hasTroubledCopy(p control.Protection) bool {
	return slices.ContainsFunc(p.AllCopies(), func(c control.Copy) bool { return c.Health.State.IsProblem() })
}
