// Package metrics shows an appliance to Prometheus.
//
// Gauges are made anew from the status at each look. Counters are of the runs that the
// history has, since the daemon has started. Values of labels are names that this appliance
// knows, or codes of its own.
package metrics

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/common/expfmt"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/view"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Bounds of what is asked.
const (
	readTime = 5 * time.Second
	mostHead = 16 << 10
)

// Metrics of one appliance. Safe for concurrent use.
type Metrics struct {
	status  func(context.Context, control.StatusRequest) (control.Status, error)
	counted *prometheus.Registry
	sent    moved
	came    moved
	ended   *prometheus.CounterVec
	failed  *prometheus.CounterVec
	resumed *prometheus.CounterVec
	took    *prometheus.HistogramVec
}

// moved counts the bytes of one direction.
type moved struct{ stream, data, meta *prometheus.CounterVec }

// New returns the metrics of the appliance that status is of.
func New(status func(context.Context, control.StatusRequest) (control.Status, error)) *Metrics {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	f := promauto.With(r)
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return f.NewCounterVec(prometheus.CounterOpts{Name: "btrmesh_" + name, Help: help}, labels)
	}
	bytes := func(side string, labels ...string) moved {
		return moved{
			stream: counter(side+"_stream_bytes_total", "Bytes of send streams, before compression.", labels...),
			data:   counter(side+"_data_bytes_total", "Bytes on connections for data, as compressed.", labels...),
			meta:   counter(side+"_meta_bytes_total", "Bytes on the connection for control, both ways.", labels...),
		}
	}
	return &Metrics{
		status: status, counted: r,
		sent:    bytes("send", "task"),
		came:    bytes("receive", "source", "share"),
		ended:   counter("task_runs_total", "Runs of the history that ended.", "task", "result"),
		failed:  counter("task_failures_total", "Failed runs, by the code of their error.", "task", "reason"),
		resumed: counter("task_resumed_total", "Runs that went on from a checkpoint.", "task"),
		took: f.NewHistogramVec(prometheus.HistogramOpts{
			Name: "btrmesh_task_run_duration_seconds", Help: "How long successful runs took.",
			Buckets: prometheus.ExponentialBuckets(0.05, 4, 12), // to 2.4 days
		}, []string{"task", "kind"}),
	}
}

// Ended counts a run that is over. source is the appliance that it came from, if it was received.
func (m *Metrics) Ended(rec state.Run, source string) {
	switch {
	case !rec.State.Final():
		return
	case rec.Side == state.Receive:
		m.came.add(rec, source, rec.Share)
		return
	}
	m.sent.add(rec, rec.Task)
	m.ended.WithLabelValues(rec.Task, string(view.ResultOf(rec))).Inc()
	if rec.ResumedBytes > 0 {
		m.resumed.WithLabelValues(rec.Task).Inc()
	}
	switch rec.State {
	case state.Done:
		m.took.WithLabelValues(rec.Task, rec.Kind.String()).Observe(rec.Ended.Sub(rec.Started).Seconds())
	case state.Failed:
		m.failed.WithLabelValues(rec.Task, rec.Code).Inc()
	default: // somebody ended it
	}
}

// plain makes values of labels of names that may be any bytes, as those of shares are: the library
// panics where one is no UTF-8, and a peer chooses them.
func plain(names []string) []string {
	for i, name := range names {
		names[i] = strings.ToValidUTF8(name, "\uFFFD")
	}
	return names
}

func (b moved) add(rec state.Run, labels ...string) {
	labels = plain(labels)
	b.stream.WithLabelValues(labels...).Add(float64(rec.StreamBytes))
	b.data.WithLabelValues(labels...).Add(float64(rec.DataBytes))
	b.meta.WithLabelValues(labels...).Add(float64(rec.MetaOutBytes + rec.MetaInBytes))
}

// results are the ends that a run can have.
var results = []control.Result{control.ResultOK, control.ResultUnchanged, control.ResultFailed, control.ResultCancelled, control.ResultPaused}

// Text returns everything in the text format of Prometheus.
func (m *Metrics) Text(ctx context.Context) (string, error) {
	all, err := m.gather(ctx)
	if err != nil {
		return "", err
	}
	families, err := all.Gather()
	if err != nil {
		return "", err
	}
	var text bytes.Buffer
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&text, f); err != nil {
			return "", fmt.Errorf("write %s: %w", f.GetName(), err)
		}
	}
	return text.String(), nil
}

// ServeHTTP implements http.Handler for who collects metrics.
func (m *Metrics) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	all, err := m.gather(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	promhttp.HandlerFor(all, promhttp.HandlerOpts{}).ServeHTTP(w, r)
}

// Serve serves /metrics on an address until ctx is done. An address that cannot be used is no
// reason to end: the log tells why.
func (m *Metrics) Serve(ctx context.Context, address string, log *slog.Logger) error {
	if address == "" {
		return nil
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		log.Error("metrics are not served", "err", err)
		return nil
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", m)
	srv := &http.Server{Handler: mux, ReadHeaderTimeout: readTime, MaxHeaderBytes: mostHead, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug)}
	defer context.AfterFunc(ctx, func() { _ = srv.Close() })() // who asks now gets no answer
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve metrics: %w", err)
	}
	return nil
}

func (m *Metrics) gather(ctx context.Context) (prometheus.Gatherers, error) {
	st, err := m.status(ctx, control.StatusRequest{})
	if err != nil {
		return nil, err
	}
	for _, t := range st.Send { // a series begins with 0, or its first failure is no rise
		for _, r := range results {
			m.ended.WithLabelValues(t.Name, string(r))
		}
	}
	return prometheus.Gatherers{m.counted, gauges(st, time.Now())}, nil
}

