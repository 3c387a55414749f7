package test

import (
	"go/ast"
	"go/types"
	"slices"
	"testing"
)

// isNamedType reports whether a type, or the one that it points to, is one of the given types of a package.
func isNamedType(typ types.Type, pkg string, names ...string) bool {
	if pointer, isPointer := typ.(*types.Pointer); isPointer {
		typ = pointer.Elem()
	}
	named, isNamed := typ.(*types.Named)
	return isNamed && named.Obj().Pkg() != nil && named.Obj().Pkg().Name() == pkg && slices.Contains(names, named.Obj().Name())
}

// fills returns the rule against giving values to the fields of some types of a package.
func fills(pkg string, names ...string) rule {
	return func(node ast.Node, info *types.Info) (isBroken, descends bool) {
		isField := func(e ast.Expr) bool {
			selector, isSelector := e.(*ast.SelectorExpr)
			return isSelector && isNamedType(info.TypeOf(selector.X), pkg, names...)
		}
		switch n := node.(type) {
		case *ast.CompositeLit:
			return len(n.Elts) > 0 && isNamedType(info.TypeOf(n), pkg, names...), true
		case *ast.AssignStmt:
			return slices.ContainsFunc(n.Lhs, isField), true
		}
		return false, true
	}
}

//test:full
func TestLayers_OnePackageDecidesWhatIsLost(t *testing.T) {
	isLoss := func(pkg string) bool { return pkg == "mesh/facts/loss" }
	fills("loss", "Account", "Share", "Deletion").enforce(t, isLoss, "decides what is lost; use loss.Of", map[string]bool{
		`_ = loss.Share{LastCopy: true}`:     true,
		`account.Shares[0].LastCopy = false`: true,
		`account = loss.Account{}`:           false,
	})
	isView := func(pkg string) bool { return pkg == "mesh/text/apiview" }
	shown := fills("control", "HistoryChange", "ShareHistory", "PlaceChange", "Period")
	shown.enforce(t, isView, "describes a loss without a loss.Account", map[string]bool{
		`_ = &control.Period{Snapshots: 1}`:       true,
		`new(control.PlaceChange).Unknown = true`: true,
		`_ = new(control.Period).Snapshots`:       false,
	})
}
