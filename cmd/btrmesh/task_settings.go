package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/say"
	"btrmesh/state/task"
)

// settingFlags returns a flag for each input of a task setting.
func settingFlags() []cli.Flag {
	var flags []cli.Flag
	for _, in := range setting.Inputs() {
		switch in.Form {
		case setting.Value:
			flags = append(flags, textFlag(in.Name).define(in.Usage()))
		case setting.List:
			list := listFlag(in.Name).define(in.Usage())
			list.KeepSpace = true
			flags = append(flags, list)
		case setting.Switch:
			flags = append(flags, boolFlag(in.Name).define(in.Usage()))
		}
	}
	remove := flagRemoveIgnore.define("remove `PATTERN` from those of --ignore (repeatable)")
	remove.KeepSpace = true
	return append(flags, flagIgnoreFrom.define("add the patterns in `FILE`, one per line, to --ignore"), remove)
}

// readSettingFlags parses the settingFlags that were given.
func readSettingFlags(c *cli.Context) (task.Patch, error) {
	var patch task.Patch
	for _, field := range setting.Inputs() {
		if !c.IsSet(field.Name) || field.Name == setting.Ignore.Name {
			continue
		}
		if err := field.Read(&patch, "--"+field.Name, c.String(field.Name)); err != nil {
			return patch, err
		}
	}
	if !c.IsSet(flagIgnore.name()) && !c.IsSet(flagRemoveIgnore.name()) {
		return patch, nil
	}
	err := setting.EditIgnore(&patch, c.StringSlice(flagIgnore.name()), c.StringSlice(flagRemoveIgnore.name()))
	return patch, err
}

func checkSettingFlags(c *cli.Context) error {
	if err := loadIgnoreFiles(c); err != nil {
		return err
	}
	_, err := readSettingFlags(c)
	return err
}

// settingsPatch returns the settings of a command that checkSettingFlags has accepted.
func (s *session) settingsPatch() task.Patch {
	patch, _ := readSettingFlags(s.line)
	return patch
}

func checkTaskAdd(c *cli.Context) error {
	var required []namedFlag
	if !flagLocalOnly.value(c) {
		required = append(required, flagTo)
	}
	if !c.IsSet("at") && !c.IsSet("schedule") {
		required = append(required, flagEvery)
	}
	return cmp.Or(checkRequired(c, required...), checkSettingFlags(c))
}

func runTaskAdd(s *session) error {
	patch := s.settingsPatch()
	req := control.AddTask{
		Share: s.arg(0), To: s.text(flagTo), Pool: s.text(flagPool), Name: s.text(flagName), Dry: s.dry,
		TaskSettings: patch.Apply(task.Settings{}), NoVerify: patch.DisablesVerify(), LocalOnly: s.has(flagLocalOnly),
	}
	if !s.has(flagRecursive) {
		req.Recursive = new(false)
	}
	return ask(s, control.RouteTaskAdd, req, s.addedLines)
}

func addedOrResumed(resumed bool) string {
	if resumed {
		return "resumed"
	}
	return "added"
}

func (s *session) addedLines(c control.TaskChange) []string {
	t, first := *c.Task, "Its first run starts now."
	if t.Window != "" && t.OutsideBytesPerSecond == 0 {
		first = "Its first run starts in its window, " + t.Window + "."
	}
	lines := []string{
		fmt.Sprintf("✓ task %s %s: %s → %s %s. %s",
			t.Name, addedOrResumed(c.Resumed), t.Share, s.place(say.Destination(t)), say.Schedule(t.TaskSettings), first),
	}
	verb := "copies"
	switch {
	case t.Relay:
		verb = "relays"
	case t.LocalOnly:
		verb = "takes snapshots of"
	}
	for _, part := range c.Nested {
		lines = append(lines, fmt.Sprintf("  Task %s %s the nested subvolume %s.", part.Name, verb, part.Share))
	}
	if c.Base != "" {
		lines = append(lines, fmt.Sprintf("  It sends the changes made since %s, which %s has from another tool.", c.Base, t.Target))
	}
	if t.Replica != "" && !strings.HasPrefix(t.Replica, t.Share+"@") {
		lines = append(lines, fmt.Sprintf("  On %s its replica is called %s because the default name is taken.", t.Target, t.Replica))
	}
	lines = append(lines, factLines(say.IgnoredFiles(c.Ignored, s.Units.Size))...)
	lines = append(lines, each(phrase.Strings(c.Warnings), func(w string) string { return "  warning: " + w })...)
	return append(lines, "  "+hint.TaskRun.For(t.Name).Switch("--wait").Intro("follow it").String())
}

func runTaskEdit(s *session) error {
	patch := s.settingsPatch()
	if patch == (task.Patch{}) {
		flags := each(setting.Inputs(), func(f setting.Input) string { return "--" + f.Name })
		return withUsage(s.line, problem.Usage("nothing to change: give %s.", enumerate(flags, "or")))
	}
	set, err := json.Marshal(patch)
	if err != nil {
		return err
	}
	req := func(dry control.Dry) control.EditTask { return control.EditTask{Task: s.arg(0), Set: set, Dry: dry} }
	if !s.interactive() { // scripts have never needed --yes
		return ask(s, control.RouteTaskEdit, req(s.dry), s.editedLines)
	}
	return askConfirmed(s, control.RouteTaskEdit, req, func(c control.TaskChange) error {
		pruning := c.History.Pruning()
		if !pruning.MayDelete() {
			return nil
		}
		return s.confirm("task", c.Task.Name, append([]string{say.Pruning(*pruning)}, factLines(s.EditedHistory(c.History))...)...)
	}, s.editedLines)
}

func (s *session) editedLines(c control.TaskChange) []string {
	if c.Unchanged {
		return []string{c.Task.Name + " already has these settings; nothing changed."}
	}
	parts := each(c.Changes, func(f control.Fact) string { return f.Name + " " + f.Text.String() })
	lines := []string{"✓ " + withFollowers(c) + ": " + strings.Join(parts, "; ") + "."}
	if say.ConcernsHistory(c.History) {
		lines = append(lines, factLines(s.EditedHistory(c.History))...)
	}
	lines = append(lines, factLines(say.IgnoredFiles(c.Ignored, s.Units.Size))...)
	if c.Run > 0 {
		lines = append(lines, fmt.Sprintf(
			"  Run %d is active. Limit and window apply immediately, other settings from the next run.", c.Run))
	}
	return lines
}
