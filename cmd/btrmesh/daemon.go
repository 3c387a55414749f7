package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/urfave/cli/v2"

	"btrmesh/cmd/btrmesh/internal/conf"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/say"
)

func daemonCommand() command {
	return leaf{
		name: "daemon", local: true, run: runDaemon,
		flags: append(nodeFlags(),
			withEnv("BTRMESH_LISTEN", flagListen.define("listen for other appliances on `ADDR:PORT`, UDP and TCP (default: :7945)")),
			flagPools.define("use the pool `NAME=PATH`; may be repeated (default: all labelled btrfs mounts)"),
			withEnv("BTRMESH_DISCOVER",
				flagDiscover.define("announce this appliance and find moved members on the local network, `on|off` (default: on)")),
			flagCheck.define("validate the configuration and exit")),
		help: commandDoc{
			summary: "Run the btrmesh daemon",
			details: "The systemd service normally runs this command. SIGHUP reloads the configuration file and applies " +
				"its log level and alerts. SIGUSR1 writes the status to the log.",
			examples: []string{"sudo btrmesh daemon --check", "sudo btrmesh daemon --name nas-a --pool tank=/mnt/tank"},
		},
	}.command()
}

// nodeFlags returns the flags that select the configuration file, state directory and appliance name.
func nodeFlags() []cli.Flag {
	return []cli.Flag{
		withEnv("BTRMESH_CONFIG", withDefault(defaultConfig, flagConfig.define("configuration `FILE`"))),
		withEnv("BTRMESH_STATE", flagState.define("state `DIR` (default: "+defaultState+")")),
		withEnv("BTRMESH_NAME", flagName.define("`NAME` of this appliance (default: the host name)")),
	}
}

func runDaemon(s *session) error {
	c, err := s.settings()
	if err != nil {
		return err
	}
	live := new(liveSettings)
	live.apply(c)
	log := newLogger(s.err.w, c.Log.JSON, &live.level)
	s.warnUnknownEnv(log)
	path := s.text(flagConfig)
	if info, err := os.Stat(path); err == nil && c.Alerts.HasSecrets() && info.Mode()&0o004 != 0 {
		log.Warn("the file with the alert credentials is readable by all users", "hint", hint.Shell("sudo chmod o= %s", path))
	}
	if tz := strings.TrimPrefix(os.Getenv("TZ"), ":"); !filepath.IsAbs(tz) {
		if _, err := time.LoadLocation(tz); err != nil {
			log.Warn("unknown time zone in TZ, task windows use UTC", "tz", tz, "err", err)
		}
	}
	notice := new(atomic.Pointer[control.Condition])
	cfg := mesh.Config{
		Name: c.Name, StateDir: c.State, Socket: c.Socket, Listen: c.Listen, Pools: poolPlaces(c),
		Discover: !c.NoDiscovery, Version: buildVersion(), Log: log, Web: c.Web,
		Zone:  func() *time.Location { return localZone("/etc/localtime") },
		Noted: notice.Load, Metrics: c.MetricsListen, Hooks: filepath.Join(filepath.Dir(path), "hooks"),
		Alive: func(status string) { notify(log, daemon.SdNotifyReady+"\n"+daemon.SdNotifyWatchdog+"\nSTATUS="+status) },
	}
	cfg.HookTimeout = c.HookTimeout
	cfg.File = s.carriedConfig(c)
	cfg.CurrentAlerts = func() alert.Config { return *live.alerts.Load() }
	if err := c.Alerts.Check(); err != nil {
		// Invalid alert settings must not stop replication, and the unit runs --check before every start.
		if s.has(flagCheck) && !startedBySystemd() {
			return problem.Usage("alerts cannot be delivered: %v.", err).Fact("the setting is in %s", path)
		}
		log.Error("alerts cannot be delivered", "config", path, "err", err)
	}
	if s.has(flagCheck) {
		return s.checkDaemon(cfg)
	}
	reload := func() { s.reload(log, live, c, notice) }
	status := func(ctx context.Context) { logStatus(ctx, log, c.Socket) }
	return untilSignal(s.line.Context, log, reload, status, func(ctx context.Context) error {
		limitHeapGrowth(ctx)
		return mesh.Run(ctx, cfg)
	})
}

// checkDaemon reports whether a daemon could start with cfg.
func (s *session) checkDaemon(cfg mesh.Config) error {
	if err := mesh.Check(cfg); err != nil {
		return err
	}
	if err := cfg.Web.Check(); err != nil && !startedBySystemd() { // a bad certificate must not stop replication
		return problem.Usage("the web UI cannot start: %v.", err)
	}
	limitations, err := mesh.Limitations()
	if err != nil {
		return err
	}
	if err := s.note(warningLines(limitations, "")...); err != nil {
		return err
	}
	return s.say("✓ %s could start: state %s, udp %s, socket %s", cfg.Name, cfg.StateDir, cfg.Listen, cfg.Socket)
}

