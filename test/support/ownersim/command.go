package ownersim

import (
	"context"
	"errors"
	"flag"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// commandTimeout only catches commands that hang.
const commandTimeout = 10 * time.Minute

// command is a parsed btrmesh command line. Operations and pasted hints both
// become commands, so the same checks apply to them.
type command struct {
	on              *node
	verb            string   // such as "task add"
	object, operand string   // the positional arguments
	more            []string // further shares

	as, to, pool, snapshot, schedule           string
	full, release, deep, lost, all, undo, keep bool
	forGood                                    bool
	recursive, allowMissing, skipDamaged, wait bool
	from, keyFile                              string
	readData                                   bool
	beforeAlarm, resume, yes                   bool
	allMembers                                 bool
	shares, exclude                            []string
	copies, pinSeconds                         int64
	settings                                   control.TaskSettings
	grant                                      grant
}

// oneWordVerbs are the commands without a subcommand.
var oneWordVerbs = []string{"protect", "sync", "restore", "verify", "ping", "status", "history", "doctor", "space", "recover", "apply"}

// shareVerbs are the commands that take any number of shares.
var shareVerbs = []string{"protect", "sync", "rollback", "handover", "failover", "failback", "acknowledge"}

func parse(n *node, words []string) (command, error) {
	verbLength := 2
	if slices.Contains(oneWordVerbs, words[0]) || slices.Contains(shareVerbs, words[0]) {
		verbLength = 1
	}
	c := command{on: n, verb: strings.Join(words[:verbLength], " ")}
	words = words[verbLength:]
	for _, argument := range []*string{&c.object, &c.operand} {
		if len(words) > 0 && !strings.HasPrefix(words[0], "--") {
			*argument = words[0]
			words = words[1:]
		}
	}
	for slices.Contains(shareVerbs, c.verb) && len(words) > 0 && !strings.HasPrefix(words[0], "--") {
		c.more = append(c.more, words[0])
		words = words[1:]
	}
	if c.readOnly() {
		return c, nil // its options have no effect
	}
	flags := c.flags()
	if err := flags.Parse(words); err != nil {
		return c, err
	}
	if flags.NArg() > 0 {
		return c, errors.New("too many arguments")
	}
	return c, nil
}

func (c *command) flags() *flag.FlagSet {
	flags := flag.NewFlagSet(c.verb, flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	for name, value := range map[string]*string{
		"as": &c.as, "to": &c.to, "pool": &c.pool, "snapshot": &c.snapshot, "at": &c.snapshot, "schedule": &c.schedule,
		"keep-target": &c.settings.KeepTarget, "from": &c.from, "key-file": &c.keyFile, "ignore": &c.settings.Ignore,
	} {
		flags.StringVar(value, name, "", "")
	}
	for name, value := range map[string]*bool{
		"full": &c.full, "release": &c.release, "deep": &c.deep, "lost": &c.lost, "all": &c.all, "undo": &c.undo,
		"keep-tasks": &c.keep, "recursive": &c.recursive, "allow-missing": &c.allowMissing, "skip-damaged": &c.skipDamaged,
		"wait": &c.wait, "before-alarm": &c.beforeAlarm, "resume": &c.resume, "yes": &c.yes,
		"all-members": &c.allMembers, "read-data": &c.readData, "for-good": &c.forGood,
	} {
		flags.BoolVar(value, name, false, "")
	}
	for name, value := range map[string]*int64{
		"every": &c.settings.EverySeconds, "keep-source": &c.settings.KeepSource, "bwlimit": &c.settings.LimitBytesPerSecond,
		"quota": &c.grant.quotaBytes, "min-keep": &c.grant.minKeepSeconds, "copies": &c.copies, "for": &c.pinSeconds,
	} {
		flags.Func(name, "", func(text string) (err error) {
			*value, err = parseSeconds(text) // a plain number stays as it is
			return err
		})
	}
	for name, list := range map[string]*[]string{"share": &c.shares, "exclude": &c.exclude} {
		flags.Func(name, "", func(value string) error {
			*list = append(*list, value)
			return nil
		})
	}
	return flags
}

// readOnly reports whether c only displays something.
func (c *command) readOnly() bool {
	action, _ := last(strings.Fields(c.verb))
	return slices.Contains([]string{
		"list", "show", "history", "conflicts", "status", "ping", "doctor", "diff", "space", "versions", "sheet",
	}, action)
}

// run executes a command on an appliance and checks its effect.
func (s *sim) run(n *node, words ...string) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), commandTimeout)
	defer cancel()
	err := s.runIn(ctx, n, words...)
	if _, refused := errors.AsType[*problem.Error](err); !refused {
		s.must(err)
	}
	return err
}

