package test

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// readsPartList is the rule against interpreting the list of parts in the record of a snapshot.
func readsPartList(node ast.Node, info *types.Info) (isBroken, descends bool) {
	selector, isSelector := node.(*ast.SelectorExpr)
	return isSelector && selector.Sel.Name == "Parts" && isNamedType(info.TypeOf(selector.X), "model", "Provenance"), true
}

//test:full
func TestLayers_OnlyTheRestorePointReadsTheListOfParts(t *testing.T) {
	isOwner := func(pkg string) bool {
		// A vault writes the record again after restic has replaced the snapshots of its parts.
		isWriter := pkg == "mesh/replication/source" || pkg == "mesh/replication/vaultpool"
		return isWriter || strings.HasPrefix(pkg, "btrfs/snapshot/")
	}
	rule(readsPartList).enforce(t, isOwner, "reads the list of parts; use nesting.Resolve", map[string]bool{
		`_ = new(inventory.Replica).NewestEntry().Provenance.Parts`: true,
		`_ = reported.Parts`: false,
	})
}
