package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/urfave/cli/v2"

	"btrmesh/mesh/alert"
	"btrmesh/mesh/control"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
)

// settings is what the daemon goes by: defaults, over them the configuration file, then the
// environment, then the flags. The keys are those of the file; pools.tank is the path of
// the pool tank.
type settings map[string]string

// settable is what can be set beside pools, each with what its text has to be; nil: any text.
var settable = map[string]func(text string) error{
	"name": nil, "state": nil, "socket": nil, "listen": checkListen, "discover": oneOf("on", "off"),
	"port":      checkPort, // short for listen = ":PORT"
	"log.level": oneOf("debug", "info", "warn", "error"), "log.format": oneOf("text", "json"),
	"metrics.listen": checkListen, // nowhere unless set
	"alerts.command": nil, "alerts.webhook": nil, "alerts.mail": nil, "alerts.server": nil, "alerts.heartbeat": nil, "alerts.quiet": checkWindow,
}

func oneOf(words ...string) func(string) error {
	return func(text string) error {
		if !slices.Contains(words, text) {
			return fmt.Errorf("is %s, not %q", enumerate(words, "or"), text)
		}
		return nil
	}
}

func checkListen(text string) error {
	if _, port, err := net.SplitHostPort(text); err != nil || port == "" {
		return fmt.Errorf("is ADDR:PORT, such as :%d, not %q", peers.DefaultPort, text)
	}
	return nil
}

func checkPort(text string) error {
	if n, err := strconv.ParseUint(text, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("is a number from 1 to 65535, not %s", text)
	}
	return nil
}

func checkWindow(text string) error {
	if _, err := plan.ParseWindow(text); err != nil {
		return fmt.Errorf("is hours such as 22:00-07:00, not %q", text)
	}
	return nil
}

// set refuses what cannot be used, whoever sets it: it never becomes another value.
func (c settings) set(key, text string) error {
	if text == "" {
		return errors.New("is empty")
	}
	if check := settable[key]; check != nil {
		if err := check(text); err != nil {
			return err
		}
	}
	c[key] = text
	return nil
}

// readSettings returns what the file at path sets, or an error with the place of each
// mistake. A file that is not there is an error only when it was asked for.
func readSettings(path string, asked bool) (settings, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) && !asked {
		return nil, nil
	}
	if err != nil {
		return nil, control.Errorf(control.CodeUsage, "cannot read the configuration: %v.", err)
	}
	// To a decoder that knows tables alone each key is an unknown one, which it says the place of.
	var tables struct{ Log, Pools, Metrics, Alerts struct{} }
	err = toml.NewDecoder(bytes.NewReader(content)).DisallowUnknownFields().Decode(&tables)
	set, values := new(toml.StrictMissingError), map[string]any{}
	if errors.As(err, &set) {
		err = toml.Unmarshal(content, &values)
	}
	if err != nil {
		place := path
		if at, ok := errors.AsType[*toml.DecodeError](err); ok {
			line, col := at.Position()
			place = fmt.Sprintf("%s:%d:%d", path, line, col)
		}
		return nil, control.Usage("%s: %s.", place, strings.TrimPrefix(err.Error(), "toml: "))
	}
	c, mistakes := settings{}, []string{}
	for _, e := range set.Errors {
		if why := c.take(e.Key(), values); why != "" {
			line, col := e.Position()
			mistakes = append(mistakes, fmt.Sprintf("%s:%d:%d: %s", path, line, col, why))
		}
	}
	switch {
	case len(mistakes) > 0:
		e := control.Usage("%s.", mistakes[0])
		e.Facts = mistakes[1:]
		return nil, e
	case c["port"] != "" && c["listen"] != "":
		return nil, control.Usage("%s: port and listen exclude each other.", path)
	case c["alerts.mail"] != "" && c["alerts.server"] == "":
		return nil, control.Usage("%s: alerts.mail needs alerts.server: smtp://USER:PASSWORD@HOST:587.", path)
	case c["port"] != "":
		c["listen"] = ":" + c["port"]
		delete(c, "port")
	}
	return c, nil
}

