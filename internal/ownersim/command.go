package ownersim

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"slices"
	"strings"
	"time"

	"btrmesh/mesh/control"
)

// commandTimeout only catches commands that hang.
const commandTimeout = 10 * time.Minute

// command is a parsed btrmesh command line. Operations and pasted hints both
// become commands, so the same checks apply to them.
type command struct {
	verb            string // such as "task add"
	object, operand string // the positional arguments

	as, to, pool, snapshot    string
	full, release, deep, lost bool
	settings                  control.TaskSettings
	grant                     grant
}

func parse(words []string) (c command, err error) {
	var positional [4]string
	for i := 0; len(words) > 0 && i < len(positional) && !strings.HasPrefix(words[0], "--"); i++ {
		positional[i], words = words[0], words[1:]
	}
	c.verb, c.object, c.operand = positional[0]+" "+positional[1], positional[2], positional[3]
	if positional[0] == "ping" || positional[0] == "status" || positional[0] == "history" {
		c.verb, c.object, c.operand = positional[0], positional[1], positional[2]
	}
	flags := flag.NewFlagSet(c.verb, flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	for name, value := range map[string]*string{
		"as": &c.as, "to": &c.to, "pool": &c.pool, "snapshot": &c.snapshot, "keep-target": &c.settings.KeepTarget,
		"on": new(string), "task": new(string),
	} {
		flags.StringVar(value, name, "", "")
	}
	for name, value := range map[string]*bool{
		"full": &c.full, "release": &c.release, "deep": &c.deep, "lost": &c.lost, "wait": new(bool), "all": new(bool),
	} {
		flags.BoolVar(value, name, false, "")
	}
	for name, value := range map[string]*int64{
		"every": &c.settings.EverySeconds, "keep-source": &c.settings.KeepSource, "bwlimit": &c.settings.LimitBytesPerSecond,
		"quota": &c.grant.quotaBytes, "min-keep": &c.grant.minKeepSeconds,
	} {
		flags.Int64Var(value, name, 0, "")
	}
	err = flags.Parse(words)
	if err == nil && (flags.NArg() > 0 || (c.operand != "" && c.verb != "pool allow")) {
		err = errors.New("too many arguments")
	}
	return c, err
}

// run executes a command on an appliance and checks its effect.
func (s *sim) run(n *node, words ...string) error { return s.runFor(commandTimeout, n, words...) }

// runFor is like run, but interrupts the command after the given time.
func (s *sim) runFor(limit time.Duration, n *node, words ...string) error {
	s.note(n, "%q", words)
	c, err := parse(words)
	s.must(err)
	ctx, cancel := context.WithTimeout(s.t.Context(), limit)
	defer cancel()
	err = s.execute(ctx, n, c)
	if err != nil {
		s.note(n, "  failed: %v", err)
	}
	if refused, ok := errors.AsType[*control.Error](err); ok {
		s.refusal = &refusal{n, words, refused}
	} else if limit == commandTimeout {
		s.must(err)
	}
	return err
}

func (s *sim) execute(ctx context.Context, n *node, c command) error {
	switch c.verb {
	case "task add":
		req := control.AddTask{Share: c.object, To: c.to, Pool: c.pool, TaskSettings: c.settings}
		change, err := call(ctx, n, control.RouteTaskAdd, "", req)
		if err == nil {
			n.set(change.Task.Name, c.settings, change.Task.TaskSettings)
		}
		return err
	case "task edit":
		return s.execEdit(ctx, n, c)
	case "task run":
		if c.full {
			s.sentInFull[n.task(c.object).Replica] = true
		}
		return errorOf(call(ctx, n, control.RouteTaskRun, c.object, control.RunTask{Full: c.full}))
	case "task cancel":
		return errorOf(call(ctx, n, control.RouteTaskCancel, c.object, control.CancelTask{}))
	case "task enable":
		return errorOf(call(ctx, n, control.RouteTaskEnable, c.object, control.TaskRequest{}))
	case "task disable":
		return s.execDisable(ctx, n, c)
	case "task handover":
		return errorOf(call(ctx, n, control.RouteTaskHandOver, c.object, control.TaskRequest{}))
	case "task takeback":
		return errorOf(call(ctx, n, control.RouteTaskTakeBack, c.object, control.TaskRequest{}))
	case "task show", "task history":
		return errorOf(call(ctx, n, control.RouteTask, c.object, control.TaskRequest{}))
	case "task conflicts":
		return errorOf(call(ctx, n, control.RouteConflicts, c.object, control.TaskRequest{}))
	case "task restore":
		return s.execRestoreTask(ctx, n, c)
	case "replica restore", "replica promote":
		return s.execRestoreReplica(ctx, n, c)
	case "replica reverse":
		return s.execReverse(ctx, n, c)
	case "replica verify":
		return s.execVerify(ctx, n, c)
	case "replica repair":
		return s.execRepair(ctx, n, c)
	case "replica delete":
		return s.execDelete(ctx, n, c)
	case "pool allow":
		old := n.grants[c.operand]
		n.grants[c.operand] = grant{cmp.Or(c.grant.quotaBytes, old.quotaBytes), cmp.Or(c.grant.minKeepSeconds, old.minKeepSeconds)}
		req := control.AllowPool{Appliance: c.operand, QuotaBytes: c.grant.quotaBytes, MinKeepSeconds: c.grant.minKeepSeconds}
		return errorOf(call(ctx, n, control.RoutePoolAllow, c.object, req))
	case "pool adopt":
		return errorOf(call(ctx, n, control.RoutePoolAdopt, c.object, control.AdoptPool{}))
	case "service on", "service off":
		n.serviceOff = c.verb == "service off"
		return errorOf(call(ctx, n, control.RouteService, "", control.SetService{On: !n.serviceOff}))
	case "appliance remove":
		return errorOf(call(ctx, n, control.RouteApplianceRemove, c.object, control.RemoveAppliance{Lost: c.lost}))
	}
	if !c.readOnly() {
		s.fail("the simulation does not know the command %q", c.verb)
	}
	return nil
}

// readOnly reports whether c only displays something.
func (c command) readOnly() bool {
	action, _ := last(strings.Fields(c.verb))
	return slices.Contains([]string{"list", "show", "history", "conflicts", "snapshots", "status", "ping"}, action)
}

// set records the options that the owner gave. The others keep their values, or
// take the defaults if the task is new.
func (n *node) set(task string, given, defaults control.TaskSettings) {
	want := cmp.Or(n.settings[task], defaults)
	want.EverySeconds = cmp.Or(given.EverySeconds, want.EverySeconds)
	want.KeepSource = cmp.Or(given.KeepSource, want.KeepSource)
	want.KeepTarget = cmp.Or(given.KeepTarget, want.KeepTarget)
	want.LimitBytesPerSecond = cmp.Or(given.LimitBytesPerSecond, want.LimitBytesPerSecond)
	n.settings[task] = want
}

func (s *sim) execEdit(ctx context.Context, n *node, c command) error {
	patch, err := json.Marshal(struct {
		control.TaskSettings
		EverySeconds int64 `json:"every_seconds,omitempty"`
	}{c.settings, c.settings.EverySeconds})
	s.must(err)
	if _, err = call(ctx, n, control.RouteTaskEdit, c.object, control.EditTask{Set: patch}); err == nil {
		n.set(c.object, c.settings, n.task(c.object).TaskSettings) // the defaults matter if a policy made the task
	}
	return err
}

// execReverse expects the new task to inherit the settings of the one that it reverses.
func (s *sim) execReverse(ctx context.Context, n *node, c command) error {
	done, err := call(ctx, n, control.RouteReplicaReverse, c.object, control.ReverseReplica{EverySeconds: c.settings.EverySeconds})
	if err != nil {
		return err
	}
	source := s.node(done.Task.Target)
	writer, _ := last(filter(source.tasks, func(t control.Task) bool { return t.Replica == c.object && t.Target == n.Name() }))
	n.set(done.Task.Name, c.settings, cmp.Or(source.settings[writer.Name], writer.TaskSettings))
	return nil
}

func (s *sim) execDisable(ctx context.Context, n *node, c command) error {
	_, dryErr := call(ctx, n, control.RouteTaskDisable, c.object, control.DisableTask{Release: c.release, Dry: dryRun})
	s.observe()
	if dryErr == nil && c.release {
		s.releasing = c.object
	}
	_, err := call(ctx, n, control.RouteTaskDisable, c.object, control.DisableTask{Release: c.release})
	s.observe()
	s.releasing = ""
	return err
}

var dryRun = control.Dry{DryRun: true}

// execDelete expects both the dry run and the deletion to announce the loss of a last copy.
func (s *sim) execDelete(ctx context.Context, n *node, c command) error {
	plan, err := call(ctx, n, control.RouteReplicaDelete, c.object, control.DeleteReplica{Dry: dryRun})
	if err != nil {
		return err
	}
	s.observe()
	doomed := s.disks.replica(n, c.object)
	done, err := call(ctx, n, control.RouteReplicaDelete, c.object, control.DeleteReplica{})
	if err != nil {
		return err
	}
	for _, v := range doomed {
		s.checkUnpinned(v)
		s.condemned[v.UUID] = true
	}
	s.observe()
	announced := plan.LastCopy && done.LastCopy
	for _, v := range doomed {
		if v.good() && !s.survives(v.family) && !announced {
			s.fail("the last copy was deleted without notice: %s", v)
		}
	}
	return nil
}

// execVerify expects a deep verification to find damage exactly if the disk has it.
func (s *sim) execVerify(ctx context.Context, n *node, c command) error {
	head, exists := last(s.disks.replica(n, c.object))
	err := outcome(call(ctx, n, control.RouteReplicaVerify, c.object, control.VerifyReplica{Deep: c.deep}))
	damaged := hasCode(err, control.CodeReplicaDamaged)
	if s.observe() || !exists {
		return err // it may have examined a newer snapshot
	}
	if (damaged && head.good()) || (err == nil && c.deep && !head.good()) {
		s.fail("the verification is wrong about %s: %v", head, err)
	}
	if err == nil && c.deep {
		s.suspect[head.UUID] = false
	}
	if damaged && head.ReadOnly {
		s.knownBad[head.UUID] = true
		for _, v := range s.disks.replica(n, c.object) {
			s.suspect[v.UUID] = true
		}
	}
	return err
}

// execRepair expects a successful repair to leave a good newest snapshot.
func (s *sim) execRepair(ctx context.Context, n *node, c command) error {
	before := s.disks.replica(n, c.object)
	if head, ok := last(before); ok && head.corrupt {
		for _, v := range before {
			s.suspect[v.UUID] = true
		}
	}
	err := outcome(call(ctx, n, control.RouteReplicaRepair, c.object, control.RepairReplica{}))
	s.observe()
	if head, ok := last(s.disks.replica(n, c.object)); ok && err == nil {
		if !head.good() {
			s.fail("the repair left %s", head)
		}
		s.Tally.add("checked: repaired replica")
		s.suspect[head.UUID] = false
	}
	return err
}

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[*control.Error](err)
	return ok && e.Code == code
}

