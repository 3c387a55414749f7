package recovery

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
)

func TestInferPolicies_OnlyWithinASet(t *testing.T) {
	set := btrfs.UUID{1}
	holdings := []*restore.Shelf{
		{Replica: places.Replica{Set: set, Guessed: true}},
		{Replica: places.Replica{Guessed: true}},
		{Replica: places.Replica{Set: set, Task: inventory.Task{Policy: "tree"}}},
		{Replica: places.Replica{Task: inventory.Task{Policy: "flat"}}},
	}
	inferPolicies(holdings)
	if nested, single := holdings[0].Task.Policy, holdings[1].Task.Policy; nested != "tree" || single != "" {
		t.Errorf("the policies are %q and %q, want tree and none", nested, single)
	}
}