// take sets what values has at a path of keys, or says why not.
func (c settings) take(path toml.Key, values map[string]any) string {
	key, value := strings.Join(path, "."), any(values)
	for _, name := range path {
		table, _ := value.(map[string]any)
		value = table[name]
	}
	if _, ok := settable[key]; !ok && (len(path) != 2 || path[0] != "pools") {
		return fmt.Sprintf("unknown key %q", key)
	}
	switch value.(type) {
	case string, int64:
	default:
		return key + " is neither a text nor a number"
	}
	if value == "" && path[0] == "alerts" { // as if it was not there
		return ""
	}
	if err := c.set(key, fmt.Sprint(value)); err != nil {
		return key + " " + err.Error()
	}
	return ""
}

// settings puts the file, the environment and the flags over the defaults.
func (s *session) settings() (settings, error) {
	file, err := readSettings(s.text(flagConfig), s.given(flagConfig))
	if err != nil {
		return nil, err
	}
	return s.over(file)
}

// over puts the environment and the flags over what a file says, and that over the defaults.
func (s *session) over(file settings) (settings, error) {
	host, _ := os.Hostname() // none is no error: the name may come later
	c := settings{
		"name": firstLabel(host), "state": defaultState, "socket": defaultSocket, "listen": fmt.Sprintf(":%d", peers.DefaultPort),
		"discover": "on", "log.level": "info", "log.format": "text",
	}
	maps.Copy(c, file)
	for _, key := range []string{"name", "state", "socket", "listen", "discover"} {
		if !s.given(textFlag(key)) {
			continue
		}
		if err := c.set(key, s.text(textFlag(key))); err != nil {
			e := control.Usage("--%s %v.", key, err)
			if variable := "BTRMESH_" + strings.ToUpper(key); os.Getenv(variable) == s.text(textFlag(key)) {
				e = e.Fact("it is set by %s", variable)
			}
			return nil, e
		}
	}
	return c, s.overridePools(c)
}

// firstLabel is empty for what every host is called until it is told its name,
// perhaps by a network that comes later.
func firstLabel(host string) string {
	name, _, _ := strings.Cut(strings.ToLower(host), ".")
	if name == "localhost" || name == "(none)" {
		return ""
	}
	return name
}

// poolsVariable holds NAME=PATH,NAME=PATH; unlike a flag's values it is split.
const poolsVariable = "BTRMESH_POOLS"

// overridePools puts pools of the flags, or else of the environment, in place
// of the file's.
func (s *session) overridePools(c settings) error {
	given := s.many(flagPools)
	if text, ok := os.LookupEnv(poolsVariable); ok && len(given) == 0 {
		given = strings.Split(text, ",")
	}
	if len(given) == 0 {
		return nil
	}
	maps.DeleteFunc(c, func(key, _ string) bool { return strings.HasPrefix(key, "pools.") })
	for _, pair := range given {
		name, path, ok := strings.Cut(pair, "=")
		if !ok || name == "" || path == "" {
			return control.Usage("cannot read --pool %q.", pair).Fact("give NAME=PATH, such as tank=/mnt2/tank")
		}
		if before := c["pools."+name]; before != "" {
			return control.Usage("pool %s is both %s and %s.", name, before, path)
		}
		c["pools."+name] = path
	}
	return nil
}

func (c settings) pools() []pools.Place {
	var list []pools.Place
	for _, key := range slices.Sorted(maps.Keys(c)) {
		if name, ok := strings.CutPrefix(key, "pools."); ok {
			list = append(list, pools.Place{Name: name, Path: c[key]})
		}
	}
	return list
}

func (c settings) alerts() alert.Config {
	quiet, _ := plan.ParseWindow(c["alerts.quiet"]) // it was checked when it was set
	return alert.Config{
		Command: c["alerts.command"], Webhook: c["alerts.webhook"], Mail: c["alerts.mail"], Server: c["alerts.server"],
		Heartbeat: c["alerts.heartbeat"], Quiet: quiet,
	}
}

// warnOfStrays names the environment variables that are called like settings, and are none that
// the command knows. They may be a mistake of typing, or somebody else's: container managers
// make variables of a service's name.
func (s *session) warnOfStrays(log *slog.Logger) {
	known := []string{poolsVariable}
	for _, f := range s.line.Command.Flags {
		if f, ok := f.(cli.DocGenerationFlag); ok {
			known = append(known, f.GetEnvVars()...)
		}
	}
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "BTRMESH_") && !slices.Contains(known, name) {
			why := name + " is no setting."
			if near := control.Nearest(name, known); near != "" {
				why += " Did you mean " + near + "?"
			}
			log.Warn("environment variable ignored", "why", why)
		}
	}
}
