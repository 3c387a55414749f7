package test

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// rule reports whether a node breaks it, and whether it applies to the nodes inside.
type rule func(ast.Node, *types.Info) (isBroken, descends bool)

// violations type-checks a package and returns the nodes that break r.
func (r rule) violations(t *testing.T, config types.Config, files *token.FileSet, parsed ...*ast.File) (found []token.Position) {
	t.Helper()
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}}
	if _, err := config.Check("reader", files, parsed, info); err != nil {
		t.Fatal(err)
	}
	for _, file := range parsed {
		ast.Inspect(file, func(node ast.Node) bool {
			isBroken, descends := r(node, info)
			if isBroken {
				found = append(found, files.Position(node.Pos()))
			}
			return descends && !isBroken
		})
	}
	return found
}

// enforce applies r to the shipped packages for which isOwner is false. It first tries r on some statements, of which
// samples says whether they break it.
func (r rule) enforce(t *testing.T, isOwner func(pkg string) bool, problem string, samples map[string]bool) {
	t.Helper()
	const header = `package reader
		import "btrmesh/internal/hint"
		import ("btrmesh/mesh/core/control"; "btrmesh/mesh/facts/inventory"; "btrmesh/mesh/facts/loss"; "btrmesh/state/task")
		func read(reported inventory.Task, shown control.Task, stored task.Phase, verb string, account loss.Account, next hint.Hint) {`
	files := token.NewFileSet()
	config := types.Config{Importer: exportData(t, files)}
	for sample, isBroken := range samples {
		if found := r.violations(t, config, files, parseSource(t, files, "reader.go", header+sample+"}")); (len(found) > 0) != isBroken {
			t.Errorf("the check has %d findings in %s", len(found), sample)
		}
	}
	for _, p := range packages(t) {
		if isShipped := !strings.Contains(p.name(), "test"); !isShipped || isOwner(p.name()) {
			continue
		}
		var parsed []*ast.File
		for _, name := range p.GoFiles {
			parsed = append(parsed, parseSource(t, files, filepath.Join(p.Dir, name), nil))
		}
		for _, at := range r.violations(t, config, files, parsed...) {
			t.Errorf("%s %s", at, problem)
		}
	}
}

// commandLine matches a command of btrmesh or of its service.
var commandLine = regexp.MustCompile(`sudo btrmesh\b|(systemctl|journalctl) [\w -]*btrmesh`)

func spellsCommand(node ast.Node, info *types.Info) (isBroken, descends bool) {
	e, isExpr := node.(ast.Expr)
	if !isExpr {
		return false, true
	}
	typed := info.Types[e]
	if typed.Value != nil && typed.Value.Kind() == constant.String {
		return commandLine.MatchString(constant.StringVal(typed.Value)), false
	}
	isHelp := typed.Type != nil && typed.Type.String() == "reader.commandDoc" // the manual of a command is no hint
	return false, !isHelp
}

//test:full
func TestLayers_OnlyHintsSpellOutCommands(t *testing.T) {
	isOwner := func(pkg string) bool { return pkg == "internal/hint" || pkg == "cmd/btrmesh/demo" }
	rule(spellsCommand).enforce(t, isOwner, "spells out a command; use package hint", map[string]bool{
		`_ = "then: sudo btrmesh pool adopt tank"`: true,
		`_ = "sudo btrmesh " + verb`:               true,
		`_ = "sudo systemctl restart btrmesh"`:     true,
		`_ = hint.Sync`:                            false,
	})
}

// mentionOfFlag matches a flag in a sentence.
var mentionOfFlag = regexp.MustCompile(`(^|\s)--[a-z][a-z-]+[ .,:;]|\s--[a-z]`)

// namesFlag finds a flag in a sentence that a page may show.
func namesFlag(node ast.Node, _ *types.Info) (isBroken, descends bool) {
	switch n := node.(type) {
	case *ast.CallExpr:
		marksIt := []string{"phrase.Option", "phrase.ForTerminal", "problem.BadFlags", "hint.Shell", "declare"}
		return false, !slices.Contains(marksIt, types.ExprString(n.Fun))
	case *ast.KeyValueExpr:
		return false, types.ExprString(n.Key) != "usage" // the help of a flag
	case *ast.BasicLit:
		return mentionOfFlag.MatchString(strings.Trim(n.Value, `"`)), false
	}
	return false, true
}

