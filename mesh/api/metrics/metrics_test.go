package metrics_test

import (
	"context"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"btrmesh/mesh/api/metrics"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/state"
)

func status(context.Context, control.StatusRequest) (control.Status, error) {
	lag, rtt, size, free, quota, snapshots := 90.0, 0.002, int64(1000), int64(100), int64(500), int64(7)
	return control.Status{
		Node: control.Node{Appliance: "nas-a", Version: "1.2.3", ServiceOn: true},
		Appliances: []control.Appliance{
			{Name: "nas-a", Self: true},
			{Name: "nas-b", State: control.Online, RTTSeconds: &rtt, ClockOffsetSeconds: &rtt},
		},
		Send: []control.Task{{
			Name: "photos-nas-b", Share: "photos", Target: "nas-b", Enabled: true, LagSeconds: &lag,
			EverySeconds: 300,
			Last:         &control.Run{Result: control.ResultOK, Ended: time.Unix(1000, 0)},
		}},
		Receive: []control.Replica{
			{
				Name: "music@nas-b", Source: "nas-b", Share: "music", Pool: "tank", LagSeconds: &lag,
				Snapshots: &snapshots,
			},
		},
		Protection: []control.Protection{{Appliance: "nas-a", Pool: "tank", Share: "photos", IntactCopies: 1, Copies: []control.Copy{
			{Appliance: "nas-b", Pool: "tank", Health: control.CopyHealth{State: copystate.Late}},
		}}},
		Warnings: []control.Condition{{Code: "clock.jumped", Level: control.Degraded, Subject: "nas-b"}},
		Pools: []control.Pool{
			{
				Name: "tank", Self: true, SizeBytes: &size, FreeBytes: &free,
				ReceivesFrom: []control.Grant{{Appliance: "nas-b", QuotaBytes: &quota, UsedBytes: &free}},
			}, {Name: "far"},
		},
	}, nil
}

func text(t *testing.T, m *metrics.Metrics) string {
	t.Helper()
	shown, err := m.Text(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return shown
}

func TestMetrics_MatchStatus(t *testing.T) {
	m := metrics.New(status)
	first := text(t, m)
	end := time.Now()
	run := state.Run{
		Task: "photos-nas-b", Started: end.Add(-time.Second), Ended: end, StreamBytes: 30, DataBytes: 10,
		ResumedBytes: 1, Side: state.Send, Kind: state.Full, State: state.Done,
	}
	m.Ended(run, "nas-b")
	run.State, run.Code = state.Failed, "no_space"
	m.Ended(run, "nas-b")
	m.Ended(state.Run{Share: "music", StreamBytes: 5, Side: state.Receive, State: state.Done}, "nas-b")
	m.Ended(state.Run{Side: state.Send, State: state.Sending}, "nas-b") // still running
	second := text(t, m)
	for want, in := range map[string]string{
		`btrmesh_task_runs_total{result="failed",task="photos-nas-b"} 0`:                       first,
		`btrmesh_build_info{goversion="`:                                                       first,
		`btrmesh_service_on 1`:                                                                 first,
		`btrmesh_appliance_up{appliance="nas-b"} 1`:                                            first,
		`btrmesh_task_enabled{share="photos",target="nas-b",task="photos-nas-b"} 1`:            first,
		`btrmesh_task_last_success_timestamp_seconds{task="photos-nas-b"} 1000`:                first,
		`btrmesh_replica_snapshots{pool="tank",share="music",source="nas-b"} 7`:                first,
		`btrmesh_pool_free_bytes{pool="tank"} 100`:                                             first,
		`btrmesh_grant_quota_bytes{pool="tank",source="nas-b"} 500`:                            first,
		`btrmesh_condition{code="clock.jumped",level="degraded",subject="nas-b"} 1`:            first,
		`btrmesh_task_runs_total{result="failed",task="photos-nas-b"} 1`:                       second,
		`btrmesh_task_runs_total{result="ok",task="photos-nas-b"} 1`:                           second,
		`btrmesh_task_failures_total{reason="no_space",task="photos-nas-b"} 1`:                 second,
		`btrmesh_task_resumed_total{task="photos-nas-b"} 2`:                                    second,
		`btrmesh_send_stream_bytes_total{task="photos-nas-b"} 60`:                              second,
		`btrmesh_receive_stream_bytes_total{share="music",source="nas-b"} 5`:                   second,
		`btrmesh_task_run_duration_seconds_bucket{kind="full",task="photos-nas-b",le="3.2"} 1`: second,
	} {
		if !strings.Contains(in, "\n"+want) {
			t.Errorf("no %s in\n%s", want, in)
		}
	}
	if strings.Contains(first, `pool="far"`) {
		t.Error("metrics include a pool of another appliance")
	}
	problems, err := promlint.New(strings.NewReader(second)).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("lint: %v, %v", problems, err)
	}
}

func TestAssets_UseExistingMetrics(t *testing.T) {
	m := metrics.New(status)
	m.Ended(state.Run{Task: "t", Side: state.Send, State: state.Done}, "nas-b")
	shown := text(t, m)
	for _, file := range []string{"alerts.yml", "grafana.json"} {
		used, err := os.ReadFile("../../../cmd/btrmesh/assets/" + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`btrmesh_[a-z_]+`).FindAllString(string(used), -1) {
			if !strings.Contains(shown, "\n"+name) {
				t.Errorf("%s uses %s, which is not an exported metric", file, name)
			}
		}
	}
}

func TestMetrics_InvalidUTF8ShareName(t *testing.T) {
	odd := "caf\xe9"
	m := metrics.New(func(context.Context, control.StatusRequest) (control.Status, error) {
		return control.Status{Send: []control.Task{{Name: "t", Share: odd, Target: "nas-b"}}}, nil
	})
	m.Ended(state.Run{Share: odd, Side: state.Receive, State: state.Done}, "nas-b")
	if shown := text(t, m); !strings.Contains(shown, "share=\"caf\uFFFD\"") {
		t.Error(shown)
	}
}