func (s *sim) execRestoreTask(ctx context.Context, n *node, c command) error {
	received, held := s.replicaOf(n.task(c.object)), s.disks.heldBy(n, c.object)
	if c.snapshot == "" { // the default is the newest snapshot that reached the target
		held = filter(held, func(v volume) bool { return s.delivered[v.Origin()] })
	}
	candidates := slices.Concat(named(received, c.snapshot), named(held, c.snapshot))
	return s.restore(n, c.as, candidates, func() error {
		return outcome(call(ctx, n, control.RouteTaskRestore, c.object, control.RestoreTask{As: c.as, Snapshot: c.snapshot}))
	})
}

func (s *sim) execRestoreReplica(ctx context.Context, n *node, c command) error {
	candidates := named(s.disks.replica(n, c.object), c.snapshot)
	name := cmp.Or(c.as, c.object[:max(0, strings.LastIndex(c.object, "@"))])
	promote := c.verb == "replica promote"
	var done control.RestoredShare
	err := s.restore(n, name, candidates, func() (err error) {
		if promote {
			done, err = call(ctx, n, control.RouteReplicaPromote, c.object, control.PromoteReplica{As: c.as})
		} else {
			done, err = call(ctx, n, control.RouteReplicaRestore, c.object, control.RestoreReplica{As: c.as, Snapshot: c.snapshot})
		}
		return err
	})
	if err != nil {
		return err
	}
	if !s.intact(candidates[0]) && done.Warning == "" {
		s.fail("a damaged snapshot was restored without a warning: %s", candidates[0])
	}
	if share, _ := s.disks.share(n, name); promote {
		s.promotions[share.UUID] = candidates[0]
	}
	return nil
}

// named returns the snapshots with the given name, or the newest if it is empty.
func named(snapshots volumes, name string) volumes {
	if name == "" {
		return snapshots[max(0, len(snapshots)-1):]
	}
	return filter(snapshots, func(v volume) bool { return v.snapshotName() == name })
}

// restore expects do either to fail or to create a share from one of the candidates.
func (s *sim) restore(n *node, name string, candidates volumes, do func() error) error {
	_, existed := s.disks.share(n, name)
	n.restores[name] = nil
	for _, v := range candidates {
		n.restores[name] = append(n.restores[name], v.content)
	}
	if err := do(); err != nil {
		return err
	}
	s.observe()
	share, exists := s.disks.share(n, name)
	if existed || !exists {
		s.fail("a restore reported success without creating %q", name)
	}
	s.Tally.add("checked: restored share")
	if share.corrupt { // the owner replaces the file that cannot be read
		s.must(n.Disk().WriteFile(name, payloadFile, share.payload()))
	}
	return nil
}