//test:full
func TestLayers_SentencesMarkTheirFlags(t *testing.T) {
	isForTerminals := func(pkg string) bool {
		isOfDaemon := strings.HasPrefix(pkg, "mesh/") || strings.HasPrefix(pkg, "files/") || pkg == "internal/fail"
		return !isOfDaemon || slices.Contains([]string{"mesh/text/samba", "mesh/text/say", "mesh/web", "mesh/web/remedy"}, pkg)
	}
	rule(namesFlag).enforce(t, isForTerminals, "names a flag; use phrase.Option", map[string]bool{
		`_ = "choose it with --to"`:        true,
		`_ = "--at needs a time"`:          true,
		`_ = hint.Sync.With("--to", verb)`: false,
	})
}

// buildsRecoveryHint finds a method call on a command that recovers or moves shares. Using one as a pattern is allowed.
func buildsRecoveryHint(node ast.Node, _ *types.Info) (isBroken, descends bool) {
	commands := []string{
		"hint.Recover", "hint.Rollback", "hint.Failover", "hint.Handover", "hint.Failback", "hint.PoolAdopt", "hint.ApplianceReplace",
	}
	method, isSelector := node.(*ast.SelectorExpr)
	return isSelector && slices.Contains(commands, types.ExprString(method.X)), true
}

//test:full
func TestLayers_OnePackageWritesRecoveryHints(t *testing.T) {
	isOwner := func(pkg string) bool { return pkg == "internal/step" || pkg == "mesh/web/remedy" }
	rule(buildsRecoveryHint).enforce(t, isOwner, "builds a step; use package advice or step", map[string]bool{
		`_ = hint.PoolAdopt.For(verb)`:    true,
		`_ = hint.Sync.Is(hint.Failback)`: false,
	})
}

// infersRole finds the code that reads a role from a reported task. A stored task is different: the services that run its
// state machine read its phase.
func infersRole(node ast.Node, info *types.Info) (isBroken, descends bool) {
	isIn := func(e ast.Expr, pkg string, names ...string) bool {
		selector, isSelector := e.(*ast.SelectorExpr)
		if !isSelector || !slices.Contains(names, selector.Sel.Name) {
			return false
		}
		return info.Uses[selector.Sel].Pkg().Name() == pkg
	}
	isReportedPhase := func(e ast.Expr) bool { return isIn(e, "inventory", "Phase") || isIn(e, "control", "Phase") }
	isOfMove := func(e ast.Expr) bool { return isIn(e, "task", "HandingOver", "HandedOver", "Retired") }
	switch n := node.(type) {
	case *ast.SelectorExpr:
		return isIn(n, "inventory", "StandIn", "Role", "TookOver") || (n.Sel.Name == "InHandover" && isReportedPhase(n.X)), true
	case *ast.BinaryExpr:
		sides := []ast.Expr{n.X, n.Y}
		return slices.ContainsFunc(sides, isReportedPhase) && slices.ContainsFunc(sides, isOfMove), true
	case *ast.CallExpr:
		return slices.ContainsFunc(n.Args, isOfMove), true
	case *ast.SwitchStmt:
		return isReportedPhase(n.Tag) && slices.ContainsFunc(n.Body.List, func(s ast.Stmt) bool {
			clause, isClause := s.(*ast.CaseClause)
			return isClause && slices.ContainsFunc(clause.List, isOfMove)
		}), true
	}
	return false, true
}

//test:full
func TestLayers_OnlyTheTreeInfersRoles(t *testing.T) {
	rule(infersRole).enforce(t, buildsTree, "infers the role of a share from a task; ask a share or link of sharetree", map[string]bool{
		`_ = reported.StandIn`:                            true,
		`_ = reported.Phase.InHandover()`:                 true,
		`_ = shown.Phase != task.Retired`:                 true,
		`switch reported.Phase { case task.HandedOver: }`: true,
		`_ = reported.Phase == task.Disabled`:             false,
		`_ = stored == task.HandingOver`:                  false,
	})
}
