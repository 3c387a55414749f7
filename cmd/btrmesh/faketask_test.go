package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
)

// vmProgress returns the active run of the samples.
func vmProgress() control.Run {
	return control.Run{
		Task: "vm-nas-b", Number: 412, Share: "vm", Pool: "tank", Snapshot: "20261123T100000Z",
		Started:       time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC),
		EstimateBytes: *size(64, gib), StreamBytes: *size(39.28, gib), AppliedBytes: *size(39.28, gib),
		DataBytes:    *size(25.56, gib),
		MetaOutBytes: *size(18.4, 1024), MetaInBytes: *size(6.2, 1024), Lanes: 2, LaneKind: "quic",
		Appliance: "nas-a", Self: true, Side: control.SendSide, Peer: "nas-b", Kind: "incremental",
		BytesPerSecond: new(float64(105 * mib)), Result: control.ResultRunning,
	}
}

// lastRun returns a finished run of the given age.
func lastRun(number uint64, result control.Result, ago time.Duration) *control.Run {
	return &control.Run{Number: number, Ended: before(ago), Result: result}
}

func sampleTasks() []control.Task {
	vm, failed := vmProgress(), lastRun(7, control.ResultFailed, 5*time.Minute)
	failed.Reason = "nas-c unreachable"
	return []control.Task{
		{
			Name: "photos-nas-b", Share: "photos", Pool: "tank", Target: "nas-b", TargetPool: "tank",
			EverySeconds: 300, Enabled: true, LagSeconds: new(124.0),
			State: control.StateOK, NextAt: sampleTime.Add(176 * time.Second), Health: control.CopyHealth{State: copystate.Current},
			Last: lastRun(88, control.ResultOK, 124*time.Second),
		},
		{
			Name: "vm-nas-b", Share: "vm", Pool: "tank", Target: "nas-b", TargetPool: "tank",
			EverySeconds: 3600, Enabled: true, LagSeconds: new(3960.0),
			State: control.StateSending, Progress: &vm, Last: lastRun(411, control.ResultOK, 59*time.Minute),
			Health: control.CopyHealth{State: copystate.Copying, Reason: copystate.ReasonCatchingUp},
		},
		{
			Name: "photos-nas-c", Share: "photos", Pool: "tank", Target: "nas-c", TargetPool: "vault",
			EverySeconds: 3600, Enabled: true, LagSeconds: new(13200.0),
			State: control.StateLate, Reason: "nas-c is offline", NextAt: sampleTime.Add(250 * time.Second),
			Last: failed, Health: control.CopyHealth{State: copystate.Late, Reason: copystate.ReasonHolderOffline, Text: "nas-c is offline"},
		},
		{
			Name: "old-nas-b", Share: "old", Pool: "tank", Target: "nas-b", TargetPool: "tank",
			EverySeconds: 86400, LagSeconds: new(12 * 86400.0),
			State:     control.StateDisabled,
			ChangedAt: time.Date(2026, 11, 11, 10, 0, 0, 0, time.UTC), Last: lastRun(3, control.ResultOK, 12*24*time.Hour),
		},
	}
}

func (f *fake) tasks(_ context.Context, r control.TasksRequest) ([]control.Task, error) {
	if r.Late {
		return nil, nil
	}
	if r.Enabled {
		return pacedTasks(), nil
	}
	return sampleTasks(), nil
}

// named returns a sample task, by its name in full or a prefix.
func named(given string) (control.Task, error) {
	if err := errorRow(given); err != nil {
		return control.Task{}, err
	}
	var names []string
	all := append(sampleTasks(), pacedTasks()...)
	for _, t := range all {
		names = append(names, t.Name)
	}
	name, err := problem.Resolve("task", given, names)
	for _, t := range all {
		if t.Name == name {
			return t, nil
		}
	}
	return control.Task{}, err
}

func (f *fake) task(_ context.Context, r control.TaskRequest) (control.Task, error) {
	t, err := named(r.Task)
	t.KeepSource, t.KeepTarget = 2, "last=24,daily=7,weekly=4"
	if t.Name != "vm-nas-b" {
		return t, err
	}
	t.Base = "20261123T090000Z"
	t.Replica, t.ReplicaPath = "vm@nas-a", "/mnt2/tank/.btrmesh/replicas/nas-a/vm/latest"
	return t, nil
}

