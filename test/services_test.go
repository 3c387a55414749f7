package test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// returnsValues reports whether a package is a service, which must leave the wording of its results to the layers above.
func returnsValues(name string) bool {
	return isInFolder(name, "mesh/commands", "mesh/replication", "mesh/facts", "mesh/cluster/contact",
		"mesh/core/event", "mesh/core/operation", "mesh/core/clock")
}

// controlExceptions lists the names of package control that a service needs.
var controlExceptions = map[string][]string{
	"mesh/replication/places":    {"HistoryRequest"},                         // members send it to each other
	"mesh/cluster/contact":       {"PoolReadOnly"},                           // the state of a pools.View
	"mesh/replication/vaultpool": {"PoolOpen", "PoolAbsent", "PoolReadOnly"}, // the same
	"mesh/commands/files":        {"IsRoot"},                                 // the caller's role
}

//test:full
func TestLayers_ServicesReturnValues(t *testing.T) {
	for _, p := range packages(t) {
		if !returnsValues(p.name()) {
			continue
		}
		allowed := controlExceptions[p.name()]
		eachSelector(t, p, func(file string, selector *ast.SelectorExpr) {
			x, isName := selector.X.(*ast.Ident)
			name := selector.Sel.Name
			if isName && x.Name == "control" && !slices.Contains(allowed, name) {
				t.Errorf("%s uses control.%s; return a value and render it in view or api", file, name)
			}
		})
	}
}

//test:full
func TestLayers_OnlyTheCatalogChangesSnapshots(t *testing.T) {
	reserved := []string{"ReleaseSnapshot", "ReleaseAll", "DeleteAll", "WriteRecord", "RemoveRecord", "WriteMeta", "WriteNote", "ErasePrivateData"}
	exceptions := map[string]string{
		"mesh/replication/guard/tally.go":  "WriteNote", // its own change counts
		"mesh/replication/places/fetch.go": "DeleteAll", // the temporary replica of a restore
	}
	for _, p := range packages(t) {
		if !strings.HasPrefix(p.name(), "mesh") || p.name() == "mesh/core/pools" || p.name() == "mesh/facts/catalog" {
			continue
		}
		eachSelector(t, p, func(file string, selector *ast.SelectorExpr) {
			name := selector.Sel.Name
			x, isName := selector.X.(*ast.Ident)
			deletesReceived := isName && x.Name == "pool" && name == "Delete"
			if deletesReceived || (slices.Contains(reserved, name) && exceptions[file] != name) {
				t.Errorf("%s calls %s; use package catalog", file, name)
			}
		})
	}
}

// recordFile stores the record of a share together with the tasks that name its subvolume.
const recordFile = "mesh/facts/shares/record.go"

//test:full
func TestLayers_FewPackagesWriteSharesAndTasks(t *testing.T) {
	ofShares := []string{"mesh/facts/shares"}
	ofTasks := []string{"mesh/commands/tasks", "mesh/replication/source", recordFile}
	writers := map[string][]string{"PutShare": ofShares, "ForgetShare": ofShares, "PutTask": ofTasks, "ChangeTask": ofTasks, "DeleteTask": ofTasks}
	for _, p := range packages(t) {
		if !strings.HasPrefix(p.name(), "mesh") {
			continue
		}
		eachSelector(t, p, func(file string, selector *ast.SelectorExpr) {
			allowed, isWrite := writers[selector.Sel.Name]
			if isWrite && !slices.Contains(allowed, p.name()) && !slices.Contains(allowed, file) {
				t.Errorf("%s calls %s, which only %v may", file, selector.Sel.Name, allowed)
			}
		})
	}
}

// eachSelector calls visit for every selector expression in the files of p.
func eachSelector(t *testing.T, p listed, visit func(file string, selector *ast.SelectorExpr)) {
	t.Helper()
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if selector, ok := node.(*ast.SelectorExpr); ok {
				visit(p.name()+"/"+name, selector)
			}
		}
	}
}
