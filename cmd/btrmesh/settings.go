package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/cmd/btrmesh/internal/conf"
	"btrmesh/internal/fail"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/pools"
)

// poolsVariable holds NAME=PATH,NAME=PATH. Unlike --pool, it is split at commas.
const poolsVariable = "BTRMESH_POOLS"

// readSettings reads a configuration file. A missing file is an error only if it is required.
func readSettings(path string, required bool) (conf.Config, error) {
	c, err := conf.Load(path)
	if err == nil || errors.Is(err, fs.ErrNotExist) && !required {
		return c, nil
	}
	if invalid, ok := errors.AsType[*conf.InvalidError](err); ok {
		e := problem.Usage("%s.", invalid.Problems[0])
		e.Facts = phrase.Each(invalid.Problems[1:])
		return c, e
	}
	return c, fail.Unreadable(problem.Usage("cannot read the configuration: %v.", err), err)
}

// settings returns the effective configuration. Flags override the environment, which overrides the file.
func (s *session) settings() (conf.Config, error) {
	file, err := readSettings(s.text(flagConfig), s.given(flagConfig))
	if err != nil {
		return file, err
	}
	return s.override(file)
}

// override applies flags and environment variables to c and fills in the defaults. An empty flag or
// variable selects the default, even if the file has a value.
func (s *session) override(c conf.Config) (conf.Config, error) {
	for flag, field := range map[textFlag]*string{flagState: &c.State, flagSocket: &c.Socket} {
		if s.given(flag) {
			*field = s.text(flag)
		}
	}
	err := cmp.Or(s.applyFlag(flagName, c.SetName), s.applyFlag(flagListen, c.SetListen),
		s.applyFlag(flagDiscover, c.SetDiscover), s.overridePools(&c))
	if err != nil {
		return conf.Config{}, err
	}
	host, _ := os.Hostname() // the daemon can start without a name
	c.Name = cmp.Or(c.Name, firstLabel(host))
	c.State = cmp.Or(c.State, defaultState)
	c.Socket = cmp.Or(c.Socket, defaultSocket)
	c.Listen = cmp.Or(c.Listen, fmt.Sprintf(":%d", cmp.Or(c.Port, peers.DefaultPort)))
	c.Port = 0 // now part of Listen
	return c, nil
}

// applyFlag passes the value of a flag to set, if the flag or its environment variable was given.
func (s *session) applyFlag(flag textFlag, set func(string) error) error {
	if !s.given(flag) {
		return nil
	}
	err := set(s.text(flag))
	if err == nil {
		return nil
	}
	e := problem.Usage("--%s %v.", flag, err)
	if variable := "BTRMESH_" + strings.ToUpper(flag.name()); os.Getenv(variable) == s.text(flag) {
		return e.Fact("it is set by %s", variable)
	}
	return e
}

// firstLabel returns the first label of a host name, or "" for the placeholder of an unnamed host.
func firstLabel(host string) string {
	name, _, _ := strings.Cut(strings.ToLower(host), ".")
	if name == "localhost" || name == "(none)" {
		return ""
	}
	return name
}

// overridePools replaces the pools of c with those of --pool or, failing that, of the environment.
func (s *session) overridePools(c *conf.Config) error {
	given := s.many(flagPools)
	if text := os.Getenv(poolsVariable); text != "" && len(given) == 0 {
		given = strings.Split(text, ",")
	}
	if len(given) == 0 {
		return nil
	}
	c.Pools = map[string]string{}
	var warnings []string
	for _, pair := range given {
		name, path, ok := strings.Cut(pair, "=")
		if !ok || name == "" || path == "" {
			return problem.Usage("cannot read --pool %q.", pair).Fact("give NAME=PATH, such as tank=/mnt2/tank")
		}
		if before, ok := c.Pools[name]; ok && before != path {
			warnings = append(warnings, fmt.Sprintf("warning: pool %s is both %s and %s; using the latter.", name, before, path))
		}
		c.Pools[name] = path
	}
	if len(warnings) == 0 {
		return nil
	}
	return s.note(warnings...)
}

// poolPlaces returns the configured pools, sorted by name.
func poolPlaces(c conf.Config) []pools.Place {
	var list []pools.Place
	for _, name := range slices.Sorted(maps.Keys(c.Pools)) {
		list = append(list, pools.Place{Name: name, Path: c.Pools[name]})
	}
	return list
}

// warnUnknownEnv logs unknown BTRMESH_* variables. They are not errors, because container managers derive
// such variables from the name of a service.
func (s *session) warnUnknownEnv(log *slog.Logger) {
	known := []string{poolsVariable, container.Variable}
	for _, f := range s.line.Command.Flags {
		if f, ok := f.(cli.DocGenerationFlag); ok {
			known = append(known, f.GetEnvVars()...)
		}
	}
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "BTRMESH_") && !slices.Contains(known, name) {
			why := name + " is not a known setting."
			if near := problem.Nearest(name, known); near != "" {
				why += " Did you mean " + near + "?"
			}
			log.Warn("environment variable ignored", "why", why)
		}
	}
}
