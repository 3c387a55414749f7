package mesh

import (
	"log/slog"
	"net/netip"
	"path/filepath"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/carried"
	"btrmesh/mesh/web"
)

// Config configures the daemon.
type Config struct {
	Name     string        // appliance name; empty keeps the stored name
	StateDir string        // holds identity.key and state/; accessible only to root
	Socket   string        // path of the unix socket of the local API
	Listen   string        // UDP address and port, such as ":7945"
	Pools    []pools.Place // empty: mounted btrfs file systems with a label
	Discover bool          // announce this appliance, and look for silent members, on the local network (mDNS)
	Version  string
	Log      *slog.Logger
	Zone     func() *time.Location     // returns the current time zone for task windows
	Noted    func() *control.Condition // returns a configuration warning, if any; may be nil
	Alerts   alert.Config
	Hooks    string              // directory of hook programs; empty disables hooks
	Metrics  string              // metrics listen address; if empty, only the local API serves metrics
	Alive    func(status string) // called once ready, then every few seconds while responsive; may be nil

	// CurrentAlerts, if not nil, replaces Alerts with settings that may change while the daemon runs.
	CurrentAlerts func() alert.Config

	Web web.Settings

	HookTimeout time.Duration // for each hook; zero means hook.DefaultTimeout

	File carried.Config // the configuration file, which vaults carry
}

// configConditions returns warnings about the configuration, alert delivery and hooks.
func (n *Node) configConditions() (list []control.Condition) {
	for _, condition := range []func() *control.Condition{n.cfg.Noted, n.alerts.Failed} {
		if condition == nil {
			continue
		}
		if c := condition(); c != nil {
			list = append(list, *c)
		}
	}
	for _, name := range n.hooks.Idle() {
		path := filepath.Join(n.hooks.Dir, name)
		list = append(list, control.Condition{
			Code: warncode.HookIdle, Subject: path, Level: control.Note,
			Text:  phrase.Sprintf("%s never runs: a hook's name must start with its event, such as before-snapshot.", path),
			Hints: hint.List{hint.Shell("sudo mv %s %s", path, filepath.Join(n.hooks.Dir, "before-snapshot-"+name))},
		})
	}
	return list
}

// hostOf returns the IP address in listen, or the zero Addr if listen names no specific address.
func hostOf(listen string) netip.Addr {
	if at, err := netip.ParseAddrPort(listen); err == nil && !at.Addr().IsUnspecified() {
		return at.Addr()
	}
	return netip.Addr{}
}
