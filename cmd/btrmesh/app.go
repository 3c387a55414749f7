package main

import (
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/problem"
)

// lineKey is the context key of the command line as typed, before reorder changes it.
type lineKey struct{}

// lineOf returns the command line as typed.
func lineOf(c *cli.Context) []string {
	line, _ := c.Context.Value(lineKey{}).([]string)
	return line
}

// newApp returns the parser of a command tree. It disables these defaults of urfave/cli v2: exiting the process, printing
// help on errors, treating "help" and "h" as commands at every level, and splitting values at commas.
func newApp(root topic) *cli.App {
	return &cli.App{
		Flags:                     []cli.Flag{cli.HelpFlag},
		Name:                      "btrmesh",
		HelpName:                  "btrmesh",
		Usage:                     appSummary,
		Commands:                  root.Subcommands,
		Action:                    root.Action,
		OnUsageError:              usage,
		ExitErrHandler:            func(*cli.Context, error) {},
		HideHelpCommand:           true,
		HideVersion:               true,
		DisableSliceFlagSeparator: true,
		Compiled:                  time.Unix(0, 1), // keeps the library from calling stat on the binary
	}
}

// commands returns the top-level commands in the order that the help lists them.
func commands() []command {
	return []command{
		pairCommand(),
		protectCommand(),
		vaultCommand(),
		alertCommand(),
		webCommand(),
		statusCommand().command(),
		syncCommand(),
		verifyCommand(),
		snapshotCommand(),
		taskCommand(),
		spaceCommand(),
		doctorCommand(),
		restoreCommand(),
		rollbackCommand(),
		failoverCommand(),
		handoverCommand(),
		failbackCommand(),
		recoverCommand(),

		daemonCommand(),
		initCommand(),
		demoCommand(),
		clusterCommand(),
		ownerCommand(),
		pingCommand(),
		gatewayCommand(),
		guestCommand(),
		serviceCommand(),
		applianceCommand(),
		poolCommand(),
		shareCommand(),
		policyCommand(),
		receiveCommand(),
		replicaCommand(),
		fileCommand(),
		historyCommand(),
		eventsCommand(),
		acknowledgeCommand(),
		noticeCommand(),
		metricsCommand(),
		exportCommand(),
		applyCommand(),
		tidyCommand(),
		purgeCommand(),
		stateCommand(),
		generateCommand(),
		debugCommand(),
		versionCommand(),
		helpCommand(),
	}
}

// command is a node of the command tree: the parser's command, with its help.
type command struct {
	*cli.Command
	doc      commandDoc
	children []command // those of Subcommands
}

// parentOf returns a command that only has subcommands.
func parentOf(name string, help commandDoc, children []command) command {
	var subcommands []*cli.Command
	for _, child := range children {
		subcommands = append(subcommands, child.Command)
	}
	return command{doc: help, children: children, Command: &cli.Command{
		Name:            name,
		Usage:           help.summary,
		Subcommands:     subcommands,
		Action:          needsCommand,
		OnUsageError:    usage,
		HideHelpCommand: true,
	}}
}

// group is parentOf for runnable commands.
func group(name string, help commandDoc, leaves ...leaf) command {
	var children []command
	for _, l := range leaves {
		children = append(children, l.command())
	}
	return parentOf(name, help, children)
}

// leaf describes a runnable command.
type leaf struct {
	name  string
	args  []string // argument names; optional ones are in brackets; the last may end in "..."
	flags []cli.Flag
	needs []namedFlag // flags that must be given
	dry   bool        // it has --dry-run
	slow  bool        // the daemon asks other appliances before it answers
	long  bool        // its duration depends on the amount of data, so it has no default timeout
	local bool        // it works without a running daemon
	from  bool        // it has fromFlags, with which it reads a vault or a disk itself
	reach reach
	check func(*cli.Context) error // validates combinations of flags; may be nil
	run   func(*session) error
	help  commandDoc

	takesSecret bool // errors must not quote its arguments
	// isPublic reports whether every member may read what the command asks for. It then reads session.member. It may be nil.
	isPublic func(*session) bool
}

