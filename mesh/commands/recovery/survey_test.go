package recovery

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/facts/inventory"
)

func TestInferPolicies_OnlyWithinASet(t *testing.T) {
	set := btrfs.UUID{1}
	holdings := []*restore.Shelf{
		{Set: set, Guessed: true},
		{Guessed: true},
		{Set: set, Task: inventory.Task{Policy: "tree"}},
		{Task: inventory.Task{Policy: "flat"}},
	}
	inferPolicies(holdings)
	if nested, single := holdings[0].Task.Policy, holdings[1].Task.Policy; nested != "tree" || single != "" {
		t.Errorf("the policies are %q and %q, want tree and none", nested, single)
	}
}
