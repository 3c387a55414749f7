// Package conf reads the daemon's TOML configuration file.
//
// Keys are case-insensitive, except for pool names. A value is a string, a number or a boolean, and a list may
// be an array. An empty string selects the default.
// Errors never quote a value that may be a secret.
package conf

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"btrmesh/mesh/alert"
	"btrmesh/mesh/web"
)

// Config is the daemon's configuration. A zero field selects the default.
type Config struct {
	Name          string
	State         string            // directory
	Socket        string            // path of the control socket
	Listen        string            // ADDR:PORT
	Port          uint16            // short for Listen ":PORT"; a file sets at most one of the two
	NoDiscovery   bool              // do not announce the appliance or search the local network
	Pools         map[string]string // path by pool name
	Log           Log
	MetricsListen string // ADDR:PORT; empty disables the endpoint
	HookTimeout   time.Duration
	Alerts        alert.Config
	Web           web.Settings
}

// Log configures the daemon's log.
type Log struct {
	Level slog.Level
	JSON  bool
}

// Changed returns the sorted keys whose values differ between a and b.
func Changed(a, b Config) []string {
	var keys []string
	others := b.document().fields
	for i, f := range a.document().fields {
		if f.value.String() != others[i].value.String() {
			keys = append(keys, f.key)
		}
	}
	for _, pools := range []map[string]string{a.Pools, b.Pools} {
		for name := range pools {
			if a.Pools[name] != b.Pools[name] {
				keys = append(keys, poolsTable+"."+name)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// Redacted lists the settings for a bug report. It omits the values of [alerts], which include
// passwords and secret URLs.
func (c *Config) Redacted() []byte {
	var out []byte
	for _, f := range c.document().fields {
		value := f.value.String()
		if value == "" {
			continue
		}
		if strings.HasPrefix(f.key, "alerts.") {
			value = "(left out)"
		}
		out = fmt.Appendf(out, "%s = %q\n", f.key, value)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Pools)) {
		out = fmt.Appendf(out, "%s.%q = %q\n", poolsTable, name, c.Pools[name])
	}
	return out
}
