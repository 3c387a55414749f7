package webui

import (
	"cmp"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestAccess_EveryRouteWithEveryRole(t *testing.T) {
	source, err := os.ReadFile("../../mesh/core/control/routes.go")
	if err != nil {
		t.Fatal(err)
	}
	routes := regexp.MustCompile(`"(GET|POST)", "([^"]+)"`).FindAllStringSubmatch(string(source), -1)
	if declared := strings.Count(string(source), "= Route["); len(routes) != declared || declared == 0 {
		t.Fatalf("found %d of %d routes", len(routes), declared)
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
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		for _, route := range routes {
			method, path := route[1], route[2]
			for _, role := range []control.Access{control.NoAccess, control.Read, control.Change} {
				// The unknown parameter stops an authorized request before it has any effect.
				want := http.StatusBadRequest
				if role < cmp.Or(exceptions[path], byMethod[method]) {
					want = http.StatusForbidden
				}
				if got := f.Nodes[0].Request(role, method, path+"?unknown=1", "").Code; got != want {
					f.T.Errorf("%s %s with role %d: status %d, want %d", method, path, role, got, want)
				}
			}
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
