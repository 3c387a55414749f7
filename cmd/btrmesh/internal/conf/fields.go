package conf

import (
	"cmp"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"

	"btrmesh/mesh/plan"
)

// poolsTable is the table whose keys are pool names.
const poolsTable = "pools"

// field binds a dotted key to a field of Config. Errors from value.Set continue a sentence that starts
// with the key.
type field struct {
	key   string
	value flag.Value
}

func (c *Config) fields() []field {
	return []field{
		{"name", text{&c.Name}},
		{"state", text{&c.State}},
		{"socket", text{&c.Socket}},
		{"listen", address{&c.Listen}},
		{"port", port{&c.Port}},
		{"discover", c.discovery()},
		{"log.level", level{&c.Log.Level}},
		{"log.format", choice{to: &c.Log.JSON, whenFalse: "text", whenTrue: "json"}},
		{"metrics.listen", address{&c.MetricsListen}},
		{"alerts.command", text{&c.Alerts.Command}},
		{"alerts.webhook", text{&c.Alerts.Webhook}},
		{"alerts.mail", text{&c.Alerts.Mail}},
		{"alerts.server", text{&c.Alerts.Server}},
		{"alerts.password", text{&c.Alerts.Password}},
		{"alerts.heartbeat", text{&c.Alerts.Heartbeat}},
		{"alerts.quiet", window{&c.Alerts.Quiet}},
	}
}

func (c *Config) discovery() choice {
	return choice{to: &c.NoDiscovery, whenFalse: "on", whenTrue: "off"}
}

// Keys returns every key that a file may set.
func Keys() []string {
	keys := []string{poolsTable + ".NAME"}
	for _, f := range new(Config).fields() {
		keys = append(keys, f.key)
	}
	return keys
}

// SetListen validates s like the key "listen" and stores it.
func (c *Config) SetListen(s string) error { return address{&c.Listen}.Set(s) }

// SetDiscover validates s like the key "discover" and stores it.
func (c *Config) SetDiscover(s string) error { return c.discovery().Set(s) }

type text struct{ to *string }

func (v text) String() string { return *v.to }

func (v text) Set(s string) error {
	*v.to = s
	return nil
}

type address struct{ to *string }

func (v address) String() string { return *v.to }

func (v address) Set(s string) error {
	if _, _, err := net.SplitHostPort(s); err != nil && s != "" {
		return fmt.Errorf("must be ADDR:PORT, such as :7945, not %q", s)
	}
	*v.to = s
	return nil
}

type port struct{ to *uint16 }

func (v port) String() string {
	if *v.to == 0 {
		return ""
	}
	return strconv.Itoa(int(*v.to))
}

func (v port) Set(s string) error {
	n, err := strconv.ParseUint(cmp.Or(s, "0"), 10, 16)
	if err != nil {
		return fmt.Errorf("must be a number from 1 to 65535, not %s", s)
	}
	*v.to = uint16(n)
	return nil
}

// choice is a boolean that is written as one of two words.
type choice struct {
	to                  *bool
	whenFalse, whenTrue string
}

func (v choice) String() string {
	if *v.to {
		return v.whenTrue
	}
	return v.whenFalse
}

func (v choice) Set(s string) error {
	if s != "" && s != v.whenFalse && s != v.whenTrue {
		return fmt.Errorf("must be %s or %s, not %q", v.whenFalse, v.whenTrue, s)
	}
	*v.to = s == v.whenTrue
	return nil
}

type level struct{ to *slog.Level }

func (v level) String() string { return strings.ToLower(v.to.String()) }

func (v level) Set(s string) error {
	if v.to.UnmarshalText([]byte(cmp.Or(s, "info"))) != nil {
		return fmt.Errorf("must be debug, info, warn or error, not %q", s)
	}
	return nil
}

type window struct{ to *plan.Window }

func (v window) String() string {
	if v.to.Always() {
		return ""
	}
	return v.to.String()
}

func (v window) Set(s string) error {
	w, err := plan.ParseWindow(s)
	if err != nil && s != "" {
		return fmt.Errorf("must be a time range such as 22:00-07:00, not %q", s)
	}
	*v.to = w
	return nil
}
