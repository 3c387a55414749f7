package upgrade

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// wantJSON checks fields of the item, or the first item, that a route returns. Keys are dotted paths.
func wantJSON(m *meshtest.Member, route string, want map[string]any) {
	m.T.Helper()
	var answer struct {
		Item  any   `json:"item"`
		Items []any `json:"items"`
	}
	m.Check(json.Unmarshal(m.Request(control.Read, http.MethodGet, route, "").Body.Bytes(), &answer))
	for path, value := range want {
		got := append(answer.Items, answer.Item)[0]
		for name := range strings.SplitSeq(path, ".") {
			object, _ := got.(map[string]any)
			got = object[name]
		}
		if got != value {
			m.T.Errorf("%s: %s is %v, want %v", route, path, got, value)
		}
	}
}

//test:full
func TestJSON_ShowsRunFiguresOfFirstRelease(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(_ *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		stored := a.SentRuns(task)[0]
		stored.ApartBytes, stored.WireBytes, stored.Chunks.Raw = 1, 2, 3
		a.Update(func(tx *state.Tx) error { return tx.PutRun(stored) })
		wantJSON(a, "/v1/tasks/"+task+"/history", map[string]any{"apart_bytes": 1.0, "wire_bytes": 2.0, "chunks.raw": 3.0})
	})
}
