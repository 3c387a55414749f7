package test

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// shareFields are the fields of state.Task that identify its share. Other code asks the record of the share.
var shareFields = []string{"Elsewhere", "Lineage", "Restored"}

// exportData returns an importer for the compiled packages that the program depends on.
func exportData(t *testing.T, files *token.FileSet) types.Importer {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}",
		"btrmesh/cmd/...", "btrmesh/package/...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	paths := map[string]string{}
	for line := range strings.SplitSeq(string(out), "\n") {
		name, path, _ := strings.Cut(line, " ")
		paths[name] = path
	}
	return importer.ForCompiler(files, "gc", func(name string) (io.ReadCloser, error) { return os.Open(paths[name]) })
}

//test:full
func TestLayers_OnlySharesIdentifiesAShareByItsTask(t *testing.T) {
	files := token.NewFileSet()
	config := types.Config{Importer: exportData(t, files)}
	state, err := config.Importer.Import("btrmesh/state")
	if err != nil {
		t.Fatal(err)
	}
	isOfShare := map[types.Object]bool{}
	for _, name := range shareFields {
		field, _, _ := types.LookupFieldOrMethod(state.Scope().Lookup("Task").Type(), false, state, name)
		isOfShare[field] = true
	}
	used := map[string]bool{}
	for _, p := range packages(t) {
		if !strings.HasPrefix(p.name(), "mesh") {
			continue
		}
		for name, object := range usesIn(t, config, files, p) {
			switch at := files.Position(name.Pos()); {
			case !isOfShare[object]:
			case p.name() == "mesh/facts/shares":
				used[name.Name] = true
			default:
				t.Errorf("%s uses state.Task.%s; use the record of the share", at, name.Name)
			}
		}
	}
	if len(used) != len(shareFields) {
		t.Errorf("package shares uses only %v", used)
	}
}

// usesIn returns the object that each identifier in a package refers to.
func usesIn(t *testing.T, config types.Config, files *token.FileSet, p listed) map[*ast.Ident]types.Object {
	t.Helper()
	var parsed []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		parsed = append(parsed, file)
	}
	info := types.Info{Uses: map[*ast.Ident]types.Object{}}
	if _, err := config.Check(p.ImportPath, files, parsed, &info); err != nil {
		t.Fatal(err)
	}
	return info.Uses
}
