package web

import (
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/step"
	"btrmesh/mesh/web/remedy"
)

// terminalOnly lists the commands in hints that the web UI does not offer.
var terminalOnly = []string{
	"appliance address", "appliance lanes", "appliance rename", "state check",
	"replica list --from-disk", "replica verify x1 --cancel", // maintenance
	"file ", "restore ", // their errors arise on the pages that offer these functions
	"pool allow POOL", "snapshot x", // a user or the code fills in a word
}

// hintsInSource returns the commands in the daemon's source code, with x1, x2 and so on for each variable.
func hintsInSource(t *testing.T) (hints []string) {
	t.Helper()
	command := regexp.MustCompile(`sudo btrmesh [a-z][^"\\]*`)
	variable := regexp.MustCompile(`%(\[\d\])?s|\{[^}]*\}`)
	root := os.DirFS("../..")
	dirs := []string{
		"internal/fail", "internal/problem", "mesh/core/control", "mesh/core/pools", "mesh/core/event", "mesh/core/operation",
		"mesh/cluster/contact", "mesh/facts", "mesh/replication", "mesh/commands",
		"mesh/text/apiview", "mesh/text/doctor", "mesh/text/samba", "mesh/text/warning", "mesh/api",
	}
	for _, dir := range dirs {
		err := fs.WalkDir(root, dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(root, name)
			for _, found := range command.FindAllString(string(source), -1) {
				if isFragment := strings.HasSuffix(found, " "); !isFragment && !strings.Contains(found, "&&") {
					number := 0
					hints = append(hints, variable.ReplaceAllStringFunc(found, func(string) string {
						number++
						return fmt.Sprint("x", number)
					}))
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

// valuedFlag matches a flag with a value that is no placeholder.
var valuedFlag = regexp.MustCompile(`--[a-z-]+ ([a-z0-9]\S*)`)

func hasValue(value string) func([]string) bool {
	return func(values []string) bool { return slices.Contains(values, value) }
}

func TestHints_LeadToExistingForms(t *testing.T) {
	hints := hintsInSource(t)
	if len(hints) < 100 {
		t.Fatalf("only %d hints were found", len(hints))
	}
	hints = append(hints, step.Hints(
		step.Recover("x1").With(step.Pool, "x2"), step.RecoverFrom("x1"), step.RecoverFrom(step.Location), step.TestRecovery("x1"),
		step.RollBack("x1", "x2"), step.RollBackAlarm(), step.UndoRollback("x1"), step.ResumeRollback("x1"),
		step.HandOver("x1"), step.Leave("x1", "x2"), step.FailOver("x1"), step.UndoFailover("x1"), step.FailBack("x1", "x2"),
		step.Adopt("x1"), step.InviteSuccessor("x1"), step.Replace("x1", "x2"))...)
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
		query := request.URL.Query()
		query["to"] = append(query["to"], strings.Split(query.Get("to"), ":")...) // one field has the appliance and its pool
		for _, flag := range valuedFlag.FindAllStringSubmatch(hint, -1) {
			if r.Label != "Protect shares…" && !slices.ContainsFunc(slices.Collect(maps.Values(query)), hasValue(flag[1])) {
				t.Errorf("%q leads to %s, which lacks %s", hint, r.Path, flag[0])
			}
		}
		if do := request.FormValue("do"); do != "" && actions[do] == nil {
			t.Errorf("%q leads to the unknown action %s", hint, do)
		}
	}
}
