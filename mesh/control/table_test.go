package control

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

// notYet are the commands that documented hints name and that do not exist yet.
var notYet = []string{"btrmesh doctor nas-b"}

// TestTheTableSaysWhatIsDocumented compares the table with testdata/errors.md, the
// errors that the design of the command line lists: code, exit code, sentence, and
// every command or fact that it quotes.
func TestTheTableSaysWhatIsDocumented(t *testing.T) {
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
		e := sayAs(cells[1], texts[0][1])
		if e == nil {
			t.Errorf("%s cannot say %q", cells[1], texts[0][1])
			continue
		}
		if strconv.Itoa(e.Exit) != cells[3] {
			t.Errorf("%s exits with %d, want %s", e.Code, e.Exit, cells[3])
		}
		for _, text := range texts[1:] {
			if !strings.Contains(e.Text(), text[1]) && !slices.Contains(notYet, text[1]) {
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
		list = append(list, found[1])
	}
	return list
}

// sayAs makes the error of a code that reads like sentence, with the arguments that
// are found in it. Those that only a hint has are those of the documented examples.
func sayAs(code, sentence string) *Error {
	for _, r := range table {
		said, _, _ := strings.Cut(r.text, "\n")
		var pattern strings.Builder
		for _, part := range names.Split(said, -1) {
			pattern.WriteString("(.+)" + regexp.QuoteMeta(part))
		}
		found := regexp.MustCompile("^" + strings.TrimPrefix(pattern.String(), "(.+)") + "$").FindStringSubmatch(sentence)
		if r.code != code || found == nil {
			continue
		}
		args := map[string]string{"cures": "sudo btrmesh task list", "enough": "3T", "every": "300", "task": "photos-nas-b", "target": "nas-b", "source": "nas-a", "inviter": "nas-a", "share": "photos"}
		for i, name := range namesIn(said) {
			args[name] = found[i+1]
		}
		return Explain(code, args)
	}
	return nil
}

// TestEveryErrorIsGivenWhatItNeeds looks at each call of Fail in the program: its code
// has a sentence that can be said with the arguments, and no argument is misspelt.
func TestEveryErrorIsGivenWhatItNeeds(t *testing.T) {
	source, err := os.ReadFile("code.go")
	if err != nil {
		t.Fatal(err)
	}
	codes := map[string]string{}
	for _, c := range regexp.MustCompile(`(Code\w+)\s*= "(\w+)"`).FindAllStringSubmatch(string(source), -1) {
		codes[c[1]] = c[2]
	}
	calls := 0
	for _, dir := range []string{"../../mesh", "../../cmd", "../../internal"} {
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
				if call, ok := n.(*ast.CallExpr); ok && slices.Contains([]string{"Fail", "control.Fail"}, called(call.Fun)) && !call.Ellipsis.IsValid() {
					if code, ok := codes[strings.TrimPrefix(called(call.Args[0]), "control.")]; ok {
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

// called is the name of a function: Fail, or control.Fail.
func called(fun ast.Expr) string {
	switch fun := fun.(type) {
	case *ast.Ident:
		return fun.Name
	case *ast.SelectorExpr:
		return called(fun.X) + "." + fun.Sel.Name
	}
	return ""
}

// checkCall looks at the arguments of one error, names and values in turn.
func checkCall(t *testing.T, at, code string, args []ast.Expr) {
	t.Helper()
	given := map[string]bool{}
	for i := 0; i < len(args); i += 2 {
		if name, ok := args[i].(*ast.BasicLit); ok {
			given[strings.Trim(name.Value, `"`)] = true
		}
	}
	said, used := false, map[string]bool{}
	for _, r := range table {
		if r.code != code && r.code != "" {
			continue
		}
		sentence, _, _ := strings.Cut(r.text, "\n")
		said = said || !slices.ContainsFunc(namesIn(sentence), func(name string) bool { return !given[name] })
		for _, name := range namesIn(r.text) {
			used[name] = true
		}
	}
	if !said {
		t.Errorf("%s: nothing can be said of %s with %v", at, code, slices.Sorted(maps.Keys(given)))
	}
	for name := range given {
		if !used[name] {
			t.Errorf("%s: %s has no {%s}", at, code, name)
		}
	}
}