func (f *fake) addTask(_ context.Context, r control.AddTask) (control.TaskChange, error) {
	for _, name := range []string{r.Share, r.To, r.Pool} {
		if err := errorRow(name); err != nil {
			return control.TaskChange{}, err
		}
	}
	t := sampleTasks()[0]
	t.TaskSettings = r.TaskSettings
	t.Share = r.Share
	const base = "btrbk/photos.20261201" // of the share "old", which btrbk has replicated
	if !r.DryRun && r.Share == "old" {
		t.Replica = "tank:old@nas-a"
		return control.TaskChange{Task: &t, Base: base}, nil
	}
	if !r.DryRun {
		return control.TaskChange{Task: &t}, nil
	}
	r.KeepSource, r.KeepTarget = 2, "last=24,daily=7,weekly=4"
	p := &control.Plan{
		Would: "add task photos-nas-b",
		Task: &control.TaskPreview{
			Name: "photos-nas-b", Share: "photos", Pool: "tank", ReferencedBytes: size(64, gib), Source: "nas-a",
			Target: "nas-b", TargetPool: "tank", FreeBytes: size(2.1, tib),
			Granted: true, QuotaBytes: size(2, tib), TaskSettings: r.TaskSettings, FirstKind: "full",
			EstimateBytes: size(64, gib), Starts: "at once",
		},
		Actions: []control.Action{
			{Do: control.ActionCreate, Kind: "snapshot", Subject: "photos on nas-a"},
			{
				Do: control.ActionFull, Kind: "replica", Subject: "photos@nas-a on nas-b",
				Note: "read-only, visible after the first run",
			},
		},
	}
	if r.Share == "old" {
		p.Task.FirstKind, p.Task.EstimateBytes, p.Task.Base, p.Actions[1].Do = "incremental", size(1.2, gib), base,
			control.ActionIncremental
	}
	if r.Share == "huge" {
		p.Refused = noSpace()
	}
	return control.TaskChange{Plan: p}, nil
}

