package test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// systemClockUsers lists, by file below mesh, the functions that may use time.Now, time.Since and time.Until.
// Unless a comment says otherwise, they only measure elapsed time or set deadlines. A time that is stored, sent,
// shown or compared with such a time comes from the node's clock instead; see package wallclock.
var systemClockUsers = map[string][]string{
	"alert/courier.go":                  {"send", "awaitTurn"},
	"alert/http.go":                     {"request"}, // turns a date in Retry-After into a bounded pause
	"alert/report.go":                   {"Report"},
	"alert/teller.go":                   {"runCouriers"},
	"api/status.go":                     {"Node"},
	"core/control/download.go":          {"Write"},
	"core/control/server.go":            {"NewServer", "write"}, // also the default of Options.Now
	"core/hook/hook.go":                 {"Run"},
	"core/clock/clock.go":               {"restore", "advance"},
	"commands/gateways/register.go":     {"Elapsed", "markChange", "awaitRegistration"},
	"replication/places/fetch.go":       {"awaitSnapshot"},
	"replication/backfill/backfill.go":  {"Run"},
	"commands/hosting/hosting.go":       {"Expire"},
	"facts/inventory/recent.go":         {"stamp", "age"},
	"facts/inventory/firstcopy.go":      {"markFirstCopies"},
	"facts/progress/progress.go":        {"Current", "batchOf"},
	"text/warning/condition.go":         {"rejections"},
	"text/warning/service.go":           {"Poll", "judge"},
	"text/warning/polls.go":             {"Stale"},
	"text/warning/watch.go":             {"Conditions"},
	"replication/vaultjobs/upkeep.go":   {"lookAfter", "tend", "isProbeDue"},
	"commands/policy/capacity.go":       {"measure"},
	"commands/policy/intent.go":         {"ByProducts", "byProducts"},
	"commands/policy/observe.go":        {"observeMembers"},
	"commands/restore/plan.go":          {"sizeOf"},
	"commands/failover/await.go":        {"awaitHandovers"},
	"commands/snapshots/paging.go":      {"load", "store"},
	"commands/space/recent.go":          {"requestIfDue", "ServeRecent", "finish"},
	"commands/space/space.go":           {"measure"},
	"commands/tasks/sync.go":            {"awaitPending", "giveUpOnOffline"},
	"replication/target/admission.go":   {"awaitMembership"},
	"replication/thinning/forecast.go":  {"Note", "recent"},
	"replication/vaultpool/probe.go":    {"probeIf", "contact"},
	"replication/vaultpool/question.go": {"AwaitAnswer"},
	"replication/vaultpool/vault.go":    {"use"},
	"replication/vaultpool/remove.go":   {"awaitIdle"},
	"replication/vaultpool/silence.go":  {"startProbe", "ProbeBriefly", "Refresh", "IsSlow", "Ask"},
	"commands/verify/schedule.go":       {"StartDue"},
	"text/apiview/run.go":               {"Run"},
	"cluster/member/machines.go":        {"Watch", "Duplicates"},
	"node.go":                           {"newNode"},
	"cluster/peers/moved.go":            {"FindMoved"},
	"cluster/peers/nat.go":              {"ReverseNATLinks"},
	"cluster/peers/pace.go":             {"isTarget"},
	"cluster/peers/peers.go":            {"Absence", "IsKnownOffline", "markOnline", "HearRejection"},
	"cluster/peers/liveness.go":         {"WatchPeers", "pollAll"},
	"cluster/peers/starved.go":          {"WasStarved"},
	"cluster/peers/query.go":            {"try", "refreshInfo", "answered"},
	"core/pools/retire.go":              {"Retire"},
	"core/pools/room.go":                {"Receive", "Read"},
	"core/pools/usage.go":               {"isBusy", "register"},
	"readvault.go":                      {"ReadVault"}, // runs without a node
	"start.go":                          {"Run"},       // supplies the clock of the node
	"web/live.go":                       {"events"},
	"web/login/link.go":                 {"kindFor", "NewLink"},
	"web/login/password.go":             {"attempt"},
	"web/login/sessions.go":             {"begin", "Find", "use", "CountOthers"},
	"web/owner_visitors.go":             {"find"},
	"web/proxy/events.go":               {"events"},
	"web/shares_cache.go":               {"content"},
	"web/shares_found_search.go":        {"searchFiles", "open"},
}

// timerPackages deal only in timeouts, and have no wall clock.
var timerPackages = []string{"cluster/discover", "cluster/gossip"}

func TestServices_UseClockOfNode(t *testing.T) {
	found := map[string][]string{}
	err := fs.WalkDir(os.DirFS("../mesh"), ".", func(name string, _ fs.DirEntry, err error) error {
		isProduct := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
		if isProduct && !slices.Contains(timerPackages, path.Dir(name)) {
			found[name] = findSystemClockUsers(t, path.Join("../mesh", name))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for file, functions := range found {
		for _, function := range functions {
			if !slices.Contains(systemClockUsers[file], function) {
				t.Errorf("mesh/%s: %s reads the system clock; call the service's Now, or see systemClockUsers", file, function)
			}
		}
	}
	for file, functions := range systemClockUsers {
		for _, function := range functions {
			if !slices.Contains(found[file], function) {
				t.Errorf("mesh/%s: the exception for %s is obsolete", file, function)
			}
		}
	}
}

// findSystemClockUsers returns the functions of a file that read the system clock. Taking a date from it fails the test.
func findSystemClockUsers(t *testing.T, name string) (functions []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, decl := range file.Decls {
		user := "a variable"
		if function, ok := decl.(*ast.FuncDecl); ok {
			user = function.Name.Name
		}
		for node := range ast.Preorder(decl) {
			if isSystemClock(node) {
				functions = append(functions, user)
			}
			if isSystemDate(node) {
				t.Errorf("%s: %s takes a date from the system clock; call the service's Now", name, user)
			}
		}
	}
	return slices.Compact(functions)
}

func isSystemClock(node ast.Node) bool {
	selector, ok := node.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	pkg, ok := selector.X.(*ast.Ident)
	return ok && pkg.Name == "time" && slices.Contains([]string{"Now", "Since", "Until"}, selector.Sel.Name)
}

// isSystemDate reports whether node is an expression such as time.Now().UTC.
func isSystemDate(node ast.Node) bool {
	method, ok := node.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	call, ok := method.X.(*ast.CallExpr)
	return ok && isSystemClock(call.Fun) && slices.Contains([]string{"UTC", "In", "Local", "Format", "Unix", "AddDate"}, method.Sel.Name)
}
