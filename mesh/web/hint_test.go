package web

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"btrmesh/mesh/web/internal/remedy"
)

// terminalOnly lists the commands in hints that the web UI does not offer.
var terminalOnly = []string{
	"appliance lanes", "appliance rename", "state check", "replica list --from-disk", "replica verify x --cancel", // maintenance
	"file ", "restore ", // their errors arise on the pages that offer these functions
	"pool allow POOL", "snapshot x", // a user or the code fills in a word
}

// hintsInSource returns the commands in the daemon's source code, with x for each variable.
func hintsInSource(t *testing.T) (hints []string) {
	t.Helper()
	command := regexp.MustCompile(`sudo btrmesh [a-z][^"\\]*`)
	variable := regexp.MustCompile(`%(\[\d\])?s|\{[^}]*\}`)
	root := os.DirFS("../..")
	for _, dir := range []string{"internal/fail", "mesh/internal", "mesh/api", "mesh/control", "mesh/pools"} {
		err := fs.WalkDir(root, dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(root, name)
			for _, found := range command.FindAllString(string(source), -1) {
				if isFragment := strings.HasSuffix(found, " "); !isFragment && !strings.Contains(found, "&&") {
					hints = append(hints, variable.ReplaceAllString(found, "x"))
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return hints
}

func TestHints_LeadToExistingForms(t *testing.T) {
	hints := hintsInSource(t)
	if len(hints) < 100 {
		t.Fatalf("only %d hints were found", len(hints))
	}
	pages := new(Server).viewRoutes()
	for _, hint := range hints {
		r := remedy.Of(hint)
		if r.Label == "" {
			if !slices.ContainsFunc(terminalOnly, func(name string) bool { return strings.HasPrefix(hint, "sudo btrmesh "+name) }) {
				t.Errorf("%q has no button", hint)
			}
			continue
		}
		request := httptest.NewRequest(http.MethodGet, r.Path, nil)
		if _, pattern := pages.Handler(request); pattern == "" {
			t.Errorf("%q leads to the unknown page %s", hint, r.Path)
		}
		if do := request.FormValue("do"); do != "" && actions[do] == nil {
			t.Errorf("%q leads to the unknown action %s", hint, do)
		}
	}
}
