package ownersim

import (
	"regexp"
	"slices"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
)

// outgrow makes a place of the episode's share too small for its next run. Deleting its history helps only at times.
func (s *sim) outgrow() bool {
	t, ok := s.pickTask()
	if !ok {
		return false
	}
	s.must(s.run(s.at, "sync"))
	s.squeezed = &place{s.node(t.Target), t.TargetPool}
	disk, ok := s.squeezed.disk().(Resizer)
	if !ok {
		s.fail("the disks cannot be resized, although time is virtual")
	}
	space, err := disk.Space()
	s.must(err)
	const slackBytes, usablePercent = 4096, 95
	disk.Resize((space.Total - space.Free + slackBytes) * 100 / usablePercent)
	s.note(s.squeezed.on, "pool %s has room for %d bytes", t.TargetPool, slackBytes)
	file, _ := pick(s, []string{albumFile, albumFile, filmFile})
	s.writeEverywhere(file)
	s.try(s.at, "sync")
	s.refusal = nil
	return true
}

// enlargePlaces ends the shortage that outgrow has caused.
func (s *sim) enlargePlaces() {
	if s.squeezed == nil {
		return
	}
	s.must(s.squeezed.disk().SetFull(false))
	s.squeezed = nil
	s.must(s.run(s.at, "sync"))
}

// failingTasks returns the tasks of the episode's appliance whose place has refused their run as too large.
func (s *sim) failingTasks() []control.Task {
	return filter(s.listTasks(s.at), func(t control.Task) bool { return t.Code == problem.CodeNoSpace })
}

// costlyHint matches a command that deletes or shortens history, with the appliance on which it runs.
var costlyHint = regexp.MustCompile(
	`(?:on ([\w-]+): )?(sudo btrmesh (?:snapshot delete|(?:task|policy) edit \S+ --(?:keep-target|keep-source|when-full)).*)`)

// followRemedy pastes any of the hints that cost history. The runs that failed must then succeed.
func (s *sim) followRemedy() bool {
	defer s.enlargePlaces()
	failing := s.failingTasks()
	type offer struct {
		on   *node
		line string
	}
	var offers []offer
	for _, n := range s.running() {
		for _, w := range filter(s.status(n).Warnings, func(w control.Condition) bool { return w.Level != control.Note }) {
			for _, hint := range w.Hints.Strings() {
				m := costlyHint.FindStringSubmatch(hint)
				switch {
				case m == nil:
				case m[1] != "":
					offers = append(offers, offer{s.node(m[1]), m[2]})
				default:
					offers = append(offers, offer{n, m[2]})
				}
			}
		}
	}
	chosen, ok := pick(s, offers)
	if !ok || len(failing) == 0 {
		s.Tally.add("checked: no remedy")
		return true
	}
	s.note(chosen.on, "hint: %s", chosen.line)
	clear(s.at.tasks)
	for command := range strings.SplitSeq(chosen.line, " && ") {
		words, err := split(command)
		s.must(err)
		s.must(s.applyRemedy(chosen.on, words[2:]))
	}
	s.try(s.at, "sync") // a shorter retention applies only after a further refusal
	s.try(s.at, "sync")
	s.refusal = nil
	for _, t := range s.failingTasks() {
		if slices.ContainsFunc(failing, func(before control.Task) bool { return before.Name == t.Name }) {
			s.fail("%s still fails after the hint %q", t.Name, chosen.line)
		}
	}
	s.Tally.add("checked: remedy with " + strings.Fields(chosen.line)[2])
	return true
}

// applyRemedy runs the words of a costlyHint, for real even if they end with --dry-run.
func (s *sim) applyRemedy(n *node, words []string) error {
	group, subject, option, value := words[0], words[2], words[3], words[4]
	if group == "snapshot" {
		return errorOf(call(s.t.Context(), n, onShare(control.RouteSnapshotDelete), subject, control.DeleteSnapshots{Before: value}))
	}
	patch := map[string]task.Patch{
		"--keep-target": {KeepTarget: &value}, "--keep-source": {KeepSourcePolicy: &value}, "--when-full": {WhenFull: new(task.WhenFull(value))},
	}[option]
	edit := s.taskEdit
	if group == "policy" {
		edit = s.policyEdit
	}
	return errorOf(edit(subject, patch).run(control.Dry{}))
}
