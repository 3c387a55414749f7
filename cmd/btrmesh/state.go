package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/certs"
	"btrmesh/cmd/btrmesh/internal/conf"
	"btrmesh/internal/durable"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh"
	"btrmesh/mesh/core/control"
)

func initCommand() command {
	return leaf{
		name: "init", flags: nodeFlags(), local: true, run: runInit,
		help: commandDoc{
			summary:  "Create the identity and configuration of this appliance",
			details:  "Running it again changes nothing.",
			examples: []string{"sudo btrmesh init --name nas-a"},
		},
	}.command()
}

// initResult is the JSON output of init.
type initResult struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	State   string `json:"state"`
	Config  string `json:"config"`
	Created bool   `json:"created"`
}

// runInit creates the identity and the configuration file if they are missing.
func runInit(s *session) error {
	path := s.text(flagConfig)
	file, err := readSettings(path, false)
	if err != nil {
		return err
	}
	c, err := s.override(file)
	name := c.Name
	switch {
	case err != nil:
		return err
	case file.Name != "" && file.Name != name:
		return fail.AlreadyConfigured(path, file.Name)
	case certs.CheckName(name) != nil:
		return fail.BadName("an appliance", name, nil, hint.Init.WithBlank("--name", "NAME"))
	}
	identity, created, err := mesh.Init(c.State)
	if err != nil {
		return err
	}
	if _, missing := os.Stat(path); missing != nil || s.given(flagName) && file.Name == "" {
		if err := writeConfigName(path, name); err != nil {
			return fmt.Errorf("init: %w", err)
		}
		created = true
	}
	first := fmt.Sprintf("%s (%s) is already initialised; nothing changed.", name, shortID(identity.ID().String()).text)
	if created {
		first = fmt.Sprintf("✓ %s is initialised. Its ID is %s", name, identity.ID())
	}
	return s.printResult("init", initResult{
		Name: name, ID: identity.ID().String(), State: c.State, Config: path,
		Created: created,
	},
		first, "  state   "+c.State, "  config  "+path, "  "+hint.EnableDaemon.Intro("next").String())
}

// writeConfigName sets the appliance name in the configuration file. A missing file is created from the sample.
func writeConfigName(path, name string) error {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		content, err = assets.ReadFile("assets/config.toml")
	}
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o755)
	}
	if err != nil {
		return err
	}
	content = fmt.Appendf(nil, "name = %q\n\n%s", name, content)
	if c, err := conf.Parse(path, content); err != nil || c.Name != name {
		return problem.Usage("%s sets an empty name. Fill it in or remove that line.", path)
	}
	return durable.WriteFile(path, content, 0o600)
}

func stateCommand() command {
	return group("state",
		commandDoc{summary: "Check, back up and restore the daemon's database"},
		leaf{
			name: "check", slow: true, run: runStateCheck, reach: reachEach,
			help: commandDoc{
				summary:  "Check the database for damage",
				examples: []string{"btrmesh state check"},
			},
		},
		leaf{
			name: "backup",
			args: []string{"[FILE]"}, run: runStateBackup,
			flags: []cli.Flag{flagWithKey.defineTrue("include the private key, which a restore on a new disk needs")},
			help: commandDoc{
				summary: "Back up members, grants, tasks and settings",
				details: "Keep it secret, because anyone who has the key can impersonate this appliance. " +
					"The history is not included. If FILE is -, the backup goes to stdout.",
				examples: []string{"sudo btrmesh state backup nas-a.backup"},
			},
		},
		leaf{
			name: "restore", args: []string{"FILE"}, local: true, run: runStateRestore,
			flags: nodeFlags()[:2], // --config and --state
			help: commandDoc{
				summary:  "Restore a backup into an empty state directory",
				details:  "Run it before you start the daemon.",
				examples: []string{"sudo btrmesh state restore nas-a.backup"},
			},
		})
}

func runStateCheck(s *session) error {
	return ask(s, control.RouteStateCheck, control.None{}, func(c control.StateCheck) []string {
		return []string{fmt.Sprintf("✓ the state is intact: checked %s (%s).", quantity.Count(c.Entries, "value"),
			s.Units.Size(c.Bytes))}
	})
}

// backupResult is the JSON output of state backup.
type backupResult struct {
	File    string `json:"file"`
	Bytes   int    `json:"bytes"`
	WithKey bool   `json:"with_key"`
}

func runStateBackup(s *session) error {
	key := s.has(flagWithKey)
	a, err := call(s, control.RouteStateBackup, control.BackUpState{WithKey: &key})
	if err != nil {
		return err
	}
	file, content := s.arg(0), a.Value.Content
	if file == "-" {
		return s.print(string(content))
	}
	if file == "" {
		file = fmt.Sprintf("btrmesh-%s-%s.backup", a.Appliance, time.Now().Format("20060102"))
	}
	if err := container.CheckPersistent(file); err != nil {
		return fail.NotPersistent("the backup", file, err)
	}
	if err := durable.WriteFile(file, content, 0o600); err != nil {
		return fmt.Errorf("write the backup: %w", err)
	}
	lines := []string{fmt.Sprintf("✓ %s holds members, grants, tasks and settings, %s.", file,
		s.Units.Size(int64(len(content))))}
	if key {
		lines = append(lines, "  Keep it secret: it contains the private key of this appliance.")
	} else {
		lines = append(lines, "  It does not contain the private key, which would let anyone impersonate this appliance.",
			"  To restore on another disk, keep a copy of identity.key, too.")
	}
	return s.printResult("state.backup", backupResult{File: file, Bytes: len(content), WithKey: key}, lines...)
}

// restoreResult is the JSON output of state restore.
type restoreResult struct {
	Name   string `json:"name"`
	ID     string `json:"id"`
	State  string `json:"state"`
	Tasks  int64  `json:"tasks"`
	Grants int64  `json:"grants"`
}

// runStateRestore writes the state directory itself. No daemon may be using it.
func runStateRestore(s *session) error {
	c, err := s.settings()
	if err != nil {
		return err
	}
	b, err := mesh.Restore(c.State, s.arg(0))
	if err != nil {
		return err
	}
	name, id, tasks, grants := b.Appliance.Name, b.Appliance.ID.String(), int64(b.Holds.Tasks), int64(b.Holds.Grants)
	return s.printResult("state.restore", restoreResult{Name: name, ID: id, State: c.State, Tasks: tasks, Grants: grants},
		fmt.Sprintf("✓ the state of %s (%s) is in %s: %s, %s.", name, shortID(id).text, c.State,
			quantity.Count(tasks, "task"), quantity.Count(grants, "grant")),
		"  "+hint.StartDaemon.Intro("next").String())
}
