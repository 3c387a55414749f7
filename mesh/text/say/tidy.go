package say

import (
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// Tidying lists what tidy or share forget stops, deletes and keeps.
func Tidying(t control.Tidied) (facts []control.Fact) {
	if len(t.Policies) > 0 {
		facts = append(facts, control.Fact{Name: "exclude", Text: phrase.Sprintf("from policy %s", strings.Join(t.Policies, ", "))})
	}
	if len(t.Tasks) > 0 {
		facts = append(facts,
			control.Fact{Name: "archive", Text: phrase.Sprintf("%s: %s", quantity.Count(int64(len(t.Tasks)), "task"), someNames(t.Tasks))})
	}
	for _, item := range t.Deleted {
		text := Leftover(item)
		if item.LastCopy {
			text += "; it may have files that exist nowhere else"
		} else {
			text += phrase.Of(Prefixed("; ", onlyBackupOf(item.LeftOutElsewhere)))
		}
		facts = append(facts, control.Fact{Name: "delete", Text: text})
	}
	for _, item := range t.Kept {
		facts = append(facts, control.Fact{Name: "keep", Text: phrase.Sprintf("%s: %s", Leftover(item), item.Reason.Clause())})
		for _, fix := range item.Hints {
			facts = append(facts, control.HintFact("hint", fix))
		}
	}
	return facts
}

// Leftover names an item, as in "the copy photos@nas-b in pool tank, with 4 snapshots".
func Leftover(item control.Leftover) phrase.Text {
	place := "pool " + item.Pool
	if vault, isVault := model.VaultOf(item.Pool); isVault {
		place = "vault " + vault
	}
	switch {
	case item.Kind == control.LeftoverShare:
		return phrase.Sprintf("the former share %s in %s", item.Name, phrase.PlaceAt(place))
	case item.Kind == control.LeftoverSnapshots && item.Snapshots == 0:
		return phrase.Sprintf("the local snapshots of %s", item.Name)
	case item.Kind == control.LeftoverSnapshots:
		return phrase.Sprintf("%s of %s", quantity.Count(item.Snapshots, "local snapshot"), item.Name)
	case item.Snapshots == 0:
		return phrase.Sprintf("the copy of %s in %s", item.Name, phrase.PlaceAt(place))
	default:
		return phrase.Sprintf("the copy of %s in %s, with %s",
			item.Name, phrase.PlaceAt(place), quantity.Count(item.Snapshots, "snapshot"))
	}
}

// someNames lists the first few names, and counts the rest.
func someNames(names []string) string {
	const shown = 5
	return SomePaths(names[:min(len(names), shown)], int64(len(names)))
}
