package main

import (
	"context"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// newest is when the newest snapshot of the samples was taken.
func newest() time.Time { return time.Date(2026, 11, 23, 10, 15, 0, 0, time.UTC) }

func (f *fake) snapshots(_ context.Context, r control.SnapshotsRequest) ([]control.ReplicaSnapshot, error) {
	if err := errorRow(r.Replica); err != nil {
		return nil, err
	}
	const dir = "/mnt2/tank/.btrmesh/replicas/nas-a/photos/"
	all := []control.ReplicaSnapshot{
		{
			Name: "20261123T101500Z", TakenAt: newest(), CommittedAt: newest().Add(3 * time.Second), Run: 89,
			ReferencedBytes: size(64.1, gib),
			KeptBy:          []string{"base", "last"}, Path: dir + "20261123T101500Z/data",
		},
		{
			Name: "20261123T100000Z", TakenAt: newest().Add(-15 * time.Minute),
			CommittedAt: newest().Add(-4*time.Minute - 22*time.Second), Run: 88,
			ReferencedBytes: size(64, gib), KeptBy: []string{"last"}, Path: dir + "20261123T100000Z/data",
		},
	}
	if r.Snapshot == "" {
		return all, nil
	}
	name, err := problem.Resolve("snapshot", r.Snapshot, []string{all[0].Name, all[1].Name})
	for _, s := range all {
		if s.Name == name {
			return []control.ReplicaSnapshot{s}, nil
		}
	}
	return nil, err
}

// sampleShare is the share that the newest snapshot of the samples becomes.
func sampleShare(replica, as string) control.RestoredShare {
	return control.RestoredShare{
		Appliance: "nas-b", Replica: replica, Source: "nas-a", Task: "photos-nas-b", Snapshot: "20261123T101500Z",
		TakenAt: newest(),
		Share:   as, Pool: "tank", Path: "/mnt2/tank/" + as, EverySeconds: 300, SourceSeenAt: before(192 * time.Minute),
	}
}

func (f *fake) restore(_ context.Context, r control.RestoreReplica) (control.RestoredShare, error) {
	done := sampleShare(r.Replica, r.As)
	if r.DryRun {
		done.Plan = &control.Plan{Would: "restore 20261123T101500Z of photos@nas-a", Actions: []control.Action{
			{Do: control.ActionCreate, Kind: "share", Subject: r.As + " in pool tank", Note: "writable"},
		}}
	}
	return done, errorRow(r.As)
}

func (f *fake) promote(_ context.Context, r control.PromoteReplica) (control.RestoredShare, error) {
	done := sampleShare(r.Replica, "photos")
	if r.DryRun {
		done.Plan = &control.Plan{Would: "promote photos@nas-a"}
	} else {
		done.CopyHint = hint.Text("sudo btrmesh failover photos --from nas-a")
	}
	return done, errorRow(r.Replica)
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

func (f *fake) reverse(_ context.Context, r control.ReverseReplica) (control.ReversedReplica, error) {
	return control.ReversedReplica{Base: "20261123T101500Z", EstimateBytes: size(1.2, gib), Task: &control.Task{
		Name: "photos-nas-a", Share: "photos", Pool: "tank", Target: "nas-a", TargetPool: "tank",
		TaskSettings: control.TaskSettings{EverySeconds: r.EverySeconds},
		Replica:      "photos@nas-b", Enabled: true, State: control.StateWaiting,
	}}, errorRow(r.Replica)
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
