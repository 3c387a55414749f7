package test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// buildsTree reports whether a package reads the disks, the records or the reports from which the tree of shares is made.
func buildsTree(pkg string) bool {
	return strings.HasPrefix(pkg, "btrfs") || isInFolder(pkg, "mesh/facts/shares", "mesh/facts/inventory", "mesh/facts/sharetree")
}

// servesEarlierReleases reports whether a file handles the data of releases that have only names.
func servesEarlierReleases(file string) bool {
	return filepath.Base(file) == "upgrade.go"
}

//test:full
func TestLayers_OnlyTheTreeInfersNesting(t *testing.T) {
	files := token.NewFileSet()
	config := types.Config{Importer: exportData(t, files)}
	for _, p := range packages(t) {
		isShipped := !strings.Contains(p.name(), "test")
		if !isShipped || buildsTree(p.name()) {
			continue
		}
		var parsed []*ast.File
		for _, name := range p.GoFiles {
			parsed = append(parsed, parseSource(t, files, filepath.Join(p.Dir, name), nil))
		}
		for _, call := range nestingInferences(t, config, files, parsed) {
			if at := files.Position(call.Pos()); !servesEarlierReleases(at.Filename) {
				t.Errorf("%s: %s infers nesting from the name of a share; ask a node of sharetree", at, types.ExprString(call))
			}
		}
	}
}

//test:full
func TestLayers_NestingCheckTellsSharesFromFiles(t *testing.T) {
	const header = `package reader
		import ("path"; "slices"; "strings"; "btrmesh/btrfs"; "btrmesh/btrfs/snapshot/nesting"; "btrmesh/state")
		var _, _, _ = path.Dir, nesting.Parents, slices.Max[[]int]
		func within(a, b string) bool { return strings.HasPrefix(b, a+"/") }
		func nameOf(t state.Task) string { return t.Share }
		func read(t state.Task, s btrfs.Share, file string) {`
	files := token.NewFileSet()
	config := types.Config{Importer: exportData(t, files)}
	for body, want := range map[string]int{
		`strings.HasPrefix(t.Share, s.Name+"/")`:                                                 1,
		`prefix := s.Name + "/"; strings.CutPrefix(t.Share, prefix)`:                             1,
		`nesting.Contains(file, t.PoolName+":"+t.Share)`:                                         1,
		`within(s.Name, t.Share)`:                                                                1,
		`nesting.Parents(nameOf(t))`:                                                             1,
		`strings.LastIndexByte(s.Name, '/')`:                                                     1,
		`for _, name := range append([]string{}, t.Share) { path.Dir(name) }`:                    1,
		`seen := map[string]bool{}; seen[t.Share] = true; for n := range seen { path.Dir(n) }`:   1,
		`slices.ContainsFunc([]string{t.Share}, func(n string) bool { return within(file, n) })`: 1,

		`within(s.Path, file)`:                 0,
		`strings.CutPrefix(file, t.Share+"/")`: 0,
		`strings.HasPrefix(s.Name, "@")`:       0,
		`path.Dir(t.Name)`:                     0,
	} {
		parsed := []*ast.File{parseSource(t, files, "reader.go", header+body+"}")}
		if got := len(nestingInferences(t, config, files, parsed)); got != want {
			t.Errorf("%s: %d findings, want %d", body, got, want)
		}
	}
}

func parseSource(t *testing.T, files *token.FileSet, name string, source any) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// nestingInferences returns the calls in a package that ask what the name of a share lies in.
func nestingInferences(t *testing.T, config types.Config, files *token.FileSet, parsed []*ast.File) (found []*ast.CallExpr) {
	t.Helper()
	flow := nameFlow{holders: map[types.Object]bool{}, Info: &types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
	}, literals: map[types.Object]*ast.FuncLit{}}
	var err error
	flow.pkg, err = config.Check("reader", files, parsed, flow.Info)
	if err != nil {
		t.Fatal(err)
	}
	for known := -1; known < len(flow.holders); {
		known = len(flow.holders)
		found = nil
		for _, file := range parsed {
			for node := range ast.Preorder(file) {
				flow.follow(node)
				if call, isCall := node.(*ast.CallExpr); isCall && flow.infersNesting(call) {
					found = append(found, call)
				}
			}
		}
	}
	return found
}

// nameFlow follows the names of shares from the fields that have them through the variables and functions of one package.
type nameFlow struct {
	*types.Info
	pkg      *types.Package
	holders  map[types.Object]bool // variables that may have such a name, and functions that may return one
	literals map[types.Object]*ast.FuncLit
}

func (f nameFlow) infersNesting(call *ast.CallExpr) bool {
	switch f.calleeName(call) {
	case "nesting.Contains", "filetree.Rel", "filepath.Rel":
		return f.isName(call.Args[1])
	case "nesting.Parents", "path.Dir", "filepath.Dir":
		return f.isName(call.Args[0])
	case "strings.HasPrefix", "strings.CutPrefix":
		return f.isName(call.Args[0]) && (f.isName(call.Args[1]) || f.endsWithSlash(call.Args[1]))
	case "strings.Contains", "strings.ContainsRune", "strings.Count", "strings.Cut", "strings.Split", "strings.SplitSeq",
		"strings.Index", "strings.IndexByte", "strings.LastIndex", "strings.LastIndexByte":
		return f.isName(call.Args[0]) && f.endsWithSlash(call.Args[1])
	}
	return false
}

