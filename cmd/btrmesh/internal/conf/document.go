package conf

import (
	"errors"
	"flag"
	"fmt"

	"btrmesh/internal/parse"
)

// poolsTable is the table whose keys are pool names.
const poolsTable = "pools"

// field binds a dotted key to a field of Config. Errors from value.Set continue a sentence that starts with the key.
type field struct {
	key   string
	value flag.Value
}

func (f field) set(text string) error {
	if err := parse.CheckDecoded(text); err != nil {
		return fmt.Errorf("%s %w", f.key, err)
	}
	if err := f.value.Set(text); err != nil {
		return fmt.Errorf("%s %w", f.key, err)
	}
	return nil
}

// setter receives a value from the decoder. Unlike a struct, it cannot be mistaken for a table.
type setter func(text string) error

// UnmarshalText implements [encoding.TextUnmarshaler].
func (set setter) UnmarshalText(text []byte) error { return set(string(text)) }

// document is the shape of the file. Its setters write through to a Config.
type document struct {
	Name, State, Socket, Listen, Port, Discover setter

	Pools   map[string]string
	Log     struct{ Level, Format setter }
	Metrics struct{ Listen setter }
	Hooks   struct{ Timeout setter }
	Web     struct {
		Listen, Certificate, Key setter
		Hosts                    parse.Values
		BasePath                 setter `toml:"base_path"`
	}
	Alerts struct {
		Command, Webhook, Server, Password, From, CA, Heartbeat, Quiet setter
		Ntfy, Gotify, Slack, Discord, Telegram, Teams                  setter
		Mail                                                           parse.Values
	}

	hosts, mail setter
	fields      []field // all of them, in the order of the manual
}

func (c *Config) document() *document {
	d := new(document)
	bind := func(to *setter, key string, value flag.Value) {
		f := field{key, value}
		*to = f.set
		d.fields = append(d.fields, f)
	}
	bind(&d.Name, "name", name{text{&c.Name}})
	bind(&d.State, "state", text{&c.State})
	bind(&d.Socket, "socket", text{&c.Socket})
	bind(&d.Listen, "listen", address{&c.Listen})
	bind(&d.Port, "port", port{&c.Port})
	bind(&d.Discover, "discover", offSwitch{&c.NoDiscovery})
	bind(&d.Log.Level, "log.level", level{&c.Log.Level})
	bind(&d.Log.Format, "log.format", choice{to: &c.Log.JSON, whenFalse: "text", whenTrue: "json"})
	bind(&d.Metrics.Listen, "metrics.listen", address{&c.MetricsListen})
	bind(&d.Hooks.Timeout, "hooks.timeout", timeLimit{&c.HookTimeout})
	bind(&d.Web.Listen, "web.listen", webAddress{address{&c.Web.Listen}})
	bind(&d.hosts, "web.hosts", hostList{text{&c.Web.Hosts}})
	bind(&d.Web.Certificate, "web.certificate", text{&c.Web.Certificate})
	bind(&d.Web.Key, "web.key", text{&c.Web.Key})
	bind(&d.Web.BasePath, "web.base_path", basePath{text{&c.Web.BasePath}})
	bind(&d.Alerts.Command, "alerts.command", text{&c.Alerts.Command})
	bind(&d.Alerts.Webhook, "alerts.webhook", text{&c.Alerts.Webhook})
	bind(&d.mail, "alerts.mail", text{&c.Alerts.Mail})
	bind(&d.Alerts.Server, "alerts.server", text{&c.Alerts.Server})
	bind(&d.Alerts.Password, "alerts.password", text{&c.Alerts.Password})
	bind(&d.Alerts.From, "alerts.from", text{&c.Alerts.From})
	bind(&d.Alerts.Ntfy, "alerts.ntfy", text{&c.Alerts.Ntfy})
	bind(&d.Alerts.Gotify, "alerts.gotify", text{&c.Alerts.Gotify})
	bind(&d.Alerts.Slack, "alerts.slack", text{&c.Alerts.Slack})
	bind(&d.Alerts.Discord, "alerts.discord", text{&c.Alerts.Discord})
	bind(&d.Alerts.Telegram, "alerts.telegram", text{&c.Alerts.Telegram})
	bind(&d.Alerts.Teams, "alerts.teams", text{&c.Alerts.Teams})
	bind(&d.Alerts.CA, "alerts.ca", text{&c.Alerts.CA})
	bind(&d.Alerts.Heartbeat, "alerts.heartbeat", text{&c.Alerts.Heartbeat})
	bind(&d.Alerts.Quiet, "alerts.quiet", window{&c.Alerts.Quiet})
	return d
}

// copyCollections copies the pools and the lists to c.
func (d *document) copyCollections(c *Config) error {
	for name, path := range d.Pools {
		if path == "" {
			return fmt.Errorf("%s.%s is empty", poolsTable, name)
		}
		if err := parse.CheckDecoded(name + path); err != nil {
			return fmt.Errorf("%s.%s %w", poolsTable, name, err)
		}
	}
	if len(d.Pools) > 0 {
		c.Pools = d.Pools
	}
	return errors.Join(d.hosts(d.Web.Hosts.String()), d.mail(d.Alerts.Mail.String()))
}

// Keys returns every key that a file may set.
func Keys() []string {
	keys := []string{poolsTable + ".NAME"}
	for _, f := range new(Config).document().fields {
		keys = append(keys, f.key)
	}
	return keys
}