// command converts l to a node of the tree, and adds the global flags.
func (l leaf) command() command {
	flags := l.flags
	if l.from {
		flags = append(flags, fromFlags()...)
	}
	if l.dry {
		flags = append(flags, flagDryRun.define("show what would be done without changing anything", "n"))
	}
	var aliases []string
	if l.name == "list" {
		aliases = []string{"ls"}
	}
	return command{doc: l.help, Command: &cli.Command{
		Name:            l.name,
		Usage:           l.help.summary,
		Aliases:         aliases,
		UsageText:       strings.Join(slices.Concat(l.args, l.markRequired()), " "),
		ArgsUsage:       strings.Join(l.args, " "),
		Flags:           append(flags, globalFlags()...),
		OnUsageError:    usage,
		HideHelpCommand: true,
		Before:          l.checkArgs,
		Action:          l.action,
	}}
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
	if err := s.warnOnce(slices.Concat(s.idleFlagWarnings(), s.lostValueWarnings())); err != nil {
		return err
	}
	if err := l.runWhereAsked(s); err != nil {
		return err
	}
	return s.warnOnce(s.emptyValueWarnings()) // last, because many commands refuse an empty value
}

func (l leaf) runOnce(s *session) error {
	if l.from {
		return s.runWithFrom(l.run)
	}
	return l.run(s)
}

// isVariadic reports whether the last argument may be repeated, as in SHARE... or [SHARE...].
func (l leaf) isVariadic() bool {
	return len(l.args) > 0 && strings.Contains(l.args[len(l.args)-1], "...")
}

// argName returns the name of argument i, without brackets and dots.
func (l leaf) argName(i int) string {
	return strings.Trim(l.args[min(i, len(l.args)-1)], "[].")
}

// checkArgs rejects missing, extra or empty arguments and missing required flags.
func (l leaf) checkArgs(c *cli.Context) error {
	required := leaf{args: slices.DeleteFunc(slices.Clone(l.args), func(name string) bool { return name[0] == '[' })}
	given := c.Args().Slice()
	switch {
	case len(given) < len(required.args):
		return withUsage(c, problem.Usage("%s needs %s.", commandPath(c), required.argName(len(given))))
	case len(given) > len(l.args) && l.takesSecret:
		return withUsage(c, problem.Usage("%s has too many arguments.", commandPath(c)))
	case len(given) > len(l.args) && !l.isVariadic():
		return withUsage(c, problem.Usage("%s does not take %q.", commandPath(c), given[len(l.args)]))
	}
	for i, arg := range given {
		if arg == "" {
			return problem.Usage("%s of %s is empty.", l.argName(i), commandPath(c))
		}
	}
	if err := checkRequired(c, l.needs...); err != nil || l.check == nil {
		return err
	}
	return l.check(c)
}

// checkRequired returns a usage error that names all flags that are missing.
func checkRequired(c *cli.Context, flags ...namedFlag) error {
	var missing []string
	for _, flag := range flags {
		if c.String(flag.name()) == "" {
			missing = append(missing, "--"+flag.name())
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return withUsage(c, problem.Usage("%s needs %s.", commandPath(c), enumerate(missing, "and")))
}

// Default paths.
const (
	defaultSocket = "/run/btrmesh/btrmesh.sock"
	defaultState  = "/var/lib/btrmesh"
	defaultConfig = "/etc/btrmesh/config.toml"
)

// Defaults of --timeout. slowTimeout applies to commands for which the daemon contacts other appliances.
const (
	defaultTimeout = 10 * time.Second
	slowTimeout    = 60 * time.Second
)

// globalFlags returns new instances of the flags that every command accepts.
func globalFlags() []cli.Flag {
	return []cli.Flag{
		flagJSON.define("print JSON"),
		flagOn.define("run the command on `APPLIANCE`, or on all of yours with \"all\""),
		withEnv("BTRMESH_PASSPHRASE_FILE", flagPassphraseFile.define("read the owner's passphrase from `FILE` instead of the terminal")),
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

// withUsage adds the syntax of the current command to a usage error.
func withUsage(c *cli.Context, e *problem.Error) *problem.Error {
	form := strings.TrimSpace(c.Command.HelpName + " " + c.Command.ArgsUsage)
	return e.Fact("usage: %s [FLAGS]", form).Hint(helpHint(c))
}
