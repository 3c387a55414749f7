package main

import (
	"context"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// verify succeeds for photos@nas-a and reports problems for other replicas.
func (f *fake) verify(_ context.Context, r control.VerifyReplica, send func(control.Operation) error) error {
	o := control.Operation{Kind: "verify", Subject: r.Replica, StartedAt: before(581 * time.Second)}
	switch {
	case r.Cancel && r.Replica == "vm@nas-a":
		o.EndedAt, o.Error = sampleTime, problem.Errorf(problem.CodeRunCancelled, "cancelled.")
		return send(o)
	case r.Cancel:
		return problem.Fail(problem.CodeNotRunning, "task", "the verification of "+r.Replica)
	case r.Deep:
		o.DoneBytes, o.BytesPerSecond = 12*gib, new(float64(113*mib))
		if err := send(o); err != nil {
			return err
		}
		o.DoneBytes = *size(64.1, gib)
	}
	o.EndedAt = sampleTime
	if r.Replica != "photos@nas-a" && r.Replica != "docs@nas-a" {
		o.Error = problem.Fail(problem.CodeReplicaDamaged, "replica", r.Replica, "source", "nas-a", "snapshot",
			"20261123T101500Z", "count", "2 differences",
			"found", []string{"disk.img: cannot be read on the target", "notes: permissions"}, "fault",
			"the replica is damaged in pool tank on this appliance").
			Hint(hint.Shell("sudo btrfs scrub start", "/mnt2/tank"), hint.TaskRun.For("vm-nas-b").Switch("--full").On("nas-a"))
		return send(o)
	}
	o.Verified = &control.Verification{Snapshots: 2}
	if r.Replica == "docs@nas-a" {
		o.Verified.Spoilt = []control.Condition{{Text: "the older snapshot 20261122T101500Z is not as it was received: it is writable. The newest is.", Hints: hint.Texts("when nobody needs it any more: sudo btrfs subvolume delete /mnt2/x")}}
	}
	if r.Deep {
		o.Verified.Compared, o.Verified.ReadBytes = "20261123T101500Z", o.DoneBytes
	}
	return send(o)
}
