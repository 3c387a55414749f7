package main

import (
	"cmp"
	"context"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// newest is when the newest snapshot of the samples was taken.
func newest() time.Time { return time.Date(2026, 11, 23, 10, 15, 0, 0, time.UTC) }

func (f *fake) locate(_ context.Context, r control.LocateSnapshot) (control.SnapshotPath, error) {
	name, err := problem.Resolve("snapshot", cmp.Or(r.Snapshot, "20261123T101500Z"), []string{"20261123T101500Z", "20261123T100000Z"})
	return control.SnapshotPath{Snapshot: name, Path: "/mnt2/tank/.btrmesh/replicas/nas-a/photos/" + name + "/data"}, err
}

func (f *fake) restore(_ context.Context, r control.RestoreShare, send func(control.Operation) error) error {
	o := control.Operation{
		Kind: "restore", Subject: r.Share, StartedAt: before(time.Minute), EndedAt: sampleTime, Snapshot: cmp.Or(r.At, "20261123T101500Z"),
		Path: "/mnt2/tank/" + r.As,
	}
	switch {
	case r.Test:
		o.Verified = &control.Verification{Snapshots: 2, Compared: o.Snapshot}
	case r.As == "cut-off":
		return problem.Errorf(problem.CodeDaemonUnreachable, "the daemon is stopping.")
	case r.At == "20010101T000000Z":
		o.Error = problem.Fail(problem.CodeSnapshotNotFound, "snapshot", r.At, "known", []string{"20261123T101500Z", "20261123T090000Z"})
	}
	if err := errorRow(r.As); err != nil {
		return err
	}
	return send(o)
}

func (f *fake) delete(_ context.Context, r control.DeleteReplica) (control.DeletedReplica, error) {
	if r.Replica == "vm@nas-a" {
		return control.DeletedReplica{},
			problem.Fail(problem.CodeReplicaNeeded, "replica", r.Replica, "source", "nas-a", "task", "vm-nas-b")
	}
	return control.DeletedReplica{
		Replica: r.Replica, Source: "nas-a", Pool: "tank", Snapshots: 2, TakenAt: newest(),
		Plan: r.Would("delete %s with 2 snapshots", r.Replica),
	}, nil
}

func (f *fake) conflicts(_ context.Context, r control.TaskRequest) (control.Conflicts, error) {
	c := control.Conflicts{Task: r.Task, Share: "photos", Path: "/mnt2/tank/photos", Base: "20261123T101500Z"}
	if r.Task == "vm-nas-b" {
		return c, nil
	}
	c.Count, c.Files = 3, []control.ConflictFile{
		{Path: "2026/11/sunset.jpg", New: true, Bytes: 4 * mib, ModifiedAt: newest().Add(time.Minute)},
		{Path: "index.txt", Bytes: 700, ModifiedAt: newest().Add(2 * time.Minute)},
	}
	return c, nil
}
