// Package metrics exports an appliance's metrics to Prometheus.
//
// Gauges are computed from the status on each scrape. Counters cover the runs recorded in the
// history since the daemon started. Label values are limited to locally known names and btrmesh's
// own codes.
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

	"btrmesh/internal/fail"
	"btrmesh/internal/wallclock"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Limits for HTTP request headers.
const (
	headerTimeout  = 5 * time.Second
	maxHeaderBytes = 16 << 10
)

// Metrics collects the metrics of one appliance. It is safe for concurrent use.
type Metrics struct {
	// Active lists the runs in progress, so that byte counters rise during a run. It must stop listing a
	// run before Ended is called for it. It may be nil; set it before first use.
	Active func() []ActiveRun
	// Now is the wall clock. If it is nil, the clock of the system applies.
	Now func() time.Time

	status  func(context.Context, control.StatusRequest) (control.Status, error)
	counted *prometheus.Registry
	traffic *traffic
	ended   *prometheus.CounterVec
	failed  *prometheus.CounterVec
	resumed *prometheus.CounterVec
	took    *prometheus.HistogramVec
}

// New returns a Metrics that calls status on each scrape.
func New(status func(context.Context, control.StatusRequest) (control.Status, error)) *Metrics {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	f := promauto.With(r)
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return f.NewCounterVec(prometheus.CounterOpts{Name: "btrmesh_" + name, Help: help}, labels)
	}
	bytes := func(side string, labels ...string) byteCounters {
		return byteCounters{
			stream: counter(side+"_stream_bytes_total", "Bytes of send streams, before compression.", labels...),
			data:   counter(side+"_data_bytes_total", "Bytes on data connections, after compression.", labels...),
			meta:   counter(side+"_meta_bytes_total", "Bytes on the control connection, in both directions.", labels...),
		}
	}
	return &Metrics{
		status: status, counted: r,
		traffic: newTraffic(bytes("send", "task"), bytes("receive", "source", "share")),
		ended:   counter("task_runs_total", "Finished runs recorded in the history.", "task", "result"),
		failed:  counter("task_failures_total", "Failed runs, by error code.", "task", "reason"),
		resumed: counter("task_resumed_total", "Runs resumed from a checkpoint.", "task"),
		took: f.NewHistogramVec(prometheus.HistogramOpts{
			Name: "btrmesh_task_run_duration_seconds", Help: "Duration of successful runs.",
			Buckets: prometheus.ExponentialBuckets(0.05, 4, 12), // to 2.4 days
		}, []string{"task", "kind"}),
	}
}

// Ended counts a finished run. For an incoming run, source names the sending appliance.
func (m *Metrics) Ended(rec state.Run, source string) {
	if !rec.State.Final() {
		return
	}
	m.traffic.finish(rec, source)
	if rec.Side == state.Receive {
		return
	}
	m.ended.WithLabelValues(rec.Task, string(apiview.ResultOf(rec))).Inc()
	if rec.ResumedBytes > 0 {
		m.resumed.WithLabelValues(rec.Task).Inc()
	}
	switch rec.State {
	case state.Done:
		m.took.WithLabelValues(rec.Task, rec.Kind.String()).Observe(rec.Ended.Sub(rec.Started).Seconds())
	case state.Failed:
		m.failed.WithLabelValues(rec.Task, rec.Code).Inc()
	default: // cancelled or paused
	}
}

// sanitizeLabels replaces invalid UTF-8 in names, in place. Peers choose share names, which may
// contain any bytes, and the Prometheus client panics on invalid UTF-8.
func sanitizeLabels(names []string) []string {
	for i, name := range names {
		names[i] = strings.ToValidUTF8(name, "\uFFFD")
	}
	return names
}

// results lists the possible results of a finished run.
var results = []control.Result{
	control.ResultOK, control.ResultUnchanged, control.ResultFailed, control.ResultCancelled, control.ResultPaused,
}

// Text returns all metrics in the Prometheus text format.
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

// ServeHTTP implements http.Handler for Prometheus scrapes.
func (m *Metrics) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	all, err := m.gather(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	promhttp.HandlerFor(all, promhttp.HandlerOpts{}).ServeHTTP(w, r)
}