func (f *fake) enable(_ context.Context, r control.TaskRequest) (control.TaskChange, error) {
	t, err := named(r.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	if r.DryRun {
		return control.TaskChange{Plan: &control.Plan{Would: phrase.Sprintf("enable task %s", t.Name)}}, nil
	}
	return control.TaskChange{Task: &t, Unchanged: t.Enabled}, nil
}

func (f *fake) disable(_ context.Context, r control.DisableTask) (control.TaskChange, error) {
	t, err := named(r.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	if r.DryRun {
		return control.TaskChange{Plan: &control.Plan{Would: phrase.Sprintf("disable task %s", t.Name)}}, nil
	}
	change := control.TaskChange{Task: &t, Cancelled: t.Progress != nil, Unchanged: !t.Enabled}
	if t.Progress != nil {
		change.Run = t.Progress.Number
	}
	return change, nil
}

func (f *fake) cancel(_ context.Context, r control.CancelTask) (control.TaskChange, error) {
	t, err := named(r.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	if t.Progress == nil {
		return control.TaskChange{}, problem.Fail(problem.CodeNotRunning, "task", t.Name)
	}
	return control.TaskChange{Task: &t, Run: t.Progress.Number, Cancelled: true}, nil
}

// The runs that can be followed, by number.
const (
	runOK        = 88
	runUnchanged = 89
	runFailed    = 90
	runEndless   = 91
	runCancelled = 92
	runPaused    = 93
	runResumed   = 94 // followed by one more
)

func at(hour int) time.Time { return time.Date(2026, 11, 23, hour, 0, 0, 0, time.UTC) }

// Each sample task gets one of the run numbers above, in order.
func (f *fake) run(_ context.Context, r control.RunTask) (control.RunStarted, error) {
	if started, isNested := nestedRuns(r.Task); isNested {
		return started, nil
	}
	special := map[string]uint64{
		"unchanged": runUnchanged, "failing": runFailed, "endless": runEndless,
		"cancelled": runCancelled,
	}
	if n := special[r.Task]; n != 0 {
		return control.RunStarted{Task: r.Task, Run: n}, nil
	}
	if r.Task == "resumed" {
		return control.RunStarted{Task: r.Task, Run: runResumed, AskedAt: at(10)}, nil
	}
	t, err := named(r.Task)
	switch {
	case err != nil:
		return control.RunStarted{}, err
	case !t.Enabled:
		return control.RunStarted{}, problem.Fail(problem.CodeTaskDisabled, "task", t.Name)
	case t.State == control.StatePaused:
		return control.RunStarted{
			Task: t.Name, Run: runPaused, Waiting: "paused until 22:00",
			Cure: hint.Text("sudo btrmesh task edit " + t.Name + " --window off"),
		}, nil
	case t.Progress != nil:
		return control.RunStarted{Task: t.Name, Run: t.Progress.Number, Already: true}, nil
	case t.State == control.StateLate:
		return control.RunStarted{Task: t.Name, Run: 8, Waiting: "waits for nas-c"}, nil
	}
	return control.RunStarted{Task: t.Name, Run: runOK}, nil
}

// follow streams the progress and result of a 64 GiB run.
func (f *fake) follow(ctx context.Context, r control.FollowRun, send func(control.Run) error) error {
	start := time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC)
	p := control.Run{
		Task: r.Task, Number: r.Run, Share: "photos", EstimateBytes: *size(64, gib),
		Side: control.SendSide, Peer: "nas-b", Kind: "full", BytesPerSecond: new(float64(103 * mib)),
		Result: control.ResultRunning,
	}
	for _, done := range []float64{0, 3, 6, 43.008} {
		f.clock.Store(start.Add(time.Duration(done/3*30) * time.Second).Unix())
		p.AppliedBytes = *size(done, gib)
		if err := send(p); err != nil {
			return err
		}
	}
	if r.Run == runEndless {
		<-ctx.Done()
		return ctx.Err()
	}
	return send(sampleResult(r))
}

func sampleResult(r control.FollowRun) control.Run {
	run := control.Run{
		Number: r.Run, Task: r.Task, StreamBytes: *size(64.1, gib),
		DataBytes: *size(41.7, gib), MetaOutBytes: *size(21.3, 1024),
		Kind:           "full",
		TookSeconds:    new(638.0),
		BytesPerSecond: new(float64(103 * mib)),
		Result:         control.ResultOK,
	}
	switch r.Run {
	case runUnchanged:
		return control.Run{
			Number: r.Run, Task: r.Task, MetaOutBytes: 921,
			TookSeconds: new(0.008), Result: control.ResultUnchanged,
		}
	case runFailed:
		run.Result, run.Error = control.ResultFailed, noSpace()
	case runResumed:
		run.AsOf = at(9)
	case runResumed + 1:
		run.AsOf = at(10)
	case runPaused:
		run.Result, run.Reason = control.ResultPaused, "until 22:00, when its window opens"
	case runCancelled:
		run.Result = control.ResultCancelled
	}
	return run
}

func (f *fake) history(_ context.Context, r control.HistoryRequest) ([]control.Run, error) {
	t, err := named(r.Task)
	if err != nil || t.Name == "old-nas-b" {
		return nil, err
	}
	vm := vmProgress()
	if t.Name == "paced-photos" {
		return []control.Run{
			{
				Number: 12, Task: t.Name, Started: at(10), Result: control.ResultRunning,
				Reason: "nas-b: pool tank receives 4 runs already, a, b, c, d (4 at a time)",
			},
			{
				Number: 11, Task: t.Name, Snapshot: "20261123T070000Z", Started: at(9),
				StreamBytes: *size(24.8, gib), DataBytes: *size(16.1, gib), MetaOutBytes: 19 << 10,
				ResumedBytes: *size(39.2, gib), Lanes: 2, LaneKind: "tcp", TookSeconds: new(432.0), Kind: "full",
				BytesPerSecond: new(float64(59 * mib)), Result: control.ResultOK,
			},
			{
				Number: 10, Task: t.Name, Snapshot: "20261123T070000Z", Started: at(7),
				StreamBytes: *size(39.2, gib), DataBytes: *size(25.4, gib), MetaOutBytes: 19 << 10, Lanes: 4,
				LaneKind: "quic", TookSeconds: new(3600.0), Kind: "full", Result: control.ResultPaused,
				Reason: "until 22:00, when its window opens", MadeUpBy: 11,
			},
		}, nil
	}
	runs := []control.Run{
		vm,
		{
			Number: 411, Task: t.Name, Snapshot: "20261123T090000Z", Started: at(9),
			StreamBytes: *size(41, gib), DataBytes: *size(26.9, gib), MetaOutBytes: 19 << 10, TookSeconds: new(432.0),
			Kind: "incremental", BytesPerSecond: new(float64(97 * mib)), Result: control.ResultOK,
		},
		{
			Number: 410, Task: t.Name, Started: at(8), MetaOutBytes: 921, TookSeconds: new(0.008),
			Result: control.ResultUnchanged,
		},
		{
			Number: 409, Task: t.Name, Snapshot: "20261123T070000Z", Started: at(7),
			TookSeconds: new(12.0), Kind: "incremental", Result: control.ResultFailed, Reason: "nas-b unreachable",
			MadeUpBy: 410,
		},
	}
	return runs[:min(int64(len(runs)), r.Limit)], nil
}

// editPolicy archives one task for each excluded share.
func (f *fake) editPolicy(_ context.Context, r control.SetPolicy) (control.PolicyChange, error) {
	change := control.PolicyChange{Policy: control.Policy{Name: r.Name}}
	for _, share := range slices.Concat(r.Exclude, r.Add.Exclude) {
		change.Archived = append(change.Archived, share+"-nas-b")
	}
	return change, nil
}

// apply deletes a snapshot if the file has a retention.
func (f *fake) apply(_ context.Context, r control.Apply) (control.Applied, error) {
	applied := control.Applied{Changed: true, Changes: []control.Fact{{Name: "policy everything", Text: "changed"}}}
	if strings.Contains(r.TOML, "keep-target") {
		place := control.PlaceChange{
			Place: "nas-b:tank", Settings: &control.SettingsChange{Task: "photos-nas-b", ReducesRetention: true},
			Deleted: []string{"20261123T093000Z"},
		}
		applied.History = &control.HistoryChange{Shares: []control.ShareHistory{{Share: "photos", Places: []control.PlaceChange{place}}}}
	}
	return applied, nil
}
