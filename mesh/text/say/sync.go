package say

import (
	"cmp"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/sharecount"
)

// Synced sums up a sync, or its dry run, in one line per place. It leaves the failures to the error.
func (s Style) Synced(result control.Sync) []phrase.Text {
	var places, away, troubled []string
	var unwell []phrase.Text
	shares := map[string][]control.SyncCopy{}
	bytes := map[string]int64{}
	for _, c := range result.Copies {
		if c.Error != nil {
			continue
		}
		if hasFailedPart(result, c) {
			continue
		}
		if c.Result == control.ResultAway && !c.Health.State.IsProblem() {
			away = append(away, c.Place)
			continue
		}
		if c.Health.State.IsProblem() {
			unwell = append(unwell, phrase.Sprintf("%s → %s is %s.", c.Share, phrase.PlaceAt(c.Place), Health(c.Health)))
			troubled = append(troubled, c.Place)
			continue
		}
		if result.Done && lacksItsShare(result, c) {
			unwell = append(unwell, phrase.Sprintf("%s → %s is up to date, but the rest of %s is paused.",
				c.Share, phrase.PlaceAt(c.Place), c.PartOf))
			continue
		}
		place := cmp.Or(c.Place, "local snapshots")
		if shares[place] == nil {
			places = append(places, place)
		}
		shares[place] = append(shares[place], c)
		bytes[place] += c.Bytes
	}
	done := phrase.ForTerminal("✓ ")
	var lines []phrase.Text
	for _, place := range places {
		names := sharecount.Names(shares[place], sharecount.OfSyncCopy)
		count := quantity.Count(int64(len(names)), "share")
		switch {
		case !result.Done:
			lines = append(lines, phrase.Sprintf("Would sync %s → %s (nothing changed)", firstNames(names), phrase.PlaceAt(place)))
		case bytes[place] == 0:
			lines = append(lines, done+phrase.Sprintf("%s: %s up to date.", phrase.PlaceAt(place), count))
		default:
			lines = append(lines, done+phrase.Sprintf("%s: %s up to date, %s copied.", phrase.PlaceAt(place), count, s.Units.Size(bytes[place])))
		}
	}
	lines = append(lines, unwell...)
	for _, place := range result.Idle {
		lines = append(lines, phrase.Sprintf("%s can be unmounted and unplugged.", phrase.PlaceAt(place)))
	}
	slices.Sort(away)
	for _, place := range slices.Compact(away) {
		if slices.Contains(troubled, place) {
			lines = append(lines, phrase.Sprintf("%s is away.", phrase.PlaceAt(place)))
		} else {
			lines = append(lines, phrase.Sprintf("%s is away and catches up when it is back.", phrase.PlaceAt(place)))
		}
	}
	stopped := seq.Filter(result.Disabled, func(name string) bool { return !slices.Contains(result.Returned, name) })
	if len(stopped) > 0 {
		lines = append(lines, phrase.Sprintf("Disabled tasks were left out: %s", firstNames(stopped)))
	}
	return lines
}

// lacksItsShare reports whether c is a nested subvolume of a share that the sync has not sent to the same place.
func lacksItsShare(result control.Sync, c control.SyncCopy) bool {
	isShare := func(other control.SyncCopy) bool { return other.Share == c.PartOf && other.Place == c.Place }
	return c.PartOf != "" && !slices.ContainsFunc(result.Copies, isShare)
}

// hasFailedPart reports whether a subvolume in the same share as that of c has failed to reach the place of c.
func hasFailedPart(result control.Sync, c control.SyncCopy) bool {
	for _, parts := range sharecount.Group(result.Copies, sharecount.OfSyncCopy) {
		if slices.Contains(parts, c) {
			return slices.ContainsFunc(parts, func(part control.SyncCopy) bool { return part.Error != nil })
		}
	}
	return false
}
