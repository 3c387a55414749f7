package webui

import (
	"cmp"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// apiRoute is a route of the API, with the role that it must demand.
type apiRoute struct {
	method, path string
	needs        control.Access
}

// probe returns a path whose unknown parameter stops an authorized request before it has any effect.
func (r apiRoute) probe() string { return r.path + "?unknown=1" }

// wantedStatus returns the answer to a probe.
func (r apiRoute) wantedStatus(role control.Access) int {
	if role < r.needs {
		return http.StatusForbidden
	}
	return http.StatusBadRequest
}

func apiRoutes(t *testing.T) (routes []apiRoute) {
	t.Helper()
	source, err := os.ReadFile("../../mesh/core/control/routes.go")
	if err != nil {
		t.Fatal(err)
	}
	matches := regexp.MustCompile(`"(GET|POST)", "([^"]+)"`).FindAllStringSubmatch(string(source), -1)
	if declared := strings.Count(string(source), "= Route["); len(matches) != declared || declared == 0 {
		t.Fatalf("found %d of %d routes", len(matches), declared)
	}
	byMethod := map[string]control.Access{"GET": control.Read, "POST": control.Change}
	exceptions := map[string]control.Access{
		"/v1/space/folders":          control.Change,
		"/v1/debug/goroutines":       control.Change,
		"/v1/tasks/{task}/conflicts": control.Change,
		"/v1/vaults/{vault}/sheet":   control.Change,
		"/v1/verify":                 control.Read,
	}
	for _, path := range []string{"", "/snapshots", "/versions", "/find", "/search", "/deleted", "/download", "/diff"} {
		exceptions["/v1/files"+path] = control.Change
	}
	for _, match := range matches {
		method, path := match[1], match[2]
		routes = append(routes, apiRoute{method, path, cmp.Or(exceptions[path], byMethod[method])})
	}
	return routes
}

var allRoles = []control.Access{control.NoAccess, control.Read, control.Change}

func TestAccess_EveryRouteWithEveryRole(t *testing.T) {
	routes := apiRoutes(t)
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		for _, route := range routes {
			for _, role := range allRoles {
				if got, want := f.Nodes[0].Request(role, route.method, route.probe(), "").Code, route.wantedStatus(role); got != want {
					f.T.Errorf("%s %s with role %d: status %d, want %d", route.method, route.path, role, got, want)
				}
			}
		}
	})
}

// localOnlyPaths need a local administrator, or carry the passphrase.
var localOnlyPaths = []string{"/v1/owner/claim", "/v1/owner/reset", "/v1/owner/release", "/v1/owner/change", "/v1/pair/join"}

func TestAccess_EveryRouteAsOwner(t *testing.T) {
	routes := apiRoutes(t)
	withOwner(t, func(a, b, _ *meshtest.Member, passphrase string) {
		key, err := a.Owner.Unlock(passphrase) // once, because it is slow
		a.Check(err)
		defer key.Close()
		ctx := owner.WithKey(a.Ctx(), key)
		for _, route := range routes {
			for _, role := range allRoles {
				want := route.wantedStatus(role)
				isLocalOnly := role != control.NoAccess && slices.Contains(localOnlyPaths, route.path)
				if isLocalOnly {
					want = problem.Fail(problem.CodeLocalOnly, "appliance", b.Name).Status()
				}
				answer := probeOn(control.WithAccess(ctx, role), a, b, route)
				isFromThere := !strings.Contains(answer.Body.String(), "not_forwarded")
				if answer.Code != want || isFromThere != (role != control.NoAccess && !isLocalOnly) {
					a.T.Errorf("%s %s with role %d: status %d, want %d: %s", route.method, route.path, role, answer.Code, want, answer.Body)
				}
			}
		}

		direct := ownerStream(a, b, ownerKey(a, passphrase).Client(b.Identity.ID()))
		defer direct.CloseIdleConnections()
		for _, route := range routes {
			want := problem.CodeUsage
			if slices.Contains(localOnlyPaths, route.path) {
				want = problem.CodeLocalOnly
			}
			if body, err := probeThrough(a.Ctx(), direct, route); err != nil || !strings.Contains(body, `"`+want+`"`) {
				a.T.Errorf("%s %s, sent past the checks of nas-a: %s (%v), want %s", route.method, route.path, body, err, want)
			}
		}
	})
}

func TestAccess_EveryRouteWithoutTheKey(t *testing.T) {
	routes := apiRoutes(t)
	withOwner(t, func(a, b, friend *meshtest.Member, passphrase string) {
		for from, want := range map[*meshtest.Member]string{a: problem.CodePassphraseNeeded, friend: problem.CodeNotOwned} {
			for _, route := range routes {
				answer := probeOn(control.WithAccess(a.Ctx(), control.Change), from, b, route)
				if !strings.Contains(answer.Body.String(), `"`+want+`"`) {
					a.T.Errorf("%s %s from %s: %s", route.method, route.path, from.Name, answer.Body)
				}
			}
		}
		wantAllRefused(b, ownerStream(a, b, applianceKey(a, b)), routes)
		wantAllRefused(b, ownerStream(friend, b, applianceKey(friend, b)), routes[:1])
		wantAllRefused(friend, ownerStream(a, friend, ownerKey(a, passphrase).Client(friend.Identity.ID())), routes[:1])
	})
}

func TestAccess_EveryRouteWithAFormerPassphrase(t *testing.T) {
	routes := apiRoutes(t)
	withOwner(t, func(a, b, _ *meshtest.Member, former string) {
		open := openOwnerStream(a, b, former)
		changePassphrase(a, former)
		wantAllRefused(b, open, routes)
		for _, m := range []*meshtest.Member{a, b} {
			_, err := control.Call(m.Ctx(), clientOf(m).AsOwner(former).On(b.Name), control.RouteSite, control.None{})
			meshtest.WantCode(m.T, err, problem.CodeWrongPassphrase)
		}
	})
}

func TestAccess_EveryRouteFromARemovedAppliance(t *testing.T) {
	routes := apiRoutes(t)
	withOwner(t, func(a, b, _ *meshtest.Member, passphrase string) {
		open := openOwnerStream(b, a, passphrase)
		a.Remove(b)
		time.Sleep(time.Second)
		wantAllRefused(a, open, routes)
		wantOthers(a)
		if _, err := control.Call(a.Ctx(), clientOf(a).AsOwner(passphrase).On(b.ID()), control.RouteSite, control.None{}); err == nil {
			a.T.Error("a request was forwarded to the removed appliance")
		}
	})
}

//test:race
func TestAccess_ReadOnlyVerify(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, _, b *meshtest.Member, _ string) {
		const verify = "/v1/verify"
		for path, body := range map[string]string{verify: `{"cancel":true}`, "/v1/restore": `{"share":"photos@nas-a","test":true}`} {
			if got := b.Request(control.Read, "POST", path, body).Code; got != http.StatusForbidden {
				f.T.Errorf("%s: status %d", body, got)
			}
		}
		b.Volume.CorruptReads(meshtest.Overwrite("secret"))
		for role, wantName := range map[control.Access]bool{control.Read: false, control.Change: true} {
			out := b.Request(role, "POST", verify, `{"deep":true}`).Body.String()
			if !strings.Contains(out, problem.CodeReplicaDamaged) || strings.Contains(out, "secret") != wantName {
				f.T.Errorf("role %d got %s", role, out)
			}
		}
		if out := b.Request(control.Read, "GET", "/v1/events", "").Body.String(); strings.Contains(out, "secret") {
			f.T.Errorf("an event names the file: %s", out)
		}
	})
}
