package main

import (
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/mesh/control"
)

// lineKey is the context key of the command line as typed, before reorder changes it.
type lineKey struct{}

// lineOf returns the command line as typed.
func lineOf(c *cli.Context) []string {
	line, _ := c.Context.Value(lineKey{}).([]string)
	return line
}

// newApp returns the command tree for one line. It is cured of what
// urfave/cli v2 does by itself: exit, print help to stdout, take `help` and `h`
// for commands, split values at commas.
func newApp() *cli.App {
	return &cli.App{
		Flags:                     []cli.Flag{cli.HelpFlag},
		Name:                      "btrmesh",
		HelpName:                  "btrmesh",
		Usage:                     appSummary,
		Commands:                  commands(),
		Action:                    needsCommand,
		OnUsageError:              usage,
		ExitErrHandler:            func(*cli.Context, error) {},
		HideHelpCommand:           true,
		HideVersion:               true,
		EnableBashCompletion:      true,
		DisableSliceFlagSeparator: true,
		Compiled:                  time.Unix(0, 1), // else the library reads the binary's
	}
}

// commands are in the order of the help.
func commands() []*cli.Command {
	tree := []*cli.Command{
		daemonCommand(),
		initCommand(),
		demoCommand(),
		statusCommand().command(),
		group("cluster", statusCommand()),
		doctorCommand(),
		pingCommand(),
		serviceCommand(),
		webCommand(),
		pairCommand(),
		applianceCommand(),
		poolCommand(),
		shareCommand(),
		taskCommand(),
		receiveCommand(),
		replicaCommand(),
		historyCommand(),
		eventsCommand(),
		alertCommand(),
		metricsCommand(),
		stateCommand(),
		generateCommand(),
		debugCommand(),
		versionCommand(),
		helpCommand(),
	}
	attachHelp(rootTopic(tree))
	return tree
}

// group returns a command that only holds leaves.
func group(name string, leaves ...leaf) *cli.Command {
	var children []*cli.Command
	for _, l := range leaves {
		children = append(children, l.command())
	}
	return &cli.Command{
		Name:            name,
		Subcommands:     children,
		Action:          needsCommand,
		OnUsageError:    usage,
		HideHelpCommand: true,
	}
}

// leaf describes a command that does something.
type leaf struct {
	name  string
	args  []string // names of its arguments; the last may be "[OPTIONAL]"
	flags []cli.Flag
	needs []namedFlag // flags that must be given
	dry   bool        // it has --dry-run
	slow  bool        // the daemon asks other appliances before it answers
	local bool        // it works without a running daemon
	run   func(*session) error
}

// command returns the leaf as the library takes it, with the common flags.
func (l leaf) command() *cli.Command {
	flags := l.flags
	if l.dry {
		flags = append(flags, flagDryRun.define("show what would be done without changing anything", "n"))
	}
	var aliases []string
	if l.name == "list" {
		aliases = []string{"ls"}
	}
	return &cli.Command{
		Name:            l.name,
		Aliases:         aliases,
		UsageText:       strings.Join(slices.Concat(l.args, l.markRequired()), " "),
		ArgsUsage:       strings.Join(l.args, " "),
		Flags:           append(flags, commonFlags()...),
		OnUsageError:    usage,
		HideHelpCommand: true,
		Before:          l.checkArgs,
		Action:          l.action,
		BashComplete:    l.complete,
	}
}

// markRequired marks the required flags in their help and returns their syntax, such as "--pool POOL".
func (l leaf) markRequired() []string {
	var syntax []string
	for _, required := range l.needs {
		for _, f := range l.flags {
			if f, ok := f.(*cli.StringFlag); ok && f.Name == required.name() {
				f.Usage += " (required)"
				syntax = append(syntax, "--"+f.Name+" "+placeholder(f.Usage))
			}
		}
	}
	return syntax
}

// action runs the command with a context that Ctrl-C cancels.
func (l leaf) action(c *cli.Context) error {
	s, stop, err := newSession(c, l)
	if err != nil {
		return err
	}
	defer stop()
	return l.run(s)
}

// checkArgs refuses a line with too few or too many arguments, or without a flag that it needs.
func (l leaf) checkArgs(c *cli.Context) error {
	least := len(l.args)
	for least > 0 && l.args[least-1][0] == '[' {
		least--
	}
	given := c.Args().Slice()
	switch {
	case len(given) < least:
		return withUsage(c, control.Usage("%s needs %s.", groupName(c), l.args[len(given)]))
	case len(given) > len(l.args):
		return withUsage(c, control.Usage("%s does not take %q.", groupName(c), given[len(l.args)]))
	}
	for i, arg := range given {
		if arg == "" {
			return control.Usage("%s of %s is empty.", l.args[i], groupName(c))
		}
	}
	return checkNeeds(c, l.needs...)
}

// checkNeeds returns a usage error that names all flags that are missing.
func checkNeeds(c *cli.Context, flags ...namedFlag) error {
	var missing []string
	for _, flag := range flags {
		if c.String(flag.name()) == "" {
			missing = append(missing, "--"+flag.name())
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return withUsage(c, control.Usage("%s needs %s.", groupName(c), enumerate(missing, "and")))
}

// The defaults of where things are.
const (
	defaultSocket = "/run/btrmesh/btrmesh.sock"
	defaultState  = "/var/lib/btrmesh"
	defaultConfig = "/etc/btrmesh/config.toml"
)

// How long a command waits for the daemon, unless told: when it answers by
// itself, and when it asks other appliances first.
const (
	defaultTimeout = 10 * time.Second
	slowTimeout    = 60 * time.Second
)

// commonFlags returns the flags that every leaf has, made afresh.
func commonFlags() []cli.Flag {
	return []cli.Flag{
		flagJSON.define("print JSON"),
		withEnv("BTRMESH_SOCKET", withDefault(defaultSocket, flagSocket.define("`PATH` of the daemon's control socket"))),
		withEnv("BTRMESH_TIMEOUT", flagTimeout.define("wait at most `DURATION` for the daemon (default: 10s, or 60s for slow commands)")),
		flagNoColor.define("print without colours"),
		flagNoHeader.define("print lists without their header"),
		flagUnits.define("print sizes in `iec|si|bytes` (default: iec)"),
		flagUTC.define("print times in UTC"),
		flagQuiet.define("print results only", "q"),
		flagYes.define("skip confirmation prompts", "y"),
	}
}

// withUsage adds the form of the current command to an error about the line.
func withUsage(c *cli.Context, e *control.Error) *control.Error {
	form := strings.TrimSpace(c.Command.HelpName + " " + c.Command.ArgsUsage)
	return e.Fact("usage: %s [FLAGS]", form).Hint(c.Command.HelpName + " --help")
}