// localZone loads the current time zone from path. time.Local is read only once and would miss a change made
// while the daemon runs. If TZ is set, it takes precedence.
func localZone(path string) *time.Location {
	content, _ := os.ReadFile(path) // a missing file fails to parse below
	zone, err := time.LoadLocationFromTZData("Local", content)
	if _, set := os.LookupEnv("TZ"); set || err != nil {
		return time.Local
	}
	return zone
}

// startedBySystemd reports whether this process is a command of a system unit, and not a descendant of one.
func startedBySystemd() bool { return os.Getenv("INVOCATION_ID") != "" && os.Getppid() == 1 }

// liveSettings holds the settings that a reload applies. It is safe for concurrent use.
type liveSettings struct {
	level  slog.LevelVar
	alerts atomic.Pointer[alert.Config]
}

func (l *liveSettings) apply(c conf.Config) {
	l.level.Set(c.Log.Level)
	l.alerts.Store(&c.Alerts)
}

// reload rereads the configuration and applies the live settings. Other changes need a restart, and an
// invalid file changes nothing. Either case is stored in notice, which status displays.
func (s *session) reload(
	log *slog.Logger, live *liveSettings, running conf.Config, notice *atomic.Pointer[control.Condition],
) {
	c, err := s.settings()
	if err != nil {
		notice.Store(&control.Condition{
			Code: warncode.ConfigNotRead, Level: control.Degraded,
			Text:  phrase.Sprintf("the configuration could not be reloaded, and the next start will fail: %s", err),
			Hints: hint.List{hint.SignalDaemon.Intro("after fixing it")},
		})
		log.Error("configuration reload failed, keeping the current settings", "err", err)
		return
	}
	notice.Store(nil)
	live.apply(c)
	running.Log.Level, running.Alerts = c.Log.Level, c.Alerts
	log.Info("configuration reloaded", "log_level", strings.ToLower(c.Log.Level.String()))
	if changed := conf.Changed(running, c); len(changed) > 0 {
		notice.Store(&control.Condition{
			Code: warncode.ConfigChanged, Level: control.Note,
			Text:  phrase.Sprintf("restart btrmesh to apply these configuration changes: %s.", strings.Join(changed, ", ")),
			Hints: hint.List{hint.RestartDaemon},
		})
		log.Warn("restart btrmesh to apply the changed settings", "settings", changed)
	}
}

// shutdownTimeout limits a graceful shutdown.
const shutdownTimeout = 60 * time.Second

// untilSignal runs engine and cancels it on SIGINT or SIGTERM. It then waits until the engine returns, a
// second signal arrives or shutdownTimeout passes. SIGHUP calls reload, and SIGUSR1 calls status.
func untilSignal(
	ctx context.Context, log *slog.Logger, reload func(), status func(context.Context), engine func(context.Context) error,
) error {
	// Keep running if the reader of the log closes its pipe.
	signal.Ignore(syscall.SIGPIPE)
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGUSR1)
	defer signal.Stop(signals)
	ctx, stop := context.WithCancelCause(ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer stop(nil)
	ended := make(chan error, 1)
	go func() { ended <- engine(ctx) }()
	var late <-chan time.Time
	for {
		select {
		case err := <-ended:
			return err
		case <-late:
			log.Warn("shutdown timed out, exiting", "after", shutdownTimeout)
			return exitError(problem.ExitFailure)
		case sig := <-signals:
			switch {
			case sig == syscall.SIGHUP:
				reload()
			case sig == syscall.SIGUSR1:
				asking.Go(func() { status(ctx) })
			case ctx.Err() == nil:
				log.Info("stopping", "signal", sig.String())
				notify(log, daemon.SdNotifyStopping)
				stop(problem.Errorf(problem.CodeDaemonUnreachable, "the daemon is stopping.")) // sent to waiting clients
				late = time.After(shutdownTimeout)
			default: // second signal: exit without waiting for the engine
				log.Warn("exiting immediately", "signal", sig.String())
				if sig == syscall.SIGINT {
					return exitError(problem.ExitInterrupted)
				}
				return exitError(problem.ExitFailure)
			}
		}
	}
}

// logStatus logs the headline and the warnings of the status.
func logStatus(ctx context.Context, log *slog.Logger, socket string) {
	a, err := control.Call(ctx, control.NewClient(socket, slowTimeout), control.RouteStatus, control.StatusRequest{})
	if err != nil {
		log.Warn("cannot read the status", "err", err)
		return
	}
	for _, line := range append(say.Style{}.Verdict(a.Value.Verdict, a.Time), warningLines(a.Value.Warnings, "")...) {
		log.Info("status", "says", line)
	}
}

// notify sends a message to systemd, if it supervises the daemon. See sd_notify(3).
func notify(log *slog.Logger, text string) {
	if _, err := daemon.SdNotify(false, text); err != nil {
		log.Warn("systemd not notified", "err", err)
	}
}
