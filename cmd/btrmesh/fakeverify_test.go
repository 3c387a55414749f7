package main

import (
	"context"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// verify passes photos and docs@nas-a, and finds damage in the others.
func (f *fake) verify(_ context.Context, r control.Verify, send func(control.Verified) error) error {
	o := control.Verified{Kind: "verify", Subject: r.Share, StartedAt: before(581 * time.Second)}
	result := &control.Verification{Snapshots: 2}
	switch {
	case r.Cancel && r.Share == "vm@nas-a":
		o.EndedAt = sampleTime
		return send(o)
	case r.Cancel:
		return problem.Fail(problem.CodeNotRunning, "task", "the verification of "+r.Share)
	case *r.Deep, r.Share == "photos":
		o.DoneBytes, o.BytesPerSecond = 12*gib, new(float64(113*mib))
		if err := send(o); err != nil {
			return err
		}
		result.Compared, result.ReadBytes = "20261123T101500Z", *size(64.1, gib)
	}
	o.EndedAt = sampleTime
	o.Copies = []control.VerifiedCopy{{Share: r.Share, Appliance: "nas-b", Pool: "tank", Proof: control.ProofPassed, Verified: result}}
	switch r.Share {
	case "photos@nas-a":
	case "photos":
		o.Copies = append(o.Copies, control.VerifiedCopy{Share: r.Share, Appliance: "nas-c", Pool: "usb", Proof: control.ProofAway})
	case "docs@nas-a":
		result.Altered = []control.Condition{{
			Text:  "the older snapshot 20261122T101500Z is not as it was received: it is writable. The newest is.",
			Hints: hint.Texts("when nobody needs it any more: sudo btrfs subvolume delete /mnt2/x"),
		}}
	default:
		o.Error = problem.Fail(problem.CodeReplicaDamaged, "replica", r.Share, "source", "nas-a", "snapshot",
			"20261123T101500Z", "count", "2 differences",
			"found", []string{"disk.img: cannot be read on the target", "notes: permissions"}, "fault",
			"the replica is damaged in pool tank on this appliance").
			Hint(hint.Shell("sudo btrfs scrub start", "/mnt2/tank"), hint.TaskRun.For("vm-nas-b").Switch("--full").On("nas-a"))
		o.Copies[0] = control.VerifiedCopy{Share: r.Share, Appliance: "nas-b", Pool: "tank", Proof: control.ProofDamaged, Error: o.Error}
	}
	return send(o)
}
