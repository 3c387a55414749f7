package problem

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestTable_MatchesExamples checks the code, exit code, message and quoted hints of each example in
// testdata/errors.md.
func TestTable_MatchesExamples(t *testing.T) {
	documented, err := os.ReadFile("testdata/errors.md")
	if err != nil {
		t.Fatal(err)
	}
	quoted, remark := regexp.MustCompile("`([^`]+)`"), regexp.MustCompile(`^\([^)]*\) `)
	lines := strings.Split(strings.TrimSpace(string(documented)), "\n")[2:]
	if len(lines) < 37 {
		t.Errorf("only %d errors are documented", len(lines))
	}
	for _, line := range lines {
		cells := strings.Split(strings.Trim(line, "| "), " | ") // number, code, text, exit
		texts := quoted.FindAllStringSubmatch(remark.ReplaceAllString(cells[2], ""), -1)
		e := renderLike(cells[1], texts[0][1])
		if e == nil {
			t.Errorf("%s cannot say %q", cells[1], texts[0][1])
			continue
		}
		if strconv.Itoa(e.Exit) != cells[3] {
			t.Errorf("%s exits with %d, want %s", e.Code, e.Exit, cells[3])
		}
		for _, text := range texts[1:] {
			if !strings.Contains(e.Text(), text[1]) {
				t.Errorf("%s does not say %q:\n%s", e.Code, text[1], e.Text())
			}
		}
	}
}

// names finds the arguments in a text of the table.
var names = regexp.MustCompile(`\{'?(\w+)'?\}`)

func namesIn(text string) []string {
	var list []string
	for _, found := range names.FindAllStringSubmatch(text, -1) {
		list = append(list, strings.TrimPrefix(found[1], flatPrefix))
	}
	return list
}

// renderLike finds the template of code that matches sentence and renders it with the extracted arguments.
// Arguments that appear only in hints get sample values.
func renderLike(code, sentence string) *Error {
	for _, r := range declarationOf(code).forms {
		message, _, _ := strings.Cut(r.text.String(), "\n")
		var pattern strings.Builder
		for _, part := range names.Split(message, -1) {
			pattern.WriteString("(.+)" + regexp.QuoteMeta(part))
		}
		found := regexp.MustCompile("^" + strings.TrimPrefix(pattern.String(), "(.+)") + "$").FindStringSubmatch(sentence)
		if found == nil {
			continue
		}
		args := map[string]string{
			"enough": "3T", "every": "300",
			"task": "photos-nas-b", "target": "nas-b", "source": "nas-a", "inviter": "nas-a", "share": "photos", "free": "photos-2",
		}
		for i, name := range namesIn(message) {
			args[name] = found[i+1]
		}
		return Explain(code, args)
	}
	return nil
}

// TestFail_CallsSupplyArguments checks that every call of Fail supplies the arguments of some template, and
// no unknown ones.
//
//test:full
func TestFail_CallsSupplyArguments(t *testing.T) {
	sources, err := filepath.Glob("code_*.go")
	if err != nil {
		t.Fatal(err)
	}
	codes := map[string]string{}
	for _, name := range sources {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range regexp.MustCompile(`(Code\w+) = declare\("(\w+)"`).FindAllStringSubmatch(string(source), -1) {
			codes[c[1]] = c[2]
		}
	}
	calls := 0
	for _, dir := range []string{"../../mesh", "../../cmd", "../../files", "../../internal"} {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") {
				return err
			}
			set := token.NewFileSet()
			file, err := parser.ParseFile(set, path, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok &&
					slices.Contains([]string{"Fail", "problem.Fail"}, called(call.Fun)) && !call.Ellipsis.IsValid() {
					if code, ok := codes[strings.TrimPrefix(called(call.Args[0]), "problem.")]; ok {
						calls++
						checkCall(t, set.Position(call.Pos()).String(), code, call.Args[1:])
					}
				}
				return true
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if calls < 50 {
		t.Errorf("only %d calls were found", calls)
	}
}

// called returns the name of a called function, such as problem.Fail.
func called(fun ast.Expr) string {
	switch fun := fun.(type) {
	case *ast.Ident:
		return fun.Name
	case *ast.SelectorExpr:
		return called(fun.X) + "." + fun.Sel.Name
	}
	return ""
}

// checkCall checks the alternating names and values of one call of Fail.
func checkCall(t *testing.T, at, code string, args []ast.Expr) {
	t.Helper()
	given := map[string]bool{}
	for i := 0; i < len(args); i += 2 {
		if name, ok := args[i].(*ast.BasicLit); ok {
			given[strings.Trim(name.Value, `"`)] = true
		}
	}
	complete, used := false, map[string]bool{}
	for _, r := range slices.Concat(declarationOf(code).forms, fallbacks) {
		sentence, _, _ := strings.Cut(r.text.String(), "\n")
		complete = complete || !slices.ContainsFunc(namesIn(sentence), func(name string) bool { return !given[name] })
		for _, name := range namesIn(r.text.String() + strings.Join(r.hints.Strings(), "\n")) {
			used[name] = true
		}
	}
	if !complete {
		t.Errorf("%s: no template of %s can be rendered with %v", at, code, slices.Sorted(maps.Keys(given)))
	}
	for name := range given {
		if !used[name] {
			t.Errorf("%s: %s has no {%s}", at, code, name)
		}
	}
}