// Serve serves /metrics on address until ctx is done. A failure to listen is logged instead of
// returned, so that it does not stop the daemon.
func (m *Metrics) Serve(ctx context.Context, address string, log *slog.Logger) error {
	if address == "" {
		return nil
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		log.Error("cannot serve metrics", "err", fail.Listen(err))
		return nil
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", m)
	srv := &http.Server{
		Handler: mux, ReadHeaderTimeout: headerTimeout, MaxHeaderBytes: maxHeaderBytes,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	defer context.AfterFunc(ctx, func() { _ = srv.Close() })() // aborts scrapes in progress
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
	for _, t := range st.Send { // start each series at 0 so that the first failure shows as an increase
		for _, r := range results {
			m.ended.WithLabelValues(t.Name, string(r))
		}
	}
	if m.Active != nil {
		m.traffic.update(m.Active)
	}
	return prometheus.Gatherers{m.counted, gauges(st, wallclock.Read(m.Now))}, nil
}

// gauges converts a status into a registry of gauges.
func gauges(st control.Status, now time.Time) *prometheus.Registry {
	r := prometheus.NewRegistry()
	f := promauto.With(r)
	gauge := func(name, help string, labels ...string) func(value float64, of ...string) {
		vec := f.NewGaugeVec(prometheus.GaugeOpts{Name: "btrmesh_" + name, Help: help}, labels)
		return func(value float64, of ...string) { vec.WithLabelValues(sanitizeLabels(of)...).Set(value) }
	}
	buildInfo := gauge("build_info", "Always 1, labelled with version information.", "version", "goversion", "protocol")
	buildInfo(1, st.Node.Version, runtime.Version(), strconv.Itoa(int(wire.Protocol().Max)))
	gauge("service_on", "Whether the replication service is on.")(boolValue(st.Node.ServiceOn))

	condition := gauge("condition", "1 for each active warning.", "code", "subject", "level")
	for _, c := range st.Warnings {
		condition(1, c.Code, c.Subject, c.Level)
	}

	up := gauge("appliance_up", "Whether another appliance is online.", "appliance")
	rtt := gauge("appliance_rtt_seconds", "Round-trip time to an appliance.", "appliance")
	clock := gauge("appliance_clock_offset_seconds", "An appliance's clock minus the local clock.", "appliance")
	for _, a := range st.Appliances {
		if a.Self {
			continue
		}
		up(boolValue(a.State == control.Online), a.Name)
		setIfKnown(rtt, a.RTTSeconds, a.Name)
		setIfKnown(clock, a.ClockOffsetSeconds, a.Name)
	}
	gaugeShares(gauge, st.Protection)
	gaugeCopies(gauge, st.Shown())
	gaugeTasks(gauge, st.Send, now)
	gaugeReplicas(gauge, st.Receive, now)
	gaugePools(gauge, st.Pools)
	gaugeVaults(gauge, st.Vaults)
	return r
}

type gaugeFactory = func(name, help string, labels ...string) func(value float64, of ...string)

func gaugeShares(gauge gaugeFactory, shares []control.Protection) {
	labels := []string{"source", "pool", "share", "uuid"} // two subvolumes may have had the same name
	safe := gauge("share_safe", "Whether a share has a confirmed, intact and current copy.", labels...)
	away := gauge("share_away", "Whether a share lacks a current copy only because its disk is away as planned.", labels...)
	copies := gauge("share_intact_copies", "Intact copies of a share, whatever their age.", labels...)
	for _, p := range shares {
		safe(boolValue(p.State == control.ShareSafe), p.Appliance, p.Pool, p.Share, p.ShareUUID.String())
		away(boolValue(p.State == control.ShareAway), p.Appliance, p.Pool, p.Share, p.ShareUUID.String())
		copies(float64(p.IntactCopies), p.Appliance, p.Pool, p.Share, p.ShareUUID.String())
	}
}

func gaugeCopies(gauge gaugeFactory, shares []control.Protection) {
	labels := []string{"source", "share", "uuid", "holder", "place", "state", "reason"}
	problem := gauge("copy_problem", "Whether a share's copy in one place has a problem, labelled with its state.", labels...)
	for _, p := range shares {
		for _, c := range p.AllCopies() {
			h := c.Health
			hasProblem := boolValue(h.State.IsProblem())
			problem(hasProblem, p.Appliance, p.Share, p.ShareUUID.String(), c.Appliance, c.Pool, string(h.State), string(h.Reason))
		}
	}
}

func gaugeTasks(gauge gaugeFactory, tasks []control.Task, now time.Time) {
	labels := []string{"task", "share", "target"}
	enabled := gauge("task_enabled", "Whether a task is enabled.", labels...)
	late := gauge("task_late", "Whether an enabled task is behind its interval, allowing for its window.", labels...)
	running := gauge("task_running", "Whether a task is running.", labels...)
	every := gauge("task_frequency_seconds", "Replication interval of a task.", labels...)
	fresh := gauge("task_fresh_timestamp_seconds", "Last time the replica matched the share. Its age is the lag.", "task")
	success := gauge("task_last_success_timestamp_seconds", "End time of a task's last run, if it succeeded.", "task")
	for _, t := range tasks {
		enabled(boolValue(t.Enabled), t.Name, t.Share, t.Target)
		late(boolValue(apiview.IsLate(t)), t.Name, t.Share, t.Target)
		running(boolValue(t.Progress != nil), t.Name, t.Share, t.Target)
		every(float64(t.EverySeconds), t.Name, t.Share, t.Target)
		setTimestamp(fresh, t.LagSeconds, now, t.Name)
		if t.Last != nil && (t.Last.Result == control.ResultOK || t.Last.Result == control.ResultUnchanged) {
			success(seconds(t.Last.Ended), t.Name)
		}
	}
}

func gaugeReplicas(gauge gaugeFactory, replicas []control.Replica, now time.Time) {
	labels := []string{"source", "share", "pool"}
	taken := gauge("replica_snapshot_timestamp_seconds", "Last time the replica matched the share.", labels...)
	count := gauge("replica_snapshots", "Number of snapshots in a replica.", labels...)
	for _, r := range replicas {
		setTimestamp(taken, r.LagSeconds, now, r.Source, r.Share, r.Pool)
		setIfKnown(count, r.Snapshots, r.Source, r.Share, r.Pool)
	}
}

func gaugePools(gauge gaugeFactory, pools []control.Pool) {
	size := gauge("pool_size_bytes", "Size of a pool.", "pool")
	free := gauge("pool_free_bytes", "Free space in a pool.", "pool")
	quota := gauge("grant_quota_bytes", "Quota of an appliance in a pool.", "source", "pool")
	used := gauge("grant_used_bytes", "Space used by an appliance in a pool.", "source", "pool")
	for _, p := range pools {
		if !p.Self {
			continue
		}
		setIfKnown(size, p.SizeBytes, p.Name)
		setIfKnown(free, p.FreeBytes, p.Name)
		for _, g := range p.ReceivesFrom {
			setIfKnown(quota, g.QuotaBytes, g.Appliance, p.Name)
			setIfKnown(used, g.UsedBytes, g.Appliance, p.Name)
		}
	}
}

func gaugeVaults(gauge gaugeFactory, vaults []control.Vault) {
	ok := gauge("vault_ok", "Whether a vault is available, confirmed and recently checked, and no copy in it has a problem.", "vault")
	stored := gauge("vault_stored_bytes", "Size of a vault's files.", "vault")
	free := gauge("vault_free_bytes", "Free space on the disk of a vault.", "vault")
	damaged := gauge("vault_damaged_snapshots", "Snapshots in a vault that lack data.", "vault")
	checked := gauge("vault_checked_timestamp_seconds", "End time of a vault's last complete check.", "vault")
	for _, v := range vaults {
		ok(boolValue(v.State == control.VaultOK && !v.Health.State.IsProblem()), v.Name)
		stored(float64(v.StoredBytes), v.Name)
		setIfKnown(free, v.FreeBytes, v.Name)
		damaged(float64(v.DamagedSnapshots), v.Name)
		if !v.CheckedAt.IsZero() {
			checked(seconds(v.CheckedAt), v.Name)
		}
	}
}

// setIfKnown sets a gauge unless value is nil.
func setIfKnown[T int64 | float64](set func(float64, ...string), value *T, of ...string) {
	if value != nil {
		set(float64(*value), of...)
	}
}

// setTimestamp sets a gauge to the Unix time lag seconds before now, unless lag is nil.
func setTimestamp(set func(float64, ...string), lag *float64, now time.Time, of ...string) {
	if lag != nil {
		set(seconds(now)-*lag, of...)
	}
}

func seconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }

func boolValue(is bool) float64 {
	if is {
		return 1
	}
	return 0
}