// gauges says in numbers what status says in words.
func gauges(st control.Status, now time.Time) *prometheus.Registry {
	r := prometheus.NewRegistry()
	f := promauto.With(r)
	gauge := func(name, help string, labels ...string) func(value float64, of ...string) {
		vec := f.NewGaugeVec(prometheus.GaugeOpts{Name: "btrmesh_" + name, Help: help}, labels)
		return func(value float64, of ...string) { vec.WithLabelValues(plain(of)...).Set(value) }
	}
	gauge("build_info", "1, with the version of the program.", "version", "goversion", "protocol")(1, st.Node.Version, runtime.Version(), strconv.Itoa(int(wire.Protocol().Max)))
	gauge("service_on", "Whether the replication service is on.")(truth(st.Node.ServiceOn))

	condition := gauge("condition", "1 for what is not as it should be.", "code", "subject", "level")
	for _, c := range st.Warnings {
		condition(1, c.Code, c.Subject, c.Level)
	}

	up := gauge("appliance_up", "Whether another appliance is online.", "appliance")
	rtt := gauge("appliance_rtt_seconds", "Time for a question and its answer.", "appliance")
	clock := gauge("appliance_clock_offset_seconds", "Its clock minus the one here.", "appliance")
	for _, a := range st.Appliances {
		if a.Self {
			continue
		}
		up(truth(a.State == control.Online), a.Name)
		known(rtt, a.RTTSeconds, a.Name)
		known(clock, a.ClockOffsetSeconds, a.Name)
	}
	gaugeShares(gauge, st.Protection)
	gaugeTasks(gauge, st.Send, now)
	gaugeReplicas(gauge, st.Receive, now)
	gaugePools(gauge, st.Pools)
	return r
}

type maker = func(name, help string, labels ...string) func(value float64, of ...string)

func gaugeShares(gauge maker, shares []control.Protection) {
	labels := []string{"source", "pool", "share", "uuid"} // two subvolumes may have had the same name
	safe := gauge("share_safe", "Whether a share has a confirmed, intact and current copy.", labels...)
	copies := gauge("share_intact_copies", "Intact copies of a share, whatever their age.", labels...)
	for _, p := range shares {
		safe(truth(p.Level == ""), p.Appliance, p.Pool, p.Share, p.ShareUUID.String())
		copies(float64(p.IntactCopies), p.Appliance, p.Pool, p.Share, p.ShareUUID.String())
	}
}

func gaugeTasks(gauge maker, tasks []control.Task, now time.Time) {
	labels := []string{"task", "share", "target"}
	enabled := gauge("task_enabled", "Whether a task is enabled.", labels...)
	late := gauge("task_late", "Whether an enabled task is behind its interval, allowing for its window.", labels...)
	running := gauge("task_running", "Whether a run of it goes on.", labels...)
	every := gauge("task_frequency_seconds", "How old its replica may become.", labels...)
	fresh := gauge("task_fresh_timestamp_seconds", "When the share was as its replica is: now minus this is the lag.", "task")
	success := gauge("task_last_success_timestamp_seconds", "When its last run ended, if that succeeded.", "task")
	for _, t := range tasks {
		enabled(truth(t.Enabled), t.Name, t.Share, t.Target)
		late(truth(t.Enabled && view.Lateness(t) != health.OK), t.Name, t.Share, t.Target)
		running(truth(t.Progress != nil), t.Name, t.Share, t.Target)
		every(float64(t.EverySeconds), t.Name, t.Share, t.Target)
		since(fresh, t.LagSeconds, now, t.Name)
		if t.Last != nil && (t.Last.Result == control.ResultOK || t.Last.Result == control.ResultUnchanged) {
			success(seconds(t.Last.Ended), t.Name)
		}
	}
}

func gaugeReplicas(gauge maker, replicas []control.Replica, now time.Time) {
	labels := []string{"source", "share", "pool"}
	taken := gauge("replica_snapshot_timestamp_seconds", "When the share was as its replica is.", labels...)
	count := gauge("replica_snapshots", "Snapshots that are kept.", labels...)
	for _, r := range replicas {
		since(taken, r.LagSeconds, now, r.Source, r.Share, r.Pool)
		known(count, r.Snapshots, r.Source, r.Share, r.Pool)
	}
}

func gaugePools(gauge maker, pools []control.Pool) {
	size := gauge("pool_size_bytes", "Size of a pool.", "pool")
	free := gauge("pool_free_bytes", "What is free in it.", "pool")
	quota := gauge("grant_quota_bytes", "What an appliance may use of a pool.", "source", "pool")
	used := gauge("grant_used_bytes", "What it uses.", "source", "pool")
	for _, p := range pools {
		if !p.Self {
			continue
		}
		known(size, p.SizeBytes, p.Name)
		known(free, p.FreeBytes, p.Name)
		for _, g := range p.ReceivesFrom {
			known(quota, g.QuotaBytes, g.Appliance, p.Name)
			known(used, g.UsedBytes, g.Appliance, p.Name)
		}
	}
}

// known sets a gauge, unless its value is not known.
func known[T int64 | float64](set func(float64, ...string), value *T, of ...string) {
	if value != nil {
		set(float64(*value), of...)
	}
}

// since sets a gauge to the moment that was lag seconds ago.
func since(set func(float64, ...string), lag *float64, now time.Time, of ...string) {
	if lag != nil {
		set(seconds(now)-*lag, of...)
	}
}

func seconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }

func truth(is bool) float64 {
	if is {
		return 1
	}
	return 0
}