// runIn is like run, but the command may also fail because ctx ends or the daemon dies.
func (s *sim) runIn(ctx context.Context, n *node, words ...string) error {
	s.note(n, "%q", words)
	c, err := parse(n, words)
	s.must(err)
	s.shortened = s.shortened || c.settings.KeepTarget != ""
	s.observe()
	var before copyTable
	checksTable := slices.Contains(tableVerbs, c.verb) && !s.killing
	if checksTable {
		before = s.readTable(n) //nolint:contextcheck // the oracle must outlive a command that is cut short
	}
	err = s.execute(ctx, c)
	if checksTable {
		s.checkOtherSettings(c, before) //nolint:contextcheck // likewise
	}
	if err != nil {
		s.note(n, "  failed: %v", err)
	}
	if refused, ok := errors.AsType[*problem.Error](err); ok {
		s.refusal = &refusal{n, words, refused}
	}
	return err
}

// try runs a command that the daemon may refuse. It returns true, because a refusal is a step too.
func (s *sim) try(n *node, words ...string) bool {
	if s.run(n, words...) != nil {
		s.Tally.add("checked: refused command")
	}
	return true
}

// interrupt kills victim during a command, and starts it again. It returns the error of the command.
func (s *sim) interrupt(victim, n *node, words ...string) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), commandTimeout)
	defer cancel()
	killed := make(chan struct{})
	delay := s.moment()
	var isDying atomic.Bool
	go func() {
		defer close(killed)
		s.sleep(delay)
		isDying.Store(true)
		victim.Kill()
		if victim != n {
			s.sleep(time.Second) // then the owner presses Ctrl-C
		}
		cancel()
	}()
	defer func() { <-killed }() // also if a check ends the test
	s.note(victim, "power off in %s", delay)
	s.killing = true
	err := s.runIn(ctx, n, words...)
	if err == nil && victim == n && isDying.Load() { // a simulated crash discards what the command stored meanwhile
		err = context.Canceled
	}
	s.killing = false
	<-killed
	if err != nil {
		s.Tally.add("checked: killed command")
	}
	s.refusal = nil
	s.observe()
	s.start(victim)
	return err
}

// moment returns a time within which a small command may or may not finish.
func (s *sim) moment() time.Duration {
	return time.Millisecond << s.random.IntN(7)
}

func (s *sim) execute(ctx context.Context, c command) error {
	group, _, _ := strings.Cut(c.verb, " ")
	switch {
	case c.verb == "task show", c.verb == "task history":
		return errorOf(call(ctx, c.on, control.RouteTask, c.object, control.TaskRequest{}))
	case c.verb == "task conflicts":
		return errorOf(call(ctx, c.on, control.RouteConflicts, c.object, control.TaskRequest{}))
	case c.verb == "snapshot list":
		return errorOf(call(ctx, c.on, onShare(control.RouteSnapshots), c.object, control.ListSnapshots{}))
	case c.readOnly():
		return nil
	case c.verb == "protect":
		return s.execProtect(ctx, c)
	case c.verb == "sync":
		return s.execSync(ctx, c)
	case c.verb == "restore" && c.as != "":
		return s.execRestoreShare(ctx, c)
	case c.verb == "verify":
		return s.execVerify(ctx, c)
	case c.verb == "handover" && c.undo:
		return s.execUndoHandover(ctx, c)
	case c.verb == "acknowledge" && c.snapshot != "":
		c.operand = c.snapshot
		s.acknowledge(c)
		return errorOf(call(ctx, c.on, control.RouteAcknowledge, "", control.Acknowledge{Shares: []string{c.object}, Snapshot: c.snapshot}))
	case c.verb == "restore":
		return s.execRestore(ctx, c)
	case c.verb == "rollback":
		return s.execRollback(ctx, c)
	case c.verb == "handover":
		return s.execHandOver(ctx, c)
	case c.verb == "failover" && c.undo:
		return s.execUndoFailover(ctx, c)
	case c.verb == "failover", c.verb == "failback":
		return s.execTakeOver(ctx, c)
	case c.verb == "acknowledge":
		return s.execAcknowledge(ctx, c)
	case group == "task":
		return s.execTask(ctx, c)
	case group == "replica":
		return s.execReplica(ctx, c)
	case group == "snapshot":
		return s.execSnapshot(ctx, c)
	case group == "vault":
		return s.execVault(ctx, c)
	case group == "policy":
		return s.execPolicy(ctx, c)
	default:
		return s.execAppliance(ctx, c)
	}
}

func (s *sim) unknown(c command) error {
	s.fail("the simulation does not know the command %q", c.verb)
	return nil
}