func (f nameFlow) endsWithSlash(e ast.Expr) bool {
	if sum, isSum := e.(*ast.BinaryExpr); isSum {
		return f.endsWithSlash(sum.Y)
	}
	return slices.Contains([]string{`"/"`, `'/'`}, types.ExprString(e))
}

func (f nameFlow) calleeName(call *ast.CallExpr) string {
	callee := f.objectOf(call.Fun)
	switch {
	case callee == nil:
		return ""
	case callee.Pkg() == nil:
		return callee.Name()
	}
	return callee.Pkg().Name() + "." + callee.Name()
}

func (f nameFlow) objectOf(e ast.Expr) types.Object {
	switch e := e.(type) {
	case *ast.Ident:
		return f.ObjectOf(e)
	case *ast.SelectorExpr:
		return f.ObjectOf(e.Sel)
	}
	return nil
}

// isName reports whether e may be the name of a share, or a collection of such names.
func (f nameFlow) isName(e ast.Expr) bool {
	if !holdsText(f.TypeOf(e)) {
		return false
	}
	switch e := e.(type) {
	case *ast.SelectorExpr:
		return f.declaresName(e) || f.holders[f.objectOf(e)]
	case *ast.BinaryExpr:
		return f.isName(e.Y) || (f.isName(e.X) && f.endsWithSlash(e.Y)) // with more after the slash, it is a path
	case *ast.IndexExpr:
		return f.isName(e.X)
	case *ast.SliceExpr:
		return f.isName(e.X)
	case *ast.CompositeLit:
		return slices.ContainsFunc(e.Elts, f.isName)
	case *ast.CallExpr:
		origin, _, _ := strings.Cut(f.calleeName(e), ".")
		passesOn := slices.Contains([]string{"append", "string", "cmp", "slices", "maps", "seq"}, origin)
		return f.isName(e.Fun) || (passesOn && slices.ContainsFunc(e.Args, f.isName))
	}
	return f.holders[f.objectOf(e)]
}

// declaresName reports whether a field or method has the name of a share by the conventions of this module. A request has
// what the owner typed, which may be any path.
func (f nameFlow) declaresName(e *ast.SelectorExpr) bool {
	owner := types.TypeString(f.TypeOf(e.X), func(*types.Package) string { return "" })
	switch e.Sel.Name {
	case "Share", "ShareName", "Shares", "PartOf":
		return types.ExprString(e.X) != "req"
	case "Name", "name", "Address":
		kinds := []string{"Share", "Protection", "Promotion", "Goal", "SpaceUse"}
		return slices.ContainsFunc(kinds, func(kind string) bool { return strings.HasSuffix(owner, kind) })
	}
	return false
}

func holdsText(t types.Type) bool {
	if t == nil {
		return false
	}
	switch t := t.Underlying().(type) {
	case *types.Basic:
		return t.Info()&types.IsString != 0
	case *types.Slice:
		return holdsText(t.Elem())
	case *types.Map:
		return holdsText(t.Key())
	case *types.Signature:
		return true
	}
	return false
}

// assign notes that a variable of the package gets a value.
func (f nameFlow) assign(to types.Object, value ast.Expr) {
	if literal, isFunc := value.(*ast.FuncLit); isFunc && to != nil {
		f.literals[to] = literal
	}
	if to != nil && to.Pkg() == f.pkg && f.isName(value) {
		f.holders[to] = true
	}
}

func (f nameFlow) follow(node ast.Node) {
	switch n := node.(type) {
	case *ast.AssignStmt:
		for i, value := range n.Rhs {
			f.assign(f.objectOf(n.Lhs[i]), value)
		}
	case *ast.IndexExpr:
		f.assign(f.objectOf(n.X), n.Index)
	case *ast.KeyValueExpr:
		f.assign(f.objectOf(n.Key), n.Value)
	case *ast.RangeStmt:
		f.assign(f.objectOf(n.Key), n.X)
		f.assign(f.objectOf(n.Value), n.X)
	case *ast.FuncDecl:
		for inner := range ast.Preorder(n) {
			if result, isReturn := inner.(*ast.ReturnStmt); isReturn && len(result.Results) == 1 {
				f.assign(f.objectOf(n.Name), result.Results[0])
			}
		}
	case *ast.CallExpr:
		params := f.paramsOf(n.Fun)
		for i, arg := range n.Args {
			if len(params) > 0 {
				f.assign(params[min(i, len(params)-1)], arg)
			}
			for _, element := range f.paramsOf(arg) { // as in slices.ContainsFunc
				f.assign(element, n.Args[0])
			}
		}
	}
}

func (f nameFlow) paramsOf(function ast.Expr) []*types.Var {
	if literal := f.literals[f.objectOf(function)]; literal != nil {
		function = literal
	}
	if signature, isFunc := f.TypeOf(function).(*types.Signature); isFunc {
		return slices.Collect(signature.Params().Variables())
	}
	return nil
}
