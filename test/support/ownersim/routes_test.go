package ownersim

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
)

// unsimulated lists the state-changing routes that the simulation leaves out, with the reason.
// A route that can affect a share, a snapshot or the choice of a holder does not belong here.
var unsimulated = map[string]string{
	"RouteAlertTest":        "only sends a message",
	"RouteAlertReport":      "only schedules a message",
	"RouteAlertTestReport":  "only sends a message",
	"RouteThroughput":       "only measures a link",
	"RouteStateBackup":      "only writes a file outside the pools",
	"RouteWebLink":          "concerns only access to the web UI",
	"RouteWebSetup":         "concerns only access to the web UI",
	"RouteWebPassword":      "concerns only access to the web UI",
	"RouteWebListen":        "concerns only access to the web UI",
	"RouteOwnerClaim":       "gives access, and the grants and trust that RoutePoolAllow and RouteTrust give",
	"RouteOwnerReset":       "changes only the key that may call the other routes",
	"RouteOwnerRelease":     "changes only the key that may call the other routes",
	"RoutePassphraseChange": "changes only the key that may call the other routes",
	"RouteApplianceAddress": "tunes a connection; the drivers own the network",
	"RouteApplianceLanes":   "tunes a connection; the drivers own the network",
	"RouteApplianceLimit":   "tunes a connection; the drivers own the network",
	"RouteApplianceRename":  "the oracle recognises senders by the names on the disks",
	"RouteApplianceKeep":    "resolves disputed removals and cloned keys, which need more than three members",
	"RouteRecoveryPreview":  "only reads; it is a POST because it may carry a key",
	"RouteVaultLimit":       "changes only the speed of uploads",
	"RouteVaultRekey":       "changes only the key files of a vault",
	"RouteVaultUnlock":      "changes only the lock files of a vault",
	"RoutePoolForget":       "does what RouteTaskArchive does, for a source disk that visits; the simulation has none",
	"RouteTidy":             "deletes whole shares, which the oracle takes for a loss; the drills cover it",
	"RouteInviteRevoke":     "ends an invite that nobody has used",
	"RouteFileUndo":         "the simulated pools have no inodes; the drills and package browse test it",
	"RouteShareConvert":     "the simulated pools have no plain folders, leases or open files; the drills and package btrfs test it",
}

func TestRoutes_AreSimulatedOrExcepted(t *testing.T) {
	changing := changingRoutes(t)
	used := usedRoutes(t)
	for route := range changing {
		if !used[route] && unsimulated[route] == "" {
			t.Errorf("the simulation never calls control.%s; add an operation to episodes.go", route)
		}
	}
	for route := range unsimulated {
		if used[route] || !changing[route] {
			t.Errorf("the exception for %s is obsolete", route)
		}
	}
}

// changingRoutes returns the names of the routes whose method is not GET.
func changingRoutes(t *testing.T) map[string]bool {
	t.Helper()
	routes := map[string]bool{}
	inspect(t, "../../../mesh/core/control", func(n ast.Node) {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || len(spec.Values) == 0 || !strings.HasPrefix(spec.Names[0].Name, "Route") {
			return
		}
		route, ok := spec.Values[0].(*ast.CompositeLit)
		if !ok {
			return
		}
		if method, isLiteral := route.Elts[0].(*ast.BasicLit); !isLiteral || method.Value != `"GET"` {
			routes[spec.Names[0].Name] = true
		}
	})
	return routes
}

// usedRoutes returns the names that this package takes from package control.
func usedRoutes(t *testing.T) map[string]bool {
	t.Helper()
	used := map[string]bool{}
	inspect(t, ".", func(n ast.Node) {
		if selector, ok := n.(*ast.SelectorExpr); ok {
			if pkg, ok := selector.X.(*ast.Ident); ok && pkg.Name == "control" {
				used[selector.Sel.Name] = true
			}
		}
	})
	return used
}

// inspect visits the syntax of the package in dir, without its tests.
func inspect(t *testing.T, dir string, visit func(ast.Node)) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			visit(n)
		}
	}
}
