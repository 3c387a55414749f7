package say

import (
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// Tidying lists what tidy or share forget stops, deletes and keeps.
func Tidying(t control.Tidied) (facts []control.Fact) {
	if len(t.Policies) > 0 {
		facts = append(facts, control.Fact{Name: "exclude", Text: "from policy " + strings.Join(t.Policies, ", ")})
	}
	if len(t.Tasks) > 0 {
		facts = append(facts, control.Fact{Name: "archive", Text: quantity.Count(int64(len(t.Tasks)), "task") + ": " + someNames(t.Tasks)})
	}
	for _, item := range t.Deleted {
		text := Leftover(item)
		if item.LastCopy {
			text += "; it may have files that exist nowhere else"
		} else {
			text += Prefixed("; ", onlyBackupOf(item.LeftOutElsewhere))
		}
		facts = append(facts, control.Fact{Name: "delete", Text: text})
	}
	for _, item := range t.Kept {
		facts = append(facts, control.Fact{Name: "keep", Text: Leftover(item) + ": " + strings.TrimSuffix(item.Reason, ".")})
		for _, fix := range item.Hints {
			facts = append(facts, control.Fact{Name: "hint", Text: fix.String()})
		}
	}
	return facts
}

// Leftover names an item, as in "the copy photos@nas-b in pool tank, with 4 snapshots".
func Leftover(item control.Leftover) string {
	place := "pool " + item.Pool
	if vault, isVault := model.VaultOf(item.Pool); isVault {
		place = "vault " + vault
	}
	switch {
	case item.Kind == control.LeftoverShare:
		return "the former share " + item.Name + " in " + place
	case item.Kind == control.LeftoverSnapshots && item.Snapshots == 0:
		return "the local snapshots of " + item.Name
	case item.Kind == control.LeftoverSnapshots:
		return quantity.Count(item.Snapshots, "local snapshot") + " of " + item.Name
	case item.Snapshots == 0:
		return "the copy of " + item.Name + " in " + place
	default:
		return "the copy of " + item.Name + " in " + place + ", with " + quantity.Count(item.Snapshots, "snapshot")
	}
}

// someNames lists the first few names, and counts the rest.
func someNames(names []string) string {
	const shown = 5
	return SomePaths(names[:min(len(names), shown)], int64(len(names)))
}
