package browse

import (
	"slices"

	"btrmesh/internal/phrase"
)

// followsAttack reports whether s may have the files that an attack has left, for which an alarm is open.
func (h *history) followsAttack(s *snapshot) bool {
	return h.share.BeforeAttack != "" && h.follows(s, h.share.BeforeAttack)
}

// withoutAttacked removes the sightings from after an attack, unless the path is in no earlier one. all must not be empty.
func (h *history) withoutAttacked(all []sighting) (rest []sighting, warnings []phrase.Text) {
	i := slices.IndexFunc(all, func(s sighting) bool { return !h.followsAttack(s.snapshot) })
	if i <= 0 {
		return all, nil
	}
	if newest := all[0]; newest.Entry.IsDir() || newest.Entry.Metadata != all[i].Entry.Metadata {
		warnings = append(warnings, passedOverAttack(newest.snapshot))
	}
	return all[i:], warnings
}

func passedOverAttack(newest *snapshot) phrase.Text {
	return phrase.Sprintf("passed over the versions from after a possible attack; for the newest, %s", useSnapshot("use", newest.name))
}

// mayFollow reports whether a restore of the snapshot that a user's text has selected may bring versions from after another one.
func (h *history) mayFollow(text string, chosen *snapshot, other string) bool {
	return h.follows(chosen, other) || (text == "" && h.share.BeforeAttack == "")
}
