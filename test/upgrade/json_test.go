package upgrade

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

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
func TestJSON_KeepsRunFieldsOfFirstRelease(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": meshtest.Blob(1, 1<<20)})
		a.Volume.Slow(16 << 10)
		task := a.Add("photos", b, 3600)
		route := "/v1/tasks/" + task

		time.Sleep(10 * time.Second)
		sending := map[string]any{"progress.state": "sending", "progress.target": "nas-b"}
		wantJSON(a, route, sending)
		wantJSON(a, route+"/history", sending)
		wantJSON(b, "/v1/receive/photos@nas-a/history", map[string]any{"progress.state": "receiving"})

		f.Advance(5 * time.Minute)
		sent := a.Last(task)
		stream, data := float64(sent.StreamBytes), float64(sent.DataBytes)
		wantJSON(a, route, map[string]any{"last.at": sent.Ended.Format(time.RFC3339Nano), "streams.data_out_bytes": data})
		wantJSON(a, route+"/history", map[string]any{
			"target": "nas-b", "target_pool": "tank", "streams.ratio": stream / data, "progress": nil,
		})
		wantJSON(a, "/v1/history", map[string]any{"stream_bytes": stream})
		received, err := b.History(b.Ctx(), control.HistoryRequest{})
		b.Check(err)
		wantJSON(b, "/v1/receive/photos@nas-a/history", map[string]any{
			"replica": "photos@nas-a", "source": "nas-a", "written_bytes": stream,
			"received_at": received[0].Ended.Format(time.RFC3339Nano),
		})

		stored := a.SentRuns(task)[0]
		stored.ApartBytes, stored.WireBytes, stored.Chunks.Raw = 1, 2, 3
		a.Update(func(tx *state.Tx) error { return tx.PutRun(stored) })
		wantJSON(a, route+"/history", map[string]any{
			"apart_bytes": 1.0, "streams.wire_bytes": 2.0, "streams.chunks.raw": 3.0,
		})
	})
}

//test:full
func TestEditTask_AcceptsTopLevelSettings(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "1"})
		route := "/v1/tasks/" + a.Add("photos", b, 3600)
		for _, step := range []struct {
			body   string
			status int
			field  string
			want   any
		}{
			{`{"every_seconds":600}`, 200, "every_seconds", 600.0},
			{`{"every_seconds":60,"dry_run":true}`, 200, "every_seconds", 600.0},
			{`{"window":"22:00-06:00","outside_bytes_per_second":2048}`, 200, "outside_bytes_per_second", 2048.0},
			{`{"set":{"window":"21:00-06:00"}}`, 200, "outside_bytes_per_second", 2048.0},
			{`{"window":""}`, 200, "outside_bytes_per_second", nil},
			{`{"every_seconds":60,"set":{"keep_source":3}}`, 400, "every_seconds", 600.0},
			{`{"every_seconds":60,"typo":1}`, 400, "every_seconds", 600.0},
			{`{}`, 400, "every_seconds", 600.0},
		} {
			if answer := a.Request(control.Change, http.MethodPost, route+"/edit", step.body); answer.Code != step.status {
				f.T.Errorf("%s: status %d, %s", step.body, answer.Code, answer.Body)
			}
			wantJSON(a, route, map[string]any{step.field: step.want})
		}
	})
}
