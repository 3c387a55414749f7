package main

import (
	"context"
	"encoding/json"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// edit changes photos-nas-b, or vm-nas-b, which has an active run.
func (f *fake) edit(_ context.Context, r control.EditTask) (control.TaskChange, error) {
	t, err := named(r.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	var set control.TaskSettings
	was := new(say.Style).Settings(set)
	if err := json.Unmarshal(r.Set, &set); err != nil {
		return control.TaskChange{}, err
	}
	facts := []control.Fact{}
	for i, f := range new(say.Style).Settings(set) {
		if f.Text != was[i].Text {
			facts = append(facts, control.Fact{Name: f.Name, Text: phrase.Sprintf("%s → %s", was[i].Text.String(), f.Text.String())})
		}
	}
	if r.DryRun {
		return control.TaskChange{Plan: &control.Plan{Would: phrase.Sprintf("edit task %s", t.Name), Facts: facts}}, nil
	}
	change := control.TaskChange{Task: &t, Changes: facts, Unchanged: len(facts) == 0}
	if t.Progress != nil {
		change.Run = t.Progress.Number
	}
	return change, nil
}

// pacedTasks are tasks with limits and windows: list --enabled shows them.
func pacedTasks() []control.Task {
	vm := vmProgress()
	vm.LimitBytesPerSecond, vm.AtLimit, vm.BytesPerSecond = size(5, mib), true, new(7.5*float64(mib))
	vm.LaneKind, vm.LanesReplaced, vm.LanesWhy = "tcp", 3, "tcp: quic lost 0.9 % of its packets"
	tasks := sampleTasks()[:3]
	for i, name := range []string{"paced-photos", "paced-vm", "paced-docs"} {
		tasks[i].Name = name
	}
	tasks[0].State, tasks[0].Reason, tasks[0].Window = control.StatePaused, "until 22:00", "22:00-06:00"
	tasks[0].NextAt = sampleTime.Add(12 * 3600e9)
	tasks[1].Progress, tasks[1].LimitBytesPerSecond = &vm, 5*mib
	tasks[2].Health = tasks[0].Health
	tasks[2].State, tasks[2].Reason, tasks[2].Window, tasks[2].OutsideBytesPerSecond = control.StateWaiting,
		"waits for runs of photos-nas-b, vm-nas-b to nas-b (2 at a time), 3rd in line", "22:00-06:00", 2*mib
	return tasks
}

func (f *fake) lanes(_ context.Context, r control.SetLanes) (control.LineChange, error) {
	if !strings.Contains("auto quic tcp", r.Lanes) {
		return control.LineChange{}, problem.Fail(problem.CodeBadLanes, "lanes", r.Lanes)
	}
	if r.DryRun {
		return control.LineChange{Plan: &control.Plan{Would: phrase.Sprintf("carry data to %s by %s, not auto", r.Appliance, r.Lanes)}}, nil
	}
	return control.LineChange{Appliance: r.Appliance, Lanes: r.Lanes, Unchanged: r.Lanes == "auto" &&
		r.Appliance == "nas-b"}, errorRow(r.Appliance)
}

func (f *fake) limit(_ context.Context, r control.SetLimit) (control.LineChange, error) {
	change := control.LineChange{Appliance: r.Appliance, Lanes: "auto"}
	if r.LimitBytesPerSecond > 0 {
		change.LimitBytesPerSecond, change.Runs = &r.LimitBytesPerSecond, 2
	}
	if r.DryRun {
		return control.LineChange{Plan: &control.Plan{Would: phrase.Sprintf("limit all that goes to %s to 5.0 MiB/s, not off", r.Appliance)}}, nil
	}
	return change, errorRow(r.Appliance)
}
