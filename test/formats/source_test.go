package formats

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// formatPackages declare the stored and wire formats. The test parses their source because
// reflection can neither enumerate types nor see constants.
var formatPackages = []string{
	"certs", "state", "state/task", "stream/wire", "btrfs/filetree", "files/browse", "mesh/commands/files",
}

var fieldNumber = regexp.MustCompile(`cbor:"(\d+),`)

// typeIndex maps "package.Name" to the definition of the type.
type typeIndex map[string]ast.Expr

// declaredNumbers returns a "SCOPE NUMBER: MEANING" line for each number in formatPackages.
func declaredNumbers(t *testing.T) (lines []string) {
	t.Helper()
	index := typeIndex{}
	for _, file := range parseFormatPackages(t) {
		ast.Inspect(file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.TypeSpec:
				index[file.Name.Name+"."+node.Name.Name] = node.Type
			case *ast.ValueSpec:
				lines = append(lines, constantLines(file.Name.Name, node)...)
			case *ast.FuncDecl:
				return false
			}
			return true
		})
	}
	for _, name := range slices.Sorted(maps.Keys(index)) {
		lines = append(lines, index.fieldLines(name, name)...)
	}
	return lines
}

func parseFormatPackages(t *testing.T) (files []*ast.File) {
	t.Helper()
	for _, dir := range formatPackages {
		paths, err := filepath.Glob(filepath.Join("../..", dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			isMigration := strings.HasPrefix(filepath.Base(path), "schema") // it reads retired numbers
			if isMigration || strings.HasSuffix(path, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
	}
	return files
}

// constantLines describes the key kinds and the typed literal constants in spec.
func constantLines(pkg string, spec *ast.ValueSpec) (lines []string) {
	for i, expr := range spec.Values {
		literal, ok := expr.(*ast.BasicLit)
		if !ok {
			continue
		}
		name, value := spec.Names[i].Name, literal.Value
		if number, err := strconv.ParseUint(value, 0, 64); err == nil {
			value = strconv.FormatUint(number, 10) // 0x0a and 10 are the same number
		}
		switch {
		case pkg == "state" && strings.HasPrefix(name, "kind"):
			lines = append(lines, fmt.Sprintf("state.key %s: %s", value, name))
		case spec.Type != nil:
			lines = append(lines, fmt.Sprintf("%s %s: %s", qualified(pkg, spec.Type), value, name))
		}
	}
	return lines
}

// fieldLines describes the numbered fields of the named struct. Embedded structs share the
// scope, as they do in CBOR.
func (index typeIndex) fieldLines(scope, name string) (lines []string) {
	definition, ok := index[name].(*ast.StructType)
	if !ok {
		return nil
	}
	pkg, _, _ := strings.Cut(name, ".")
	for _, field := range definition.Fields.List {
		var match []string
		if field.Tag != nil {
			match = fieldNumber.FindStringSubmatch(field.Tag.Value)
		}
		switch {
		case match != nil:
			meaning := index.describe(pkg, field.Type)
			if len(field.Names) > 0 {
				meaning = field.Names[0].Name + " " + meaning
			}
			lines = append(lines, fmt.Sprintf("%s %s: %s", scope, match[1], meaning))
		case len(field.Names) == 0:
			lines = append(lines, index.fieldLines(scope, qualified(pkg, field.Type))...)
		}
	}
	return lines
}

// describe returns a type's name, followed by its definition if that is a scalar or an array.
func (index typeIndex) describe(pkg string, expr ast.Expr) string {
	switch definition := index[qualified(pkg, expr)].(type) {
	case *ast.Ident, *ast.ArrayType:
		return fmt.Sprintf("%s (%s)", types.ExprString(expr), types.ExprString(definition))
	default:
		return types.ExprString(expr)
	}
}

func qualified(pkg string, expr ast.Expr) string {
	if ident, ok := expr.(*ast.Ident); ok {
		return pkg + "." + ident.Name
	}
	return types.ExprString(expr)
}
