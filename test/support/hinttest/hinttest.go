// Package hinttest finds the hints that the product can give.
package hinttest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/internal/step"
)

// Found is a hint with one btrmesh command.
type Found struct {
	hint.Hint

	Where string // FILE:LINE
}

// InSource returns the hints that the code in some folders of the repository builds. x1, x2 and so on stand for its variables.
func InSource(t *testing.T, root string, folders ...string) []Found {
	t.Helper()
	r := reader{files: token.NewFileSet(), commands: map[string]hint.Hint{}}
	r.readDeclarations(r.parse(t, filepath.Join(root, "internal/hint/btrmesh.go")))
	for _, folder := range folders {
		err := filepath.WalkDir(filepath.Join(root, folder), func(path string, _ fs.DirEntry, err error) error {
			isProduct := strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go")
			if isProduct && !strings.Contains(path, "web/remedy") && !strings.Contains(path, "internal/step") {
				r.readFile(r.parse(t, path))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, h := range steps {
		r.found = append(r.found, Found{h, "internal/step"})
	}
	if len(r.found) < 200 {
		t.Fatalf("only %d hints were found", len(r.found))
	}
	return r.found
}

var steps = hint.List{
	step.Recover("x1").With("--pool", "x2"), step.RecoverFrom("x1"), step.RecoverFromAny(), step.TestRecovery("x1"),
	step.RollBack("x1", "x2"), step.RollBackAlarm(), step.UndoRollback("x1"), step.ResumeRollback("x1"),
	step.HandOver("x1"), step.Leave("x1", "x2"), step.FailOver("x1"), step.UndoFailover("x1"), step.FailBack("x1", "x2"),
	step.Adopt("x1"), step.AdoptCopies("x1"), step.InviteSuccessor("x1"), step.Replace("x1", "x2"),
	step.ForgetPool("x1"), step.ForgetVault("x1"), step.RemoveAppliance("x1"), step.ForgetAppliance("x1"),
}

type reader struct {
	files    *token.FileSet
	commands map[string]hint.Hint // by their names in package hint
	locals   map[string]hint.Hint // of the present function
	found    []Found
}

func (r *reader) parse(t *testing.T, path string) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(r.files, path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func (r *reader) readDeclarations(file *ast.File) {
	for node := range ast.Preorder(file) {
		declared, isVariable := node.(*ast.ValueSpec)
		if !isVariable {
			continue
		}
		call := declared.Values[0].(*ast.CallExpr) //nolint:errcheck // the file has no other variables
		text := literal(call.Args[0])
		if method, isVariant := call.Fun.(*ast.SelectorExpr); isVariant {
			r.commands[declared.Names[0].Name] = r.commands[types.ExprString(method.X)].Remark(text)
		} else {
			r.commands[declared.Names[0].Name] = hint.Hint{Commands: []hint.Command{{Name: text}}}
		}
	}
}

func (r *reader) readFile(file *ast.File) {
	var visit func(ast.Node) bool
	visit = func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			r.locals = map[string]hint.Hint{}
		case *ast.AssignStmt:
			if h, isHint := r.evaluate(n.Rhs[0]); isHint && n.Tok == token.DEFINE && r.locals != nil {
				r.locals[types.ExprString(n.Lhs[0])] = h
			}
		case *ast.CallExpr, *ast.SelectorExpr:
			e := n.(ast.Expr) //nolint:errcheck // both are
			h, isHint := r.evaluate(e)
			if !isHint {
				return true
			}
			r.found = append(r.found, Found{h, r.files.Position(e.Pos()).String()})
			for call, method := callOf(e); call != nil; call, method = callOf(method.X) {
				for _, argument := range call.Args {
					ast.Inspect(argument, visit)
				}
			}
			return false
		}
		return true
	}
	ast.Inspect(file, visit)
}

// callOf returns nil unless e calls a method.
func callOf(e ast.Expr) (*ast.CallExpr, *ast.SelectorExpr) {
	if call, isCall := e.(*ast.CallExpr); isCall {
		if method, isMethod := call.Fun.(*ast.SelectorExpr); isMethod {
			return call, method
		}
	}
	return nil, nil
}

func (r *reader) evaluate(e ast.Expr) (h hint.Hint, isHint bool) {
	call, method := callOf(e)
	if call == nil {
		if name, isDeclared := strings.CutPrefix(types.ExprString(e), "hint."); isDeclared {
			h, isHint = r.commands[name]
		} else {
			h, isHint = r.locals[name]
		}
		return h, isHint
	}
	if h, isHint = r.evaluate(method.X); !isHint {
		return h, false
	}
	return apply(h, method.Sel.Name, call.Args), true
}

// apply imitates the methods that change a command line.
func apply(h hint.Hint, method string, args []ast.Expr) hint.Hint {
	command := h.Commands[0]
	command.Operands = slices.Clone(command.Operands)
	command.Flags = slices.Clone(command.Flags)
	word := func(e ast.Expr) hint.Word {
		text := literal(e)
		if text == "" || strings.Contains(text, "{") {
			text = fmt.Sprint("x", len(command.Operands)+len(command.Flags)+1)
		}
		return hint.Word{Text: text, IsBlank: strings.HasSuffix(method, "Blank")}
	}
	switch method {
	case "For", "ForBlank":
		for _, e := range args {
			command.Operands = append(command.Operands, word(e))
		}
	case "With", "WithBlank":
		command.Flags = append(command.Flags, hint.Flag{Name: literal(args[0]), Value: word(args[1])})
	case "Switch", "SwitchIf":
		command.Flags = append(command.Flags, hint.Flag{Name: literal(args[0])})
	case "Help":
		return h.Help()
	case "ForOthers":
		return h.ForOthers()
	}
	h.Commands = []hint.Command{command}
	return h
}

// literal returns "" unless e is a string literal.
func literal(e ast.Expr) string {
	if basic, isLiteral := e.(*ast.BasicLit); isLiteral {
		if text, err := strconv.Unquote(basic.Value); err == nil {
			return text
		}
	}
	return ""
}

// IsBare reports whether f has neither operands nor flags.
func (f Found) IsBare() bool { return len(f.Commands[0].Operands)+len(f.Commands[0].Flags) == 0 }
